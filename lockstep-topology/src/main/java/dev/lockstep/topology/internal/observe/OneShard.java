package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.FailoverTiming;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.connect.Problem;
import dev.lockstep.topology.internal.decide.AnnouncedAddress;
import dev.lockstep.topology.internal.decide.IsolationDetector;
import dev.lockstep.topology.internal.decide.NamedPrimary;
import dev.lockstep.topology.internal.decide.PrimaryDecision;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The only shard of a Sentinel group or of a single server: it owns every slot. */
final class OneShard implements Shards {

    private static final long MISSED_FOR = Duration.ofMinutes(1).toNanos();
    private static final long POLL = Duration.ofSeconds(1).toNanos();
    private static final long URGENT_POLL = Duration.ofMillis(200).toNanos();

    private final ProbeContext context;
    private final @Nullable SentinelGroup sentinels;
    private final DataNodes nodes;
    private final ShardWatch watch;
    private final Scout scout;
    private final WayBack wayBack;
    /** The run id of the process that answered last at each address. */
    private final Map<NodeAddress, String> processes = new HashMap<>();

    /** Of the primary that lists its replicas; empty while none does. */
    private String history = "";

    /** When the primary listed each hidden replica last. Nobody else would miss one that has died, so it stays a member for a while. */
    private final Map<NodeAddress, Long> hiddenAt = new HashMap<>();

    private @Nullable IsolationDetector isolation;
    private @Nullable NodeAddress isolatedPrimary;

    OneShard(ProbeContext context) {
        this.context = context;
        this.nodes = new DataNodes(context);
        Deployment deployment = context.deployment();
        this.sentinels = deployment.mode() == Deployment.Mode.SENTINEL ? new SentinelGroup(context) : null;
        String name = deployment.primaryName();
        this.watch =
                new ShardWatch(name != null ? name : deployment.seeds().get(0).toString(), context, this::diagnosis);
        this.scout = new Scout(context, this::leaveFor);
        this.wayBack = new WayBack(context, nodes);
    }

    @Override
    public long duty(long now) {
        long due = sentinels == null ? Long.MAX_VALUE : sentinels.duty(now, sentinelPoll(now));
        follow(now);
        returnToSeed();
        merge();
        watch.members(nodes.all().stream()
                .filter(probe -> context.names().known(probe.address()).equals(probe.address()))
                .toList());
        due = Math.min(due, watch.observe(now));
        for (NodeProbe probe : nodes.all()) {
            if (isSeed(probe) && !watch.members().contains(probe)) {
                due = Math.min(due, probe.duty(now, context.atRest(), watch.urgent())); // an alias now, but it may move
            }
        }
        boolean strangers = sentinels != null && sentinels.areStrangers();
        boolean calm = sentinels != null && sentinels.areCalm();
        boolean turned = watch.decide(words(), witnesses(), strangers, calm, settled(now), now);
        if (sentinels != null && watch.believed() != null && !watch.urgent()) {
            sentinels.meet(watch.believed());
        }
        if (sentinels != null) {
            detectIsolation(sentinels, now);
        }
        due = Math.min(due, nodes.redial(this::isDoubted, now));
        NodeProbe primary = primaryOfClient();
        if (primary != null) {
            due = Math.min(due, wayBack.duty(primary, now));
        }
        if (primary != null && isSeed(primary)) {
            due = Math.min(due, scout.duty(primary, now));
        }
        return turned ? now : due;
    }

    /** While the primary does not answer, the last verdict on it stands. */
    private void detectIsolation(SentinelGroup group, long now) {
        NodeProbe primary = nodes.get(watch.believed());
        if (primary == null) {
            return;
        }
        if (isolation == null || !isolation.primary.equals(primary.address())) {
            isolation = new IsolationDetector(primary.address(), now);
            isolatedPrimary = null;
        }
        ReplicationInfo info = primary.info();
        FailoverTiming timing = group.failoverTiming();
        if (watch.hasPrimary() && info != null && timing != null) {
            boolean isolated = isolation.update(
                    group.confirmedAt(primary.address()),
                    replicaLag(group.candidates(), primary, info),
                    timing.detectionTimeout(),
                    now);
            isolatedPrimary = isolated ? primary.address() : null;
        }
    }

