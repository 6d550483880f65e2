package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.FailoverTiming;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.internal.Hosts;
import dev.lockstep.topology.internal.KeySlot;
import dev.lockstep.topology.internal.decide.ClusterNode;
import dev.lockstep.topology.internal.decide.ClusterNodes;
import dev.lockstep.topology.internal.decide.ClusterReply;
import dev.lockstep.topology.internal.decide.FailoverEstimates;
import dev.lockstep.topology.internal.decide.NamedPrimary;
import dev.lockstep.topology.internal.decide.ShardRoster;
import dev.lockstep.topology.internal.decide.SlotDecision;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The shards of a Redis Cluster, according to the slot maps of its nodes.
 *
 * <p>Each {@link #duty} first reads the new maps: slot owners, shard members, and nodes to probe. Then each shard polls its members and
 * decides on its primary. The map is the witness of that decision, as sentinels are elsewhere.
 */
final class ClusterShards implements Shards {

    private static final Logger LOG = LoggerFactory.getLogger(ClusterShards.class);

    /** How many primaries of other shards are asked more often for their maps while a shard has lost its primary. */
    private static final int WITNESSES = 3;

    private static final long URGENT_MAP = Duration.ofMillis(200).toNanos();

    private final ProbeContext context;
    private final DataNodes nodes;
    private final Map<String, ShardWatch> watches = new LinkedHashMap<>();
    private final Set<NodeAddress> candidates = new HashSet<>();

    /** When the first map was read; meaningless before. */
    private long mappedAt;

    private Heard read = new Heard(Map.of(), Set.of());
    private SlotDecision decision = SlotDecision.NONE;
    private ShardRoster roster = ShardRoster.NONE;

    /** The input of a decision: the maps by the address that answered, and the addresses that take no connection. */
    private record Heard(Map<NodeAddress, ClusterNodes> maps, Set<NodeAddress> disconnected) {}

    ClusterShards(ProbeContext context) {
        this.context = context;
        this.nodes = new DataNodes(context);
    }

    @Override
    public long duty(long now) {
        boolean changed = read(now);
        follow(now);
        seat();
        context.pace().wantMaps(nodes.all(), changed, now);
        long due = observe(now);
        boolean turned = false;
        for (ShardRoster.Seat seat : roster.seats()) {
            ShardWatch watch = watch(seat);
            boolean settled = watch.waited(now) || watch.members().stream().allMatch(NodeProbe::tried);
            turned |= watch.decide(namedPrimary(seat), 1, false, false, settled, now);
        }
        due = Math.min(due, nodes.redial(probe -> ownsNothing() && isSeed(probe) && probe.reachable(), now));
        return turned ? now : due;
    }

    /** Whether no slot has an owner. A seed may then have led to a node that has just been replaced, and knows no other yet. */
    private boolean ownsNothing() {
        return decision.slots().claims().isEmpty();
    }

    private boolean isSeed(NodeProbe probe) {
        return context.deployment().seeds().contains(probe.address());
    }

    @Override
    public void missed(NodeAddress address, @Nullable ReplicationInfo seen, boolean lasting, long now) {
        nodes.missed(address, lasting, now);
    }

    @Override
    public Map<Promise, String> unkept() {
        Map<Promise, String> unkept = new EnumMap<>(Promise.class);
        watches.values().forEach(watch -> watch.unkept().forEach(unkept::putIfAbsent));
        return unkept;
    }

    /** Decides the slots' owners again if a map has changed, or other nodes answer. Returns whether the decision has changed. */
    private boolean read(long now) {
        List<ClusterReply> replies = new ArrayList<>();
        Map<NodeAddress, ClusterNodes> maps = new HashMap<>();
        Set<NodeAddress> disconnected = new HashSet<>();
        for (NodeProbe probe : nodes.all()) {
            ClusterReply reply = probe.slotMapReply();
            if (reply != null) {
                replies.add(reply);
                maps.put(reply.asked(), reply.map());
            } else if (probe.isDisconnected()) {
                disconnected.add(probe.address());
            }
        }
        Heard heard = new Heard(maps, disconnected);
        if (heard.equals(read)) {
            return false;
        }
        mappedAt = read.maps().isEmpty() && roster.seats().isEmpty() ? now : mappedAt;
        read = heard;
        SlotDecision before = decision;
        decision = SlotDecision.of(before, replies, disconnected);
        if (decision.equals(before)) {
            return false;
        }
        context.names().are(aliases(replies));
        moved(before);
        roster = ShardRoster.of(roster, decision);
        if (!decision.slots().equals(before.slots())) {
            LOG.debug("{}", roster);
        }
        return true;
    }

    /** The other addresses under which each node is known. A node's own report outranks those of others. */
    private Map<NodeAddress, NodeAddress> aliases(List<ClusterReply> replies) {
        Map<NodeAddress, NodeAddress> aliases = new HashMap<>();
        for (ClusterReply reply : replies) {
            reply.map().nodes().stream().filter(node -> !node.own()).forEach(node -> alias(node, aliases));
        }
        decision.nodes().values().forEach(node -> alias(node, aliases));
        for (ClusterReply reply : replies) {
            ClusterNode own = reply.map().myself();
            alias(own.at(reply.asked(), null), aliases);
            alias(own, aliases);
        }
        decision.nodes().values().forEach(node -> aliases.remove(node.address()));
        return aliases;
    }

    private void alias(ClusterNode reported, Map<NodeAddress, NodeAddress> aliases) {
        ClusterNode node = decision.nodes().get(reported.id());
        if (node != null && node.address() != null) {
            for (NodeAddress other : new NodeAddress[] {reported.address(), reported.alias()}) {
                if (other != null) {
                    aliases.put(other, node.address());
                }
            }
        }
    }

    /** A primary with a new address is the same node, so its shard does not wait for a failover. */
    private void moved(SlotDecision before) {
        Map<NodeAddress, NodeAddress> moved = new HashMap<>();
        before.nodes().forEach((id, node) -> {
            ClusterNode after = decision.nodes().get(id);
            if (node.address() != null && after != null && after.address() != null) {
                moved.put(node.address(), after.address());
            }
        });
        watches.values().forEach(watch -> watch.moved(moved));
    }

    private void follow(long now) {
        Set<NodeAddress> listed = new HashSet<>();
        for (ClusterNode node : decision.nodes().values()) {
            if (node.address() != null) {
                listed.add(node.address());
                // The host name is unreachable, or leads to another node, so the IP address is probed too.
                if (node.alias() != null && Hosts.isNumeric(node.alias().host()) && isMissed(node)) {
                    listed.add(node.alias());
                }
            }
        }
        boolean anyAnswers = listed.stream().anyMatch(address -> answers(nodes.get(address)));
        if (!anyAnswers || ownsNothing()) {
            listed.addAll(context.deployment().seeds());
        }
        for (ShardWatch watch : watches.values()) {
            if (watch.believed() != null) {
                listed.add(watch.believed());
            }
        }
        listed.addAll(candidates);
        candidates.clear();
        nodes.follow(listed, decision.informed(), now);
    }

    /** Whether the node's address takes no connection, or another node answers there. */
    private boolean isMissed(ClusterNode node) {
        NodeProbe probe = nodes.get(node.address());
        ClusterNodes map = probe == null ? null : probe.map();
        return probe != null
                && (probe.isDisconnected() || (map != null && !map.myself().id().equals(node.id())));
    }

    private static boolean answers(@Nullable NodeProbe probe) {
        return probe != null && probe.reachable();
    }

    /** Gives each shard the probes of its members. */
    private void seat() {
        Set<String> names = new HashSet<>();
        for (ShardRoster.Seat seat : roster.seats()) {
            names.add(seat.name());
            watch(seat)
                    .members(seat.members().stream()
                            .map(this::probe)
                            .filter(Objects::nonNull)
                            .sorted(Comparator.comparing(NodeProbe::address))
                            .toList());
        }
        watches.keySet().retainAll(names);
    }

    private ShardWatch watch(ShardRoster.Seat seat) {
        return watches.computeIfAbsent(seat.name(), name -> new ShardWatch(name, context, this::diagnosis));
    }

    /** The probe of a member; null if there is none, or another node answers at its address. */
    private @Nullable NodeProbe probe(String id) {
        ClusterNode node = decision.nodes().get(id);
        NodeProbe probe = node == null ? null : nodes.get(node.address());
        ClusterNodes map = probe == null ? null : probe.map();
        if (probe == null || node == null || (map != null && !map.myself().id().equals(id))) {
            return null;
        }
        probe.promotable(!node.barred());
        return probe;
    }

    private long observe(long now) {
        long heartbeat = context.atRest();
        long due = Long.MAX_VALUE;
        Set<NodeProbe> asked = new HashSet<>();
        ShardWatch failing =
                watches.values().stream().filter(ShardWatch::urgent).findFirst().orElse(null);
        if (failing != null) {
            for (NodeProbe probe : witnesses()) {
                long interval = Math.max(Math.min(heartbeat, URGENT_MAP), failing.inOutage(probe, now));
                due = Math.min(due, probe.duty(now, interval, true));
                asked.add(probe);
            }
        }
        for (ShardWatch watch : watches.values()) {
            due = Math.min(due, watch.observe(now));
            asked.addAll(watch.members());
        }
        for (NodeProbe probe : nodes.all()) {
            if (!asked.contains(probe)) {
                due = Math.min(due, probe.duty(now, heartbeat, false));
            }
        }
        return due;
    }

    private List<NodeProbe> witnesses() {
        List<NodeProbe> witnesses = new ArrayList<>();
        for (ShardWatch watch : watches.values()) {
            NodeProbe primary = watch.urgent() ? null : nodes.get(watch.believed());
            if (primary != null && witnesses.size() < WITNESSES) {
                witnesses.add(primary);
            }
        }
        return witnesses;
    }

    /** The node that claims the shard's slots in the map, if its address is known. */
    private List<NamedPrimary> namedPrimary(ShardRoster.Seat seat) {
        ClusterNode claimant = decision.nodes().get(seat.claimant());
        NodeAddress address = claimant == null ? null : claimant.address();
        return address == null ? List.of() : List.of(new NamedPrimary(address, seat.epoch()));
    }

    @Override
    public void suspect(NodeAddress address, String why, long now) {
        NodeAddress known = nodes.get(address) == null ? context.names().known(address) : address;
        NodeProbe probe = nodes.get(known);
        if (probe == null) {
            LOG.debug("{} is not known yet and is asked: {}", address, why);
            candidates.add(address);
            return;
        }
        probe.suspect(now);
        for (ShardWatch watch : watches.values()) {
            if (watch.members().contains(probe)) {
                watch.suspect(probe.address(), why, now);
            }
        }
    }

    @Override
    public List<Shard> shards() {
        record Placed(Shard shard, int first, String address) {}
        return roster.seats().stream()
                .map(seat -> {
                    Shard shard = watch(seat).shard(seat.slots());
                    if (watch(seat).believed() == null) { // only the maps know its epoch
                        shard = new Shard(shard.name(), shard.slots(), seat.epoch(), null, shard.replicas());
                    }
                    ClusterNode claimant = decision.nodes().get(seat.claimant());
                    int first = seat.slots().isEmpty()
                            ? KeySlot.COUNT
                            : seat.slots().get(0).first();
                    return new Placed(shard, first, claimant == null ? "" : String.valueOf(claimant.address()));
                })
                .sorted(Comparator.comparingInt(Placed::first).thenComparing(Placed::address))
                .map(Placed::shard)
                .toList();
    }

    @Override
    public boolean verified(long now) {
        boolean waited = now - mappedAt >= context.connectTimeout();
        boolean some = false;
        boolean all = !decision.slots().claims().isEmpty() && nodes.allTried();
        for (ShardRoster.Seat seat : roster.seats()) {
            boolean verified = watch(seat).verified();
            some |= verified;
            all &= verified || seat.slots().isEmpty();
        }
        return some && (all || waited);
    }

    @Override
    public Diagnosis diagnosis() {
        return new Diagnosis(context.deployment(), List.of(), List.copyOf(nodes.all()));
    }

    @Override
    public List<SentinelView> sentinels() {
        return List.of();
    }

    @Override
    public @Nullable FailoverTiming failoverTiming() {
        return nodes.all().stream()
                .map(NodeProbe::nodeTimeout)
                .filter(Objects::nonNull)
                .max(Comparator.naturalOrder())
                .map(FailoverEstimates::ofCluster)
                .orElse(null);
    }
}
