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
import dev.lockstep.topology.internal.decide.DeploymentSelector;
import dev.lockstep.topology.internal.decide.FailoverEstimates;
import dev.lockstep.topology.internal.decide.MemberList;
import dev.lockstep.topology.internal.decide.NamedPrimary;
import dev.lockstep.topology.internal.decide.ShardLayout;
import dev.lockstep.topology.internal.decide.SlotDecision;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import dev.lockstep.topology.internal.probe.UnkeptReason;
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
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the shards of a Redis Cluster, based on the slot maps ({@code CLUSTER NODES} replies) of its nodes.
 *
 * <p>Each {@link #poll} merges the latest maps into a {@link SlotDecision} (slot owners and members), groups the nodes into shards, and
 * keeps one probe per node. The merged map only names each shard's expected primary. The shard's {@link ShardTracker} accepts ("verifies")
 * a primary once that node itself reports the role.
 */
final class ClusterShards implements Shards {

    private static final Logger LOG = LoggerFactory.getLogger(ClusterShards.class);

    /** How many primaries of healthy shards are polled faster for their slot maps while a shard has lost its primary. */
    private static final int MAX_FAILOVER_OBSERVERS = 3;

    private static final long FAILOVER_MAP_INTERVAL_NANOS =
            Duration.ofMillis(200).toNanos();

    private final ProbeContext context;
    private final NodeProbes nodes;
    private final SuccessorGate gate;
    private final DeploymentSelector selector;
    private final Map<String, ShardTracker> trackersByShard = new LinkedHashMap<>();
    /** Unknown addresses that callers have reported, for example from a redirection. */
    private final Set<NodeAddress> addressesToDiscover = new HashSet<>();

    /** The addresses at which nodes of this cluster answer. */
    private Set<NodeAddress> answering = Set.of();

    /** The seeds that led to this cluster when they were last polled. The others stay polled, to notice a stray before an outage. */
    private final Set<NodeAddress> confirmedSeeds = new HashSet<>();

    /** When the first map was read; meaningless before. */
    private long firstMapAtNanos;

    private DecisionInput lastInput = new DecisionInput(Map.of(), Set.of());
    private SlotDecision decision = SlotDecision.NONE;
    private ShardLayout layout = ShardLayout.NONE;

    /** The input of a decision: the maps by the address that answered, and the addresses that take no connection. */
    private record DecisionInput(Map<NodeAddress, ClusterNodes> maps, Set<NodeAddress> disconnected) {}

    ClusterShards(ProbeContext context) {
        this.context = context;
        this.nodes = new NodeProbes(context);
        this.gate = new SuccessorGate(context);
        this.selector =
                Shards.newSelector(context, (successor, ranBeside) -> gate.admits(primariesOf(successor), ranBeside));
    }

    /** The primaries of another cluster, by the map of one of its nodes. */
    private List<NodeAddress> primariesOf(List<MemberList> cluster) {
        NodeProbe reporter = Objects.requireNonNull(nodes.get(cluster.getFirst().reporter()));
        return Objects.requireNonNull(reporter.slotMap()).nodes().stream()
                .filter(ClusterNode::primary)
                .map(node -> node.myself() ? reporter.address() : node.address())
                .filter(Objects::nonNull)
                .toList();
    }

    @Override
    public long poll(long nowNanos) {
        boolean changed = updateSlotDecision(nowNanos);
        updateProbes(nowNanos);
        assignProbesToShards();
        // The schedule chooses the nodes whose next poll includes CLUSTER NODES.
        context.schedule().requestSlotMaps(nodes.all(), changed, nowNanos);
        long dueNanos = pollNodes(nowNanos);
        boolean primaryChanged = false;
        for (ShardLayout.ShardEntry entry : layout.shards()) {
            ShardTracker tracker = trackerOf(entry);
            boolean discoveryComplete = tracker.hasConnectTimeoutElapsed(nowNanos)
                    || tracker.members().stream().allMatch(NodeProbe::wasAttempted);
            primaryChanged |= tracker.decidePrimary(
                    namedPrimary(entry),
                    /* reporterCount= */ 1,
                    /* primaryUnflagged= */ false,
                    discoveryComplete && selector.isSettled(),
                    nowNanos);
            if (tracker.isVerified()) {
                selector.commit();
            }
        }
        gate.remember(trackersByShard.values(), List.of());
        // While no slot has an owner, reconnect to the seeds, which may lead to another node next time.
        dueNanos = Math.min(
                dueNanos, nodes.redial(probe -> hasNoSlotOwners() && isSeed(probe) && probe.isReachable(), nowNanos));
        return primaryChanged ? nowNanos : dueNanos;
    }

    /** Whether no slot has an owner, as when a seed has led to a new node that has not joined the cluster yet. */
    private boolean hasNoSlotOwners() {
        return decision.slots().claims().isEmpty();
    }

    private boolean isSeed(NodeProbe probe) {
        return context.deployment().seeds().contains(probe.address());
    }

    @Override
    public void onConnectionMismatch(
            NodeAddress address, @Nullable ReplicationInfo info, boolean addressMoved, long nowNanos) {
        nodes.onConnectionMismatch(address, addressMoved, nowNanos);
    }

    @Override
    public Map<Promise, UnkeptReason> unkeptPromises() {
        Map<Promise, UnkeptReason> unkept = new EnumMap<>(Promise.class);
        trackersByShard.values().forEach(tracker -> tracker.unkeptPromises().forEach(unkept::putIfAbsent));
        return unkept;
    }

    /** Recomputes the slot owners if a map or the set of reachable nodes has changed. Returns whether the result differs. */
    private boolean updateSlotDecision(long nowNanos) {
        List<ClusterReply> replies = new ArrayList<>();
        Map<NodeAddress, ClusterNodes> maps = new HashMap<>();
        Set<NodeAddress> disconnected = new HashSet<>();
        for (NodeProbe probe : nodes.all()) {
            ClusterReply reply = probe.slotMapReply();
            if (reply != null) {
                replies.add(reply);
                maps.put(reply.polledAddress(), reply.slotMap());
            } else if (probe.isDisconnected()) {
                disconnected.add(probe.address());
            }
        }
        DecisionInput input = new DecisionInput(maps, disconnected);
        boolean sameInput = input.equals(lastInput);
        boolean switched = !(sameInput && selector.isStable()) && select(replies, nowNanos);
        if (sameInput && !switched) {
            return false;
        }
        firstMapAtNanos = lastInput.maps().isEmpty() && layout.shards().isEmpty() ? nowNanos : firstMapAtNanos;
        lastInput = input;
        if (switched) {
            nodes.forget(_ -> true);
        }
        SlotDecision before = decision;
        List<ClusterReply> ownReplies = selector.ownReplies(replies);
        answering = ownReplies.stream().map(ClusterReply::polledAddress).collect(Collectors.toSet());
        Set<NodeAddress> unusable = new HashSet<>(disconnected);
        maps.keySet().stream().filter(address -> !answering.contains(address)).forEach(unusable::add);
        decision = SlotDecision.of(switched ? SlotDecision.NONE : before, ownReplies, unusable);
        if (decision.equals(before)) {
            return false;
        }
        context.aliases().replaceAll(collectAliases(ownReplies));
        applyAddressChanges(before);
        layout = ShardLayout.of(layout, decision);
        if (!decision.slots().equals(before.slots())) {
            LOG.debug("{}", layout);
        }
        return true;
    }

    /** Decides which nodes belong to this cluster. Returns whether it is another cluster than before. */
    private boolean select(List<ClusterReply> replies, long nowNanos) {
        boolean allAnswer = replies.size() == nodes.all().size();
        return selector.update(
                new DeploymentSelector.Observations(
                        MemberList.ofCluster(replies), Set.of(), allAnswer, nodes.allAttempted()),
                nowNanos);
    }

    /**
     * Maps each alternative address of a node (host name or IP address) to its canonical address, which the topology uses. Later entries
     * overwrite earlier ones, so a node's own report takes precedence.
     */
    private Map<NodeAddress, NodeAddress> collectAliases(List<ClusterReply> replies) {
        Map<NodeAddress, NodeAddress> aliases = new HashMap<>();
        for (ClusterReply reply : replies) {
            reply.slotMap().nodes().stream().filter(node -> !node.myself()).forEach(node -> addAliases(node, aliases));
        }
        decision.nodes().values().forEach(node -> addAliases(node, aliases));
        for (ClusterReply reply : replies) {
            ClusterNode own = reply.slotMap().myself();
            addAliases(own.withAddresses(reply.polledAddress(), null), aliases);
            addAliases(own, aliases);
        }
        decision.nodes().values().forEach(node -> aliases.remove(node.address()));
        return aliases;
    }

    private void addAliases(ClusterNode reported, Map<NodeAddress, NodeAddress> aliases) {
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
    private void applyAddressChanges(SlotDecision before) {
        Map<NodeAddress, NodeAddress> newAddressByOld = new HashMap<>();
        before.nodes().forEach((id, node) -> {
            ClusterNode after = decision.nodes().get(id);
            if (node.address() != null && after != null && after.address() != null) {
                newAddressByOld.put(node.address(), after.address());
            }
        });
        trackersByShard.values().forEach(tracker -> tracker.applyAddressChanges(newAddressByOld));
    }

    private void updateProbes(long nowNanos) {
        Set<NodeAddress> listed = new HashSet<>();
        for (ClusterNode node : decision.nodes().values()) {
            if (node.address() != null) {
                listed.add(node.address());
                // The host name is unreachable, or leads to another node, so the IP address is probed too.
                if (node.alias() != null && Hosts.isIpLiteral(node.alias().host()) && isAbsentFromItsAddress(node)) {
                    listed.add(node.alias());
                }
            }
        }
        boolean needsSeeds = listed.stream().noneMatch(answering::contains) || hasNoSlotOwners();
        for (NodeAddress seed : context.deployment().seeds()) {
            if (answering.contains(seed)) {
                confirmedSeeds.add(seed);
            } else if (nodes.get(seed) != null) {
                confirmedSeeds.remove(seed);
            }
            if (needsSeeds || !confirmedSeeds.contains(seed)) {
                listed.add(seed);
            }
        }
        for (ShardTracker tracker : trackersByShard.values()) {
            if (tracker.acceptedAddress() != null) {
                listed.add(tracker.acceptedAddress());
            }
        }
        listed.addAll(addressesToDiscover);
        addressesToDiscover.clear();
        // Opens the missing probes. Probes of unlisted nodes are closed only if a majority of the primaries has
        // replied.
        nodes.updateMembers(listed, decision.majorityReplied(), nowNanos);
    }

    /** Whether the node's address takes no connection, or another node answers there. */
    private boolean isAbsentFromItsAddress(ClusterNode node) {
        NodeProbe probe = nodes.get(node.address());
        ClusterNodes map = probe == null ? null : probe.slotMap();
        return probe != null
                && (probe.isDisconnected() || (map != null && !map.myself().id().equals(node.id())));
    }

    /** Gives each shard the probes of its members. */
    private void assignProbesToShards() {
        Set<String> names = new HashSet<>();
        for (ShardLayout.ShardEntry entry : layout.shards()) {
            names.add(entry.name());
            trackerOf(entry)
                    .setMembers(entry.members().stream()
                            .map(this::probeOf)
                            .filter(Objects::nonNull)
                            .sorted(Comparator.comparing(NodeProbe::address))
                            .toList());
        }
        trackersByShard.keySet().retainAll(names);
    }

    private ShardTracker trackerOf(ShardLayout.ShardEntry entry) {
        return trackersByShard.computeIfAbsent(
                entry.name(), name -> new ShardTracker(name, context, this::diagnosis, _ -> true));
    }

    /** The probe of a member; null if there is none, or another node answers at its address. */
    private @Nullable NodeProbe probeOf(String id) {
        ClusterNode node = decision.nodes().get(id);
        NodeProbe probe = node == null ? null : nodes.get(node.address());
        ClusterNodes map = probe == null ? null : probe.slotMap();
        if (probe == null || node == null || (map != null && !map.myself().id().equals(id))) {
            return null;
        }
        probe.setPromotable(!node.noFailover());
        return probe;
    }

    /**
     * Polls the nodes that are due, and returns the next due time. During a failover, a few healthy primaries are polled faster, since
     * their slot maps will show the promotion.
     */
    private long pollNodes(long nowNanos) {
        long heartbeatNanos = context.healthyIntervalNanos();
        long dueNanos = Long.MAX_VALUE;
        Set<NodeProbe> polled = new HashSet<>();
        ShardTracker failing = trackersByShard.values().stream()
                .filter(ShardTracker::isFailoverSuspected)
                .findFirst()
                .orElse(null);
        if (failing != null) {
            for (NodeProbe probe : failoverObservers()) {
                long intervalNanos = Math.max(
                        Math.min(heartbeatNanos, FAILOVER_MAP_INTERVAL_NANOS),
                        failing.outageIntervalNanos(probe, nowNanos));
                dueNanos = Math.min(dueNanos, probe.poll(nowNanos, intervalNanos, /* failoverSuspected= */ true));
                polled.add(probe);
            }
        }
        for (ShardTracker tracker : trackersByShard.values()) {
            dueNanos = Math.min(dueNanos, tracker.pollMembers(nowNanos));
            polled.addAll(tracker.members());
        }
        for (NodeProbe probe : nodes.all()) {
            if (!polled.contains(probe)) {
                dueNanos = Math.min(dueNanos, probe.poll(nowNanos, heartbeatNanos, /* failoverSuspected= */ false));
            }
        }
        return dueNanos;
    }

    private List<NodeProbe> failoverObservers() {
        return trackersByShard.values().stream()
                .filter(tracker -> !tracker.isFailoverSuspected())
                .map(tracker -> nodes.get(tracker.acceptedAddress()))
                .filter(Objects::nonNull)
                .limit(MAX_FAILOVER_OBSERVERS)
                .toList();
    }

    /** The node that claims the shard's slots in the map, if its address is known. */
    private List<NamedPrimary> namedPrimary(ShardLayout.ShardEntry entry) {
        ClusterNode owner = decision.nodes().get(entry.ownerId());
        NodeAddress address = owner == null ? null : owner.address();
        return address == null ? List.of() : List.of(new NamedPrimary(address, entry.epoch()));
    }

    @Override
    public void suspect(NodeAddress address, String reason, long nowNanos) {
        NodeAddress canonical = nodes.get(address) == null ? context.aliases().canonical(address) : address;
        NodeProbe probe = nodes.get(canonical);
        if (probe == null) {
            LOG.debug("Probing unknown node {}: {}", address, reason);
            addressesToDiscover.add(address);
            return;
        }
        probe.pollUntilAnswered(nowNanos);
        for (ShardTracker tracker : trackersByShard.values()) {
            if (tracker.members().contains(probe)) {
                tracker.suspect(probe.address(), reason, nowNanos);
            }
        }
    }

    @Override
    public List<Shard> shards() {
        record SortableShard(Shard shard, int firstSlot, String address) {}
        return layout.shards().stream()
                .map(entry -> {
                    Shard shard = trackerOf(entry).toShard(entry.slots());
                    // no primary was verified yet, so take the epoch from the slot map
                    if (trackerOf(entry).acceptedAddress() == null) {
                        shard = new Shard(shard.name(), shard.slots(), entry.epoch(), null, shard.replicas());
                    }
                    ClusterNode owner = decision.nodes().get(entry.ownerId());
                    int firstSlot = entry.slots().isEmpty()
                            ? KeySlot.COUNT
                            : entry.slots().getFirst().first();
                    return new SortableShard(shard, firstSlot, owner == null ? "" : String.valueOf(owner.address()));
                })
                .sorted(Comparator.comparingInt(SortableShard::firstSlot).thenComparing(SortableShard::address))
                .map(SortableShard::shard)
                .toList();
    }

    /** True once every shard with slots has a verified primary or, after the connect timeout, at least one shard has. */
    @Override
    public boolean isVerified(long nowNanos) {
        boolean connectTimeoutElapsed = nowNanos - firstMapAtNanos >= context.connectTimeoutNanos();
        boolean anyVerified = false;
        boolean allVerified = !decision.slots().claims().isEmpty() && nodes.allAttempted();
        for (ShardLayout.ShardEntry entry : layout.shards()) {
            boolean verified = trackerOf(entry).isVerified();
            anyVerified |= verified;
            allVerified &= verified || entry.slots().isEmpty();
        }
        return anyVerified && (allVerified || connectTimeoutElapsed);
    }

    @Override
    public Diagnosis diagnosis() {
        return new Diagnosis(context.deployment(), List.of(), List.copyOf(nodes.all()), selector.rivals());
    }

    @Override
    public String refusal() {
        return gate.refusal();
    }

    @Override
    public List<SentinelView> sentinels() {
        return List.of();
    }

    @Override
    public List<NodeAddress> strayAddresses() {
        return selector.strays();
    }

    @Override
    public @Nullable FailoverTiming failoverTiming() {
        return nodes.all().stream()
                .filter(probe -> !selector.strays().contains(probe.address()))
                .map(NodeProbe::nodeTimeout)
                .filter(Objects::nonNull)
                .max(Comparator.naturalOrder())
                .map(FailoverEstimates::ofCluster)
                .orElse(null);
    }
}