    /** See {@link IsolationDetector#update}. A replica either tells its role to this process, or acknowledges to the primary. */
    private @Nullable Duration replicaLag(Set<NodeAddress> candidates, NodeProbe primary, ReplicationInfo info) {
        long maxLagSeconds = 0;
        for (NodeProbe probe : watch.members()) {
            if (probe != primary
                    && candidates.contains(probe.address())
                    && !probe.state().answersAsReplica()) {
                OptionalLong lag = info.replicas().stream()
                        .filter(replica -> replica.online()
                                && context.names().known(replica.address()).equals(probe.address()))
                        .mapToLong(ReplicationInfo.AttachedReplica::lagSeconds)
                        .min();
                if (lag.isEmpty() || probe.state().answersAsPrimary()) {
                    return null;
                }
                maxLagSeconds = Math.max(maxLagSeconds, lag.getAsLong());
            }
        }
        return Duration.ofSeconds(maxLagSeconds);
    }

    @Override
    public @Nullable NodeAddress isolatedPrimary() {
        return isolatedPrimary;
    }

    /** The primary that answers, if a client watches a single server's URI; else null. */
    private @Nullable NodeProbe primaryOfClient() {
        return sentinels == null && context.pace().countsConnections() && watch.hasPrimary()
                ? nodes.get(watch.believed())
                : null;
    }

    private void returnToSeed() {
        NodeProbe primary = primaryOfClient();
        NodeAddress seed = primary == null ? null : wayBack.found(primary);
        if (primary != null && seed != null) {
            watch.moved(Map.of(primary.address(), seed));
            nodes.forget(primary::equals); // or it would take over whenever the seed's connection is cut
        }
    }

    private void leaveFor(Scout.Sight better) {
        NodeAddress address = watch.believed();
        ReplicationInfo info = better.standing().info();
        long now = context.clock().getAsLong();
        if (address != null) {
            if (info != null) {
                watch.prefer(info, now);
            }
            nodes.missed(address, true, now);
        }
    }

    /** A sentinel's poll is five commands, and its events bring most news anyway. */
    private long sentinelPoll(long now) {
        if (!watch.urgent()) {
            return context.pace().sentinelAtRest();
        }
        long ofNodes = watch.members().stream()
                .mapToLong(probe -> watch.inOutage(probe, now))
                .min()
                .orElse(0);
        return Math.min(POLL, Math.max(URGENT_POLL, 2 * ofNodes));
    }

    private boolean isSeed(NodeProbe probe) {
        return context.isSeed(probe.address());
    }

    /** Whether a seed answers, but not as the primary that is missing. A new connection may find that primary. */
    private boolean isDoubted(NodeProbe probe) {
        boolean undecided = watch.believed() == null && probe.state().saysPrimary();
        return isSeed(probe) && probe.reachable() && !watch.hasPrimary() && !undecided;
    }

    /** Whether a seed belongs to a Redis Cluster, and none has served as a single server. */
    boolean reachesCluster() {
        return watch.believed() == null && nodes.all().stream().anyMatch(probe -> isSeed(probe) && probe.isOfCluster());
    }

    void introduceSentinel(NodeAddress address, long now) {
        if (sentinels != null) {
            sentinels.introduce(address, now);
        }
    }

    void close() {
        nodes.close();
    }

    @Override
    public void missed(NodeAddress address, @Nullable ReplicationInfo seen, boolean lasting, long now) {
        boolean succeeded = seen != null && watch.isSucceeded(address, seen, now);
        if (!succeeded && seen != null && watch.hasPrimary() && address.equals(watch.believed())) {
            scout.compare(address, seen);
        }
        nodes.missed(address, succeeded || lasting, now);
    }

