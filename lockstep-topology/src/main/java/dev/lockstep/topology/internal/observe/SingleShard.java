package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.FailoverTiming;
import dev.lockstep.topology.Message;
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
import dev.lockstep.topology.internal.decide.NamedPrimary;
import dev.lockstep.topology.internal.decide.PrimaryDecision;
import dev.lockstep.topology.internal.decide.UnrelatedSeedDetector;
import dev.lockstep.topology.internal.decide.WatcherPurpose;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import dev.lockstep.topology.internal.probe.UnkeptReason;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the only shard of a Sentinel group or a standalone deployment.
 *
 * <p>Each {@link #poll} polls the sentinels, if any, keeps one probe per data node, and lets the {@link ShardTracker} choose ("accept") the
 * primary. Without sentinels it also follows the seeds, which DNS or a load balancer may repoint to another server.
 *
 * <p>A node with several addresses is tracked under one <em>canonical</em> address; the others are <em>aliases</em>. A <em>hidden</em>
 * replica is listed by the primary, but this process has never reached it, as is common with managed services.
 */
final class SingleShard implements Shards {

    private static final long HIDDEN_REPLICA_RETENTION_NANOS =
            Duration.ofMinutes(1).toNanos();
    private static final long MAX_SENTINEL_OUTAGE_POLL_NANOS =
            Duration.ofSeconds(1).toNanos();
    private static final long MIN_SENTINEL_OUTAGE_POLL_NANOS =
            Duration.ofMillis(200).toNanos();

    private final ProbeContext context;
    /** Null in standalone mode. */
    private final @Nullable SentinelGroup sentinels;

    private final NodeProbes nodes;
    private final SuccessorGate gate;
    private final ReplicaEndpoint replicaEndpoint;
    private final ShardTracker tracker;
    /** Opens test connections to notice that the seed leads to a newer primary while the old primary still replies. */
    private final AddressMoveDetector moveDetector;
    /** After a failover to a discovered address, reconnects to the seeds until a seed leads to the new primary. */
    private final SeedReconnector seedReconnector;
    /** Without sentinels, warns of a seed that may belong to another deployment. */
    private final UnrelatedSeedDetector unrelatedSeeds;
    /** The run id of the process that answered last at each address. */
    private final Map<NodeAddress, String> runIdByAddress = new HashMap<>();

    /** The addresses other than seeds at which processes have answered, by run ID. The primary's outlasts its membership. */
    private final Map<String, NodeAddress> ownAddressByRunId = new HashMap<>();

    /** The replication ID of the reachable standalone primary; empty while there is none. */
    private String primaryReplicationId = "";

    /** When the primary last listed each hidden replica. It stays a member for a while, or its failure would go unnoticed. */
    private final Map<NodeAddress, Long> hiddenReplicaListedAtNanos = new HashMap<>();

    /** Null in standalone mode. */
    private final @Nullable IsolationMonitor isolation;

    SingleShard(ProbeContext context) {
        this.context = context;
        this.nodes = new NodeProbes(context);
        this.gate = new SuccessorGate(context);
        this.replicaEndpoint = new ReplicaEndpoint(context.nanoClock().getAsLong());
        Deployment deployment = context.deployment();
        this.sentinels = deployment.mode() == Deployment.Mode.SENTINEL ? new SentinelGroup(context, gate) : null;
        this.isolation = sentinels == null ? null : new IsolationMonitor(sentinels, context.aliases());
        String name = deployment.primaryName();
        this.tracker = new ShardTracker(
                name != null ? name : deployment.seeds().getFirst().toString(), context, this::diagnosis, this::admits);
        this.moveDetector = new AddressMoveDetector(context, this::onBetterPrimary);
        this.seedReconnector = new SeedReconnector(context, nodes);
        this.unrelatedSeeds = new UnrelatedSeedDetector(context.histories(), Shards.warnings(context));
    }

    @Override
    public long poll(long nowNanos) {
        if (sentinels != null && sentinels.select(nodes.all(), nowNanos)) {
            tracker.forgetEpoch();
            nodes.forget(_ -> true);
        }
        long dueNanos = sentinels == null ? Long.MAX_VALUE : sentinels.poll(nowNanos, sentinelIntervalNanos(nowNanos));
        updateProbes(nowNanos);
        returnToSeed();
        updateAliases();
        tracker.setMembers(nodes.all().stream()
                .filter(probe ->
                        context.aliases().canonical(probe.address()).equals(probe.address()) && !isForeign(probe))
                .toList());
        replicaEndpoint.update(onlySeedWithoutPrimary(), nowNanos);
        if (replicaEndpoint.isServing()) {
            return pollReplicaEndpoint(nowNanos);
        }
        dueNanos = Math.min(dueNanos, tracker.pollMembers(nowNanos));
        // An alias among the seeds and a foreign server are polled too, since their addresses may be repointed.
        for (NodeProbe probe : nodes.all()) {
            if ((isSeed(probe) || isForeign(probe)) && !tracker.members().contains(probe)) {
                dueNanos = Math.min(
                        dueNanos, probe.poll(nowNanos, context.healthyIntervalNanos(), tracker.isFailoverSuspected()));
            }
        }
        boolean primaryUnflagged = sentinels != null && sentinels.isPrimaryUnflagged();
        boolean primaryChanged = tracker.decidePrimary(
                namedPrimaries(), reporterCount(), primaryUnflagged, isDiscoveryComplete(nowNanos), nowNanos);
        replicaEndpoint.update(onlySeedWithoutPrimary(), nowNanos);
        gate.remember(List.of(tracker), sentinels == null ? List.of() : sentinels.probes());
        if (sentinels != null && tracker.isVerified()) {
            sentinels.selector().commit();
        }
        NodeProbe accepted = nodes.get(tracker.acceptedAddress());
        if (isolation == null) {
            detectUnrelatedSeeds(nowNanos);
        } else if (accepted != null) {
            isolation.update(accepted, tracker, nowNanos);
        }
        dueNanos = Math.min(dueNanos, nodes.redial(this::shouldRedialSeed, nowNanos));
        NodeProbe primary = standaloneClientPrimary();
        if (primary != null) {
            dueNanos = Math.min(dueNanos, seedReconnector.poll(primary, nowNanos));
        }
        if (primary != null && isSeed(primary)) {
            dueNanos = Math.min(dueNanos, moveDetector.poll(primary, nowNanos));
        }
        return primaryChanged ? nowNanos : dueNanos;
    }

    /** The address of a client that has just one, until a primary is accepted; else null. */
    private @Nullable NodeProbe onlySeedWithoutPrimary() {
        List<NodeAddress> seeds = context.deployment().seeds();
        boolean applies = context.purpose() == WatcherPurpose.CLIENT && sentinels == null && seeds.size() == 1;
        return applies && tracker.acceptedAddress() == null ? nodes.get(seeds.getFirst()) : null;
    }

    /** That is no outage, so the polls are the usual ones. */
    private long pollReplicaEndpoint(long nowNanos) {
        NodeProbe seed = Objects.requireNonNull(onlySeedWithoutPrimary());
        return Math.min(
                seed.poll(nowNanos, context.healthyIntervalNanos(), /* failoverSuspected= */ false),
                nodes.redial(_ -> !replicaEndpoint.isSettled(), nowNanos));
    }

    @Override
    public boolean expectsNoPrimary() {
        return replicaEndpoint.isSettled();
    }

    /** The group's own sentinels vouch for a server. */
    private boolean admits(NodeProbe primary) {
        String runId = primary.runId();
        return (sentinels != null && runId != null && sentinels.selector().isKnown(runId))
                || gate.admits(primary, tracker.members());
    }

    private void detectUnrelatedSeeds(long nowNanos) {
        NodeProbe primary = nodes.get(tracker.acceptedAddress());
        for (NodeProbe probe : tracker.members()) {
            if (primary != null && probe != primary && isSeed(probe)) {
                unrelatedSeeds.check(probe.state(), primary.state(), nowNanos);
            }
        }
    }

    @Override
    public @Nullable NodeAddress isolatedPrimary() {
        return isolation == null ? null : isolation.isolatedPrimary();
    }

    /** The reachable primary, if this watcher serves a client of a standalone deployment; else null. */
    private @Nullable NodeProbe standaloneClientPrimary() {
        // countsConnections() identifies the watcher of an application's client, as opposed to a tool's watcher.
        return sentinels == null && context.schedule().countsConnections() && tracker.hasReachablePrimary()
                ? nodes.get(tracker.acceptedAddress())
                : null;
    }

    private void returnToSeed() {
        NodeProbe primary = standaloneClientPrimary();
        NodeAddress seed = primary == null ? null : seedReconnector.seedToReturnTo(primary);
        if (primary != null && seed != null) {
            tracker.applyAddressChanges(Map.of(primary.address(), seed));
            // Drop the old address, or it would become the primary's again whenever the seed's connection is lost.
            nodes.forget(primary::equals);
        }
    }

    /** Switches to a preferable primary, such as a promoted replica, that a new connection has found at the primary's address. */
    private void onBetterPrimary(AddressMoveDetector.ObservedServer better) {
        NodeAddress address = tracker.acceptedAddress();
        ReplicationInfo info = better.status().info();
        long nowNanos = context.nanoClock().getAsLong();
        if (address != null) {
            if (info != null) {
                tracker.seekPrimary(info, nowNanos);
            }
            nodes.onAddressMoved(address, nowNanos);
        }
    }

    /** Sentinels are polled less often than nodes: a poll is five commands, and their events announce most changes anyway. */
    private long sentinelIntervalNanos(long nowNanos) {
        if (!tracker.isFailoverSuspected()) {
            return context.schedule().sentinelIntervalNanos();
        }
        long nodeIntervalNanos = tracker.members().stream()
                .mapToLong(probe -> tracker.outageIntervalNanos(probe, nowNanos))
                .min()
                .orElse(0);
        return Math.clamp(2 * nodeIntervalNanos, MIN_SENTINEL_OUTAGE_POLL_NANOS, MAX_SENTINEL_OUTAGE_POLL_NANOS);
    }

    /** Whether a data node of another Sentinel group has taken this address. */
    private boolean isForeign(NodeProbe probe) {
        String runId = probe.runId();
        return sentinels != null && runId != null && sentinels.selector().isForeign(runId);
    }

    private boolean isSeed(NodeProbe probe) {
        return context.isSeed(probe.address());
    }

    /** Whether the seed is reachable while the shard has no reachable primary. A new connection to the seed may then reach the primary. */
    private boolean shouldRedialSeed(NodeProbe probe) {
        boolean undecided = tracker.acceptedAddress() == null && probe.state().hasPrimaryRole();
        return isSeed(probe)
                && probe.isReachable()
                && !tracker.hasReachablePrimary()
                && !undecided
                && !isReaderEndpoint(probe);
    }

    /**
     * Whether this seed leads to a replica, and another seed to the last primary. A redial might reach a different replica, which would
     * interrupt replica reads just when they are needed. Once the replica follows a new primary, any seed may lead to that, unless the URI
     * names the writer endpoint.
     */
    private boolean isReaderEndpoint(NodeProbe seed) {
        NodeAddress primary = tracker.acceptedAddress();
        return primary != null
                && context.isSeed(primary)
                && !primary.equals(context.aliases().canonical(seed.address()))
                && seed.state().isReachableReplica()
                && (context.firstSeedWrites()
                        || tracker.acceptedReplicationId().equals(seed.state().replicationId()));
    }

    /** Whether a seed has turned out to be a Redis Cluster node before any primary was accepted. */
    boolean isSeedClusterNode() {
        return tracker.acceptedAddress() == null
                && nodes.all().stream().anyMatch(probe -> isSeed(probe) && probe.isClusterNode());
    }

    void introduceSentinel(NodeAddress address, long nowNanos) {
        if (sentinels != null) {
            sentinels.introduce(address, nowNanos);
        }
    }

    void close() {
        nodes.close();
    }

    @Override
    public void onConnectionMismatch(
            NodeAddress address, @Nullable ReplicationInfo info, boolean addressMoved, long nowNanos) {
        boolean isSuccessor = info != null && tracker.acceptIfSuccessor(address, info, nowNanos);
        if (!isSuccessor
                && info != null
                && tracker.hasReachablePrimary()
                && address.equals(tracker.acceptedAddress())) {
            moveDetector.checkOtherConnection(address, info);
        }
        // The probe's connection may be the last way to tell that the successor still answers.
        boolean staysWithSuccessor = addressMoved
                && address.equals(tracker.acceptedAddress())
                && tracker.hasReachablePrimary()
                && isReplaced(info)
                && !ownAddressByRunId.containsKey(tracker.primaryRunId());
        if (staysWithSuccessor) {
            gate.refuse(
                    "New connections to " + address
                            + " reach a former primary, although the one that replaced it still answers. Correct the DNS record or the load balancer. To use the former primary and lose the writes since the failover, stop its successor");
        }
        nodes.onConnectionMismatch(address, isSuccessor || (addressMoved && !staysWithSuccessor), nowNanos);
    }

    /** Whether this server is a primary that the accepted one has replaced. */
    private boolean isReplaced(@Nullable ReplicationInfo info) {
        return info != null
                && info.role() == Role.PRIMARY
                && context.histories()
                        .isDescendant(
                                tracker.acceptedReplicationId(), info.position().replicationId());
    }

    @Override
    public Map<Promise, UnkeptReason> unkeptPromises() {
        return replicaEndpoint.isDetected() ? ReplicaEndpoint.unkeptPromises() : tracker.unkeptPromises();
    }

    /** Treats addresses that answer with one run id, such as a host name and an IP address, as one node. */
    private void updateAliases() {
        Map<String, NodeAddress> canonicalByRunId = new HashMap<>();
        Set<NodeAddress> listedBySentinels = sentinels == null ? Set.of() : sentinels.dataNodes();
        for (NodeProbe probe : nodes.all()) {
            String runId = probe.runId();
            if (runId == null || probe.isDisconnected()) {
                runIdByAddress.remove(probe.address());
            } else {
                runIdByAddress.put(probe.address(), runId);
                if (sentinels == null && !isSeed(probe)) {
                    ownAddressByRunId.put(runId, probe.address());
                }
                canonicalByRunId.merge(
                        runId, probe.address(), (one, other) -> chooseCanonical(one, other, listedBySentinels));
            }
        }
        runIdByAddress.values().retainAll(canonicalByRunId.keySet());
        ownAddressByRunId
                .keySet()
                .removeIf(runId -> !canonicalByRunId.containsKey(runId) && !runId.equals(tracker.primaryRunId()));
        Map<NodeAddress, NodeAddress> aliases = new HashMap<>();
        runIdByAddress.forEach((address, runId) -> {
            NodeAddress canonical = canonicalByRunId.get(runId);
            if (canonical != null && !canonical.equals(address)) {
                aliases.put(address, canonical);
            }
        });
        context.aliases().replaceAll(aliases);
    }

    /** Chooses the canonical address of a node. It must be stable, since a change would look like a failover. */
    private NodeAddress chooseCanonical(NodeAddress one, NodeAddress other, Set<NodeAddress> listedBySentinels) {
        if (one.equals(tracker.acceptedAddress()) || other.equals(tracker.acceptedAddress())) {
            return one.equals(tracker.acceptedAddress()) ? one : other;
        }
        if (listedBySentinels.contains(one) != listedBySentinels.contains(other)) {
            return listedBySentinels.contains(one) ? one : other;
        }
        NodeAddress first = context.deployment().seeds().getFirst(); // a later seed may be an endpoint for reads
        if (one.equals(first) || other.equals(first)) {
            return first;
        }
        return one.compareTo(other) < 0 ? one : other;
    }

    /** Updates which nodes are polled (those that the sentinels, the URI or the primary list), and which of them are promotable. */
    private void updateProbes(long nowNanos) {
        Set<NodeAddress> listed = new HashSet<>();
        // Whether the list is reliable enough to stop polling the nodes that it lacks.
        boolean authoritative;
        NodeProbe primary = nodes.get(tracker.acceptedAddress());
        if (sentinels != null) {
            listed.addAll(sentinels.dataNodes());
            authoritative = !listed.isEmpty();
        } else {
            listed.addAll(context.deployment().seeds());
            authoritative = primary != null && primary.state().isReachablePrimary();
        }
        if (tracker.acceptedAddress() != null) {
            listed.add(tracker.acceptedAddress());
        }
        // The seed may have led back to a replaced primary, whose successor still answers at its own address.
        NodeAddress ownAddress = ownAddressByRunId.get(tracker.primaryRunId());
        if (ownAddress != null && primary != null && isReplaced(primary.info())) {
            listed.add(ownAddress);
        }
        ReplicationInfo info = primary == null || isForeign(primary) ? null : primary.info();
        String currentReplicationId = sentinels == null && authoritative && info != null
                ? info.position().replicationId()
                : "";
        // The primary is new, and may be one of the hidden replicas, which must then not be reported as down.
        if (!currentReplicationId.isEmpty() && !currentReplicationId.equals(primaryReplicationId)) {
            hiddenReplicaListedAtNanos.clear();
            nodes.forget(NodeProbe::wasNeverReached);
        }
        primaryReplicationId = currentReplicationId;
        if (info != null) {
            for (ReplicationInfo.AttachedReplica replica : info.replicas()) {
                listed.add(replica.address());
                NodeProbe probe = nodes.get(replica.address());
                if (sentinels == null && probe != null && probe.wasNeverReached()) {
                    hiddenReplicaListedAtNanos.put(replica.address(), nowNanos);
                }
            }
            hiddenReplicaListedAtNanos
                    .values()
                    .removeIf(listedAtNanos -> nowNanos - listedAtNanos > HIDDEN_REPLICA_RETENTION_NANOS);
            listed.addAll(hiddenReplicaListedAtNanos.keySet());
            if (info.primary() != null) {
                listed.add(info.primary());
            }
        }
        Set<NodeAddress> probed =
                listed.stream().map(context.aliases()::canonical).collect(Collectors.toCollection(HashSet::new));
        if (sentinels == null) {
            probed.addAll(context.deployment().seeds());
        }
        nodes.updateMembers(probed, authoritative, nowNanos);
        Set<NodeAddress> listedBySentinels = sentinels == null ? Set.of() : sentinels.dataNodes();
        for (NodeProbe probe : nodes.all()) {
            boolean priorityZero = sentinels != null && sentinels.wouldNeverPromote(probe.address());
            boolean isRealServer = listedBySentinels.contains(probe.address()) || probe.info() != null;
            probe.setPromotable(!priorityZero && isRealServer);
        }
    }

    private List<NamedPrimary> namedPrimaries() {
        return sentinels == null ? List.of(new NamedPrimary(likeliestPrimarySeed(), 0)) : sentinels.namedPrimaries();
    }

    /**
     * Prefers the seed whose data most seeds have, then more replicas, then the higher offset. A restarted former primary also reports the
     * primary role, and so does an unrelated server at a stale address.
     */
    private NodeAddress likeliestPrimarySeed() {
        List<NodeAddress> seeds = context.deployment().seeds();
        if (seeds.size() == 1) {
            return seeds.getFirst();
        }
        NodeAddress accepted = tracker.acceptedAddress();
        if (accepted != null) {
            return accepted; // from now on, only replication IDs can identify a successor
        }
        // The URI distinguishes a writer endpoint from reader endpoints.
        if (context.firstSeedWrites()) {
            return context.aliases().canonical(seeds.getFirst());
        }
        Comparator<ReplicationInfo> byLikelihood = Comparator.comparingLong(this::countSeedsRelatedTo)
                .thenComparingInt(info -> info.replicas().size())
                .thenComparingLong(info -> info.position().offset());
        NodeAddress bestSeed = null;
        ReplicationInfo best = null;
        for (NodeAddress seed : seeds) {
            NodeAddress canonical = context.aliases().canonical(seed);
            NodeProbe probe = nodes.get(canonical);
            boolean primary = probe != null && probe.state().isReachablePrimary();
            ReplicationInfo info = probe != null && primary ? probe.info() : null;
            if (primary && bestSeed == null) {
                bestSeed = canonical; // fallback if no seed reports a replication ID
            }
            if (info != null && (best == null || byLikelihood.compare(info, best) > 0)) {
                bestSeed = canonical;
                best = info;
            }
        }
        return bestSeed == null ? seeds.getFirst() : bestSeed;
    }

    private long countSeedsRelatedTo(ReplicationInfo primary) {
        return tracker.members().stream()
                .filter(probe -> isSeed(probe) && probe.isReachable())
                .map(probe -> probe.state().replicationId())
                .filter(replicationId -> replicationId != null
                        && context.histories()
                                .areRelated(replicationId, primary.position().replicationId()))
                .count();
    }

    /** How many sources name the primary: the sentinels, or else just the URI. */
    private int reporterCount() {
        return sentinels == null ? 1 : sentinels.sentinelCount();
    }

    private boolean isDiscoveryComplete(long nowNanos) {
        boolean connectTimeoutElapsed = tracker.hasConnectTimeoutElapsed(nowNanos);
        if (sentinels == null) {
            return (connectTimeoutElapsed || nodes.allAttempted())
                    && (tracker.hasStartupGraceElapsed(nowNanos) || !awaitsSlowSeed());
        }
        boolean enoughSentinels =
                sentinels.namedPrimaries().size() >= context.deployment().minimumSentinels();
        return enoughSentinels
                && sentinels.selector().isSettled()
                && (connectTimeoutElapsed || (sentinels.allAttempted() && nodes.allAttempted()));
    }

    /**
     * Whether the first decision should wait for a seed that may still reply, since it may be the real primary. There is no need if another
     * seed is a primary with replicas.
     */
    private boolean awaitsSlowSeed() {
        if (context.firstSeedWrites()) {
            return false;
        }
        boolean slow = false;
        for (NodeAddress seed : context.deployment().seeds()) {
            NodeProbe probe = nodes.get(context.aliases().canonical(seed));
            ReplicationInfo info = probe == null ? null : probe.info();
            Problem problem = probe == null ? null : probe.problem();
            if (info != null
                    && info.role() == Role.PRIMARY
                    && problem == null
                    && !info.replicas().isEmpty()) {
                return false;
            }
            slow |= problem == null ? probe == null : !problem.permanent();
        }
        return slow;
    }

    @Override
    public void suspect(NodeAddress address, String reason, long nowNanos) {
        tracker.suspect(address, reason, nowNanos);
        if (replicaEndpoint.isServing()) {
            nodes.onAddressMoved(address, nowNanos); // it may lead to a primary by now
        }
        if (sentinels != null && address.equals(tracker.acceptedAddress())) {
            sentinels.pollNow();
        }
    }

    @Override
    public List<Shard> shards() {
        Shard shard = replicaEndpoint.standIn(tracker.toShard(List.of(SlotRange.ALL)));
        if (hiddenReplicaListedAtNanos.isEmpty() || !tracker.hasReachablePrimary()) {
            return List.of(shard);
        }
        List<Node> replicas =
                shard.replicas().stream().map(this::withUnlistedProblem).toList();
        return List.of(new Shard(shard.name(), shard.slots(), shard.epoch(), shard.primary(), replicas));
    }

    /** Marks a hidden replica as gone only after a delay: it may have been promoted, and the seed may be about to move to it. */
    private Node withUnlistedProblem(Node replica) {
        Long listedAtNanos = hiddenReplicaListedAtNanos.get(replica.address());
        boolean gone = listedAtNanos != null
                && context.nanoClock().getAsLong() - listedAtNanos > PrimaryDecision.GRACE_PERIOD_NANOS;
        return gone && !replica.reachable()
                ? AnnouncedAddress.withProblem(replica, ProblemCause.OTHER, Message.of("topology.problem.unlisted"))
                : replica;
    }

    @Override
    public boolean isVerified(long nowNanos) {
        return tracker.isVerified() || replicaEndpoint.isDetected();
    }

    @Override
    public Diagnosis diagnosis() {
        return new Diagnosis(
                context.deployment(),
                sentinels == null ? List.of() : sentinels.probes(),
                List.copyOf(nodes.all()),
                sentinels == null ? List.of() : sentinels.selector().rivals());
    }

    @Override
    public String refusal() {
        return gate.refusal();
    }

    @Override
    public List<SentinelView> sentinels() {
        return sentinels == null ? List.of() : sentinels.views();
    }

    @Override
    public List<NodeAddress> strayAddresses() {
        return sentinels == null ? List.of() : sentinels.selector().strays();
    }

    @Override
    public @Nullable FailoverTiming failoverTiming() {
        return sentinels == null ? null : sentinels.failoverTiming();
    }
}