    @Override
    public Map<Promise, String> unkept() {
        return watch.unkept();
    }

    /** Treats addresses that answer with one run id, such as a host name and an IP address, as one node. */
    private void merge() {
        Map<String, NodeAddress> places = new HashMap<>();
        Set<NodeAddress> named = sentinels == null ? Set.of() : sentinels.dataNodes();
        for (NodeProbe probe : nodes.all()) {
            String runId = probe.runId();
            if (runId == null || probe.isDisconnected()) {
                processes.remove(probe.address());
            } else {
                processes.put(probe.address(), runId);
                places.merge(runId, probe.address(), (one, other) -> better(one, other, named));
            }
        }
        processes.values().retainAll(places.keySet());
        Map<NodeAddress, NodeAddress> aliases = new HashMap<>();
        processes.forEach((address, runId) -> {
            NodeAddress place = places.get(runId);
            if (place != null && !place.equals(address)) {
                aliases.put(address, place);
            }
        });
        context.names().are(aliases);
    }

    /** Chooses the main address of a node. It must stay the same, since a change would look like a failover. */
    private NodeAddress better(NodeAddress one, NodeAddress other, Set<NodeAddress> named) {
        if (one.equals(watch.believed()) || other.equals(watch.believed())) {
            return one.equals(watch.believed()) ? one : other;
        }
        if (named.contains(one) != named.contains(other)) {
            return named.contains(one) ? one : other;
        }
        NodeAddress first = context.deployment().seeds().get(0); // a later seed may be an endpoint for reads
        if (one.equals(first) || other.equals(first)) {
            return first;
        }
        return one.compareTo(other) < 0 ? one : other;
    }

    private void follow(long now) {
        Set<NodeAddress> listed = new HashSet<>();
        boolean informed;
        NodeProbe primary = nodes.get(watch.believed());
        if (sentinels != null) {
            listed.addAll(sentinels.dataNodes());
            informed = !listed.isEmpty();
        } else {
            listed.addAll(context.deployment().seeds());
            informed = primary != null && primary.state().answersAsPrimary();
        }
        if (watch.believed() != null) {
            listed.add(watch.believed());
        }
        ReplicationInfo info = primary == null ? null : primary.info();
        String leading =
                sentinels == null && informed && info != null ? info.position().history() : "";
        if (!leading.isEmpty() && !leading.equals(history)) {
            hiddenAt.clear();
            nodes.forget(NodeProbe::unheard); // one of these hidden nodes may be the primary itself, and is not down
        }
        history = leading;
        if (info != null) {
            for (ReplicationInfo.AttachedReplica replica : info.replicas()) {
                listed.add(replica.address());
                NodeProbe probe = nodes.get(replica.address());
                if (sentinels == null && probe != null && probe.unheard()) {
                    hiddenAt.put(replica.address(), now);
                }
            }
            hiddenAt.values().removeIf(at -> now - at > MISSED_FOR);
            listed.addAll(hiddenAt.keySet());
            if (info.primary() != null) {
                listed.add(info.primary());
            }
        }
        Set<NodeAddress> probed =
                listed.stream().map(context.names()::known).collect(Collectors.toCollection(HashSet::new));
        if (sentinels == null) {
            probed.addAll(context.deployment().seeds());
        }
        nodes.follow(probed, informed, now);
        Set<NodeAddress> named = sentinels == null ? Set.of() : sentinels.dataNodes();
        for (NodeProbe probe : nodes.all()) {
            boolean barred = sentinels != null && sentinels.bars(probe.address());
            boolean server = named.contains(probe.address()) || probe.info() != null;
            probe.promotable(!barred && server);
        }
    }

    private List<NamedPrimary> words() {
        return sentinels == null ? List.of(new NamedPrimary(leadingSeed(), 0)) : sentinels.words();
    }

    /** A former primary that was restarted also answers as a primary, but it has no replicas, and has written less. */
    private NodeAddress leadingSeed() {
        List<NodeAddress> seeds = context.deployment().seeds();
        if (seeds.size() == 1) {
            return seeds.get(0);
        }
        NodeAddress believed = watch.believed();
        if (believed != null) {
            return believed; // seeds are no witness: from now on only histories show a successor
        }
        if (context.firstSeedWrites()) {
            return context.names().known(seeds.get(0));
        }
        Comparator<ReplicationInfo> lead = Comparator.<ReplicationInfo>comparingInt(
                        info -> info.replicas().size())
                .thenComparingLong(info -> info.position().offset());
        NodeAddress leading = null;
        ReplicationInfo best = null;
        for (NodeAddress seed : seeds) {
            NodeAddress known = context.names().known(seed);
            NodeProbe probe = nodes.get(known);
            boolean primary = probe != null && probe.state().answersAsPrimary();
            ReplicationInfo info = probe != null && primary ? probe.info() : null;
            if (primary && leading == null) {
                leading = known; // it may show no history
            }
            if (info != null && (best == null || lead.compare(info, best) > 0)) {
                leading = known;
                best = info;
            }
        }
        return leading == null ? seeds.get(0) : leading;
    }

    private int witnesses() {
        return sentinels == null ? 1 : sentinels.known();
    }

    private boolean settled(long now) {
        boolean waited = watch.waited(now);
        if (sentinels == null) {
            return (waited || nodes.allTried()) && (watch.waitedLong(now) || !awaitsSlowSeed());
        }
        boolean enough = sentinels.words().size() >= context.deployment().minimumSentinels();
        return enough && (waited || (sentinels.allTried() && nodes.allTried()));
    }

    /** The seed that is slow to answer may be the true primary, unless a replica vouches for another one. */
    private boolean awaitsSlowSeed() {
        if (context.firstSeedWrites()) {
            return false;
        }
        boolean slow = false;
        for (NodeAddress seed : context.deployment().seeds()) {
            NodeProbe probe = nodes.get(context.names().known(seed));
            ReplicationInfo info = probe == null ? null : probe.info();
            Problem problem = probe == null ? null : probe.problem();
            if (info != null
                    && info.role() == Role.PRIMARY
                    && problem == null
                    && !info.replicas().isEmpty()) {
                return false;
            }
            slow |= problem == null ? probe == null : !problem.lasting();
        }
        return slow;
    }

    @Override
    public void suspect(NodeAddress address, String why, long now) {
        watch.suspect(address, why, now);
        if (sentinels != null && address.equals(watch.believed())) {
            sentinels.pollNow();
        }
    }

    @Override
    public List<Shard> shards() {
        Shard shard = watch.shard(List.of(SlotRange.ALL));
        if (hiddenAt.isEmpty() || !watch.hasPrimary()) {
            return List.of(shard);
        }
        List<Node> replicas = shard.replicas().stream().map(this::explained).toList();
        return List.of(new Shard(shard.name(), shard.slots(), shard.epoch(), shard.primary(), replicas));
    }

    /** A hidden replica that has just left may have been promoted, and the address may be about to follow it. */
    private Node explained(Node replica) {
        Long listedAt = hiddenAt.get(replica.address());
        boolean gone = listedAt != null && context.clock().getAsLong() - listedAt > PrimaryDecision.PATIENCE;
        return gone && !replica.reachable()
                ? AnnouncedAddress.withProblem(
                        replica, ProblemCause.OTHER, "its primary has not listed it for more than 10 s")
                : replica;
    }

    @Override
    public boolean verified(long now) {
        return watch.verified();
    }

    @Override
    public Diagnosis diagnosis() {
        return new Diagnosis(
                context.deployment(),
                sentinels == null ? List.of() : List.copyOf(sentinels.probes()),
                List.copyOf(nodes.all()));
    }

    @Override
    public List<SentinelView> sentinels() {
        return sentinels == null ? List.of() : sentinels.views();
    }

    @Override
    public @Nullable FailoverTiming failoverTiming() {
        return sentinels == null ? null : sentinels.failoverTiming();
    }
}
