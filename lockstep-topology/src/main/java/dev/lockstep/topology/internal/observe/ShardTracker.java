package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.connect.Problem;
import dev.lockstep.topology.internal.decide.AcceptedPrimary;
import dev.lockstep.topology.internal.decide.AnnouncedAddress;
import dev.lockstep.topology.internal.decide.ForeignServerDetector;
import dev.lockstep.topology.internal.decide.NamedPrimary;
import dev.lockstep.topology.internal.decide.NodeState;
import dev.lockstep.topology.internal.decide.PrimaryDecision;
import dev.lockstep.topology.internal.decide.ReplicationAddresses;
import dev.lockstep.topology.internal.decide.ShardObservations;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import dev.lockstep.topology.internal.probe.UnkeptReason;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks which node is the primary of one shard. It polls the shard's members (data nodes), lets {@link PrimaryDecision} choose the primary
 * from their replies, and logs changes and outages. The caller supplies a probe per member, and the primaries named by the reporters:
 * sentinels, or the cluster's slot map.
 *
 * <p>A "seed" is an address from a standalone URI. It may be a DNS name or a load balancer, so two connections to it may reach different
 * server processes, such as an old primary and its successor. Processes are told apart by their run ID, and their data by its replication
 * ID. A promoted replica's replication ID descends from its former primary's.
 *
 * <p>Confined to the topology watcher's thread; never blocks.
 */
final class ShardTracker {

    /** The logger name is fixed: the CLI, and perhaps users, configure the level of outage warnings by it. */
    private static final Logger LOG = LoggerFactory.getLogger("dev.lockstep.topology.ShardWatch");

    /** Keeps cycles frequent in an outage: some decisions depend on elapsed time, and calls may start waiting. */
    private static final long MAX_OUTAGE_CYCLE_NANOS = Duration.ofMillis(100).toNanos();
    /** A new JVM needs seconds until it has polled every server; that is no outage yet. */
    private static final long STARTUP_GRACE_NANOS = Duration.ofSeconds(5).toNanos();

    /**
     * How many consecutive connections must reach a new process before it counts as the only server at the primary's address. This low
     * value applies if the primary never had a replica: a second primary is then unlikely, and calls should resume soon after a restart.
     */
    private static final int CONFIRMATIONS_WITHOUT_REPLICAS = 4;

    /** The number of such connections while {@link #seekingBetterPrimary}. It is finite because the better primary may be gone by now. */
    private static final int CONFIRMATIONS_WHILE_SEEKING = 15;

    private final String name;
    private final ProbeContext context;
    private final Supplier<Diagnosis> diagnosis;
    private final Predicate<NodeProbe> admission;
    private final Map<NodeAddress, NodeProbe> members = new LinkedHashMap<>();
    private final long startedAtNanos;
    /** Detects replica addresses at which an unrelated server answers, as can happen with a cloud provider's internal addresses. */
    private final ForeignServerDetector foreignServers = new ForeignServerDetector();
    /** Limits logging to one line when an outage has lasted a while, and one when it ends. */
    private final OutageLogPolicy outageLog = new OutageLogPolicy();
    /** The last chosen primary. After a demotion, {@code primary()} still returns its address, but {@code writableAddress()} is null. */
    private AcceptedPrimary accepted = AcceptedPrimary.NONE;

    private @Nullable String primaryRunId;

    private long answeredAtNanos;
    private boolean hadReplicas;
    /**
     * Whether another connection to the primary's address has reached a preferable primary, such as its successor, which the probe has not
     * reached yet.
     */
    private boolean seekingBetterPrimary;
    /** The client guarantees that do not hold, according to the last primary whose capabilities were detected. */
    private Map<Promise, UnkeptReason> unkeptPromises = Map.of();

    /**
     * @param diagnosis explains why the deployment has no primary, for the outage warning
     * @param admission whether a primary with another replication ID may succeed the accepted one
     */
    ShardTracker(String name, ProbeContext context, Supplier<Diagnosis> diagnosis, Predicate<NodeProbe> admission) {
        this.admission = admission;
        this.name = name;
        this.context = context;
        this.diagnosis = diagnosis;
        this.startedAtNanos = context.nanoClock().getAsLong();
    }

    void setMembers(Collection<NodeProbe> probes) {
        members.clear();
        probes.forEach(probe -> members.put(probe.address(), probe));
    }

    Collection<NodeProbe> members() {
        return members.values();
    }

    /** Sends the members' polls that are due. Returns the time at which to call again. */
    long pollMembers(long nowNanos) {
        boolean failoverSuspected = isFailoverSuspected();
        long dueNanos = failoverSuspected ? nowNanos + MAX_OUTAGE_CYCLE_NANOS : Long.MAX_VALUE;
        for (NodeProbe probe : members.values()) {
            dueNanos = Math.min(
                    dueNanos,
                    probe.poll(
                            nowNanos,
                            failoverSuspected ? outageIntervalNanos(probe, nowNanos) : context.healthyIntervalNanos(),
                            failoverSuspected));
        }
        return dueNanos;
    }

    /** The nanoseconds between two polls of a node while this shard is {@link #isFailoverSuspected}. */
    long outageIntervalNanos(NodeProbe probe, long nowNanos) {
        long outageNanos = nowNanos - (accepted.primary() == null ? startedAtNanos : accepted.verifiedAtNanos());
        return context.schedule().outageIntervalNanos(context.deployment(), outageNanos, probe.connectionCount());
    }

    /** Whether a primary is accepted, and answers. */
    boolean hasReachablePrimary() {
        return reachablePrimary() != null;
    }

    private @Nullable NodeProbe reachablePrimary() {
        NodeProbe probe = members.get(accepted.writableAddress());
        return probe != null && probe.state().isReachablePrimary() ? probe : null;
    }

    /** Checks the server that a new connection has reached. If it descends from the primary, switches to it and returns true. */
    boolean acceptIfSuccessor(NodeAddress address, ReplicationInfo info, long nowNanos) {
        context.histories().learn(info);
        String replicationId = info.position().replicationId();
        boolean isSuccessor = address.equals(accepted.primary())
                && info.role() == Role.PRIMARY
                && context.histories().isDescendant(replicationId, accepted.replicationId());
        if (isSuccessor) {
            seekPrimary(info, nowNanos);
        }
        return isSuccessor;
    }

    /** The client guarantees that do not hold on this shard, each with its reason. */
    Map<Promise, UnkeptReason> unkeptPromises() {
        NodeProbe primary = reachablePrimary();
        Map<Promise, UnkeptReason> unkeptByPrimary = primary == null ? null : primary.unkeptPromises();
        if (primary != null && unkeptByPrimary != null) {
            unkeptPromises = new EnumMap<>(Promise.class);
            if (hasOnlyHiddenReplicas(primary)) {
                unkeptPromises.put(
                        Promise.REPLICA_READS,
                        UnkeptReason.limitation(Message.of("topology.guarantee.replicas-unreachable")));
            }
            unkeptPromises.putAll(unkeptByPrimary);
        }
        return unkeptPromises;
    }

    /** Whether the primary lists replicas, but this process reaches none of them. */
    private boolean hasOnlyHiddenReplicas(NodeProbe primary) {
        ReplicationInfo primaryInfo = primary.info();
        return primaryInfo != null
                && members.values().stream()
                        .allMatch(other -> other == primary
                                || (other.wasAttempted() && !other.hasEverReplied())
                                || foreignServers.isForeign(other.address()))
                && members.values().stream()
                        .anyMatch(other -> (other.wasNeverReached() || foreignServers.isForeign(other.address()))
                                && ReplicationAddresses.hasOnlineReplica(primaryInfo, other.address()));
    }

    /** Whether the primary is missing, unreachable or demoted, or a caller has reported a problem with it. */
    boolean isFailoverSuspected() {
        NodeProbe primary = reachablePrimary();
        return primary == null || primary.isSuspected();
    }

    /**
     * Chooses the primary from the members' latest replies.
     *
     * @param namedPrimaries the primary that each reachable reporter names
     * @param reporterCount the number of reporters, reachable or not
     * @param primaryUnflagged whether there are sentinels, and no reachable sentinel flags the primary as down or failing over
     * @param discoveryComplete whether enough servers have replied or failed to choose the first primary
     * @return whether the primary or its demoted state has changed
     */
    boolean decidePrimary(
            List<NamedPrimary> namedPrimaries,
            int reporterCount,
            boolean primaryUnflagged,
            boolean discoveryComplete,
            long nowNanos) {
        Map<NodeAddress, NodeState> states = new HashMap<>();
        members.forEach((address, probe) -> states.put(address, probe.state()));
        AcceptedPrimary before = accepted;
        ShardObservations observations = new ShardObservations(
                states,
                namedPrimaries,
                reporterCount,
                primaryUnflagged,
                discoveryComplete,
                context.histories(),
                context.isSeed(accepted.primary()),
                processMayHaveChanged(),
                formerProcessMayRemain());
        PrimaryDecision decision = PrimaryDecision.of(before, observations, nowNanos);
        if (!isAdmitted(before, decision.accepted())) {
            decision = new PrimaryDecision(before.asDemoted(), null, false);
        }
        accepted = decision.accepted();
        NodeProbe primary = reachablePrimary();
        if (primary != null) {
            ReplicationInfo info = primary.info();
            primaryRunId = primary.runId();
            answeredAtNanos = primary.state().polledAtNanos();
            seekingBetterPrimary = false;
            if (info != null && context.deployment().mode() == Deployment.Mode.STANDALONE) {
                foreignServers.update(primary.state(), discoveredMembers(), context.histories());
            }
            hadReplicas |= hasReplicas(primary);
        }
        logDecision(before, decision);
        logOutage(before, nowNanos);
        return !accepted.equals(before) && (decision.changeReason() != null || accepted.demoted() != before.demoted());
    }

    private boolean isAdmitted(AcceptedPrimary before, AcceptedPrimary after) {
        NodeProbe successor = members.get(after.primary());
        return successor == null
                || before.replicationId().isEmpty()
                || before.replicationId().equals(after.replicationId())
                || admission.test(successor);
    }

    /** When the last poll was sent that an accepted primary answered. */
    long answeredAtNanos() {
        return answeredAtNanos;
    }

    /** The members whose addresses the user has not given. */
    private List<NodeState> discoveredMembers() {
        return members.values().stream()
                .filter(probe -> !context.deployment().seeds().contains(probe.address()))
                .map(NodeProbe::state)
                .toList();
    }

    /**
     * Whether further connections to the primary's address may still reach the former process. A new process that has replicas is trusted
     * at once.
     */
    private boolean formerProcessMayRemain() {
        NodeProbe probe = members.get(accepted.primary());
        int confirmations;
        if (seekingBetterPrimary) {
            confirmations = CONFIRMATIONS_WHILE_SEEKING;
        } else if (hadReplicas) {
            confirmations = NodeProbe.CONNECTIONS_TO_CONFIRM_SINGLE_SERVER;
        } else {
            confirmations = CONFIRMATIONS_WITHOUT_REPLICAS;
        }
        return probe != null
                && processMayHaveChanged()
                && !probe.hasReachedSameProcess(confirmations)
                && !hasReplicas(probe);
    }

    /** Whether the primary's address is a seed that may now lead to another process than the accepted primary. */
    private boolean processMayHaveChanged() {
        NodeProbe probe = members.get(accepted.primary());
        return probe != null
                && context.isSeed(probe.address())
                && (seekingBetterPrimary || primaryRunId == null || !primaryRunId.equals(probe.runId()));
    }

    private static boolean hasReplicas(NodeProbe primary) {
        ReplicationInfo info = primary.info();
        return info != null && !info.replicas().isEmpty();
    }

    /**
     * Adopts the replication ID of a preferable primary that another connection has reached at the same address. The probe then reconnects
     * until it reaches that server too.
     */
    void seekPrimary(ReplicationInfo better, long nowNanos) {
        LOG.info(
                "Shard {}: {} now points to a different primary, with replication ID {}",
                name,
                accepted.primary(),
                better.position().replicationId());
        accepted = accepted.withSuccessorHistory(better.position().replicationId(), nowNanos);
        seekingBetterPrimary = true;
        members.values().forEach(NodeProbe::resetSameProcessCount);
    }

    private void logDecision(AcceptedPrimary before, PrimaryDecision decision) {
        AcceptedPrimary after = decision.accepted();
        if (decision.changeReason() != null && before.primary() == null) {
            LOG.info("Shard {}: the primary is {}", name, after.primary());
        } else if (decision.revertsToReplacedPrimary()) {
            LOG.warn(
                    "Shard {}: routing commands to the former primary {} again,"
                            + " because {}. The former primary is missing the writes made since the failover",
                    name,
                    after.primary(),
                    decision.changeReason());
        } else if (decision.changeReason() != null && Objects.equals(after.primary(), before.primary())) {
            LOG.info("Shard {}: {} is the primary again, because {}", name, after.primary(), decision.changeReason());
        } else if (decision.changeReason() != null) {
            LOG.info(
                    "Shard {}: the primary changed from {} to {}, because {}",
                    name,
                    before.primary(),
                    after.primary(),
                    decision.changeReason());
        } else if (after.demoted() && !before.demoted()) {
            LOG.info("Shard {}: {} {}; no primary is known", name, after.primary(), demotionReason());
        } else if (!after.replicationId().equals(before.replicationId())) {
            LOG.debug("Shard {}: primary {} has a new replication ID {}", name, after.primary(), after.replicationId());
        }
    }

    private String demotionReason() {
        NodeProbe probe = members.get(accepted.primary());
        return probe != null && probe.state().hasPrimaryRole()
                ? "now points to a server with an unrelated replication history"
                : "is now a replica";
    }

    private void logOutage(AcceptedPrimary before, long nowNanos) {
        if (before.primary() == null && accepted.primary() == null && nowNanos - startedAtNanos < STARTUP_GRACE_NANOS) {
            return;
        }
        long lastReachableNanos = before.primary() == null ? startedAtNanos : before.verifiedAtNanos();
        OutageLogPolicy.Line line =
                outageLog.update(hasReachablePrimary(), lastReachableNanos, this::describeOutage, nowNanos);
        if (line != null && line.warning()) {
            LOG.warn("Shard {} {}", name, line.text());
        } else if (line != null) {
            LOG.info("Shard {} {}", name, line.text());
        }
    }

    /** Why there is no primary that answers, in words that follow the shard's name. */
    private String describeOutage() {
        if (accepted.primary() == null) {
            return "has no primary yet, so its commands are waiting. "
                    + diagnosis.get().toException().getMessage();
        }
        String noSuccessor = ". No replica has been promoted";
        if (accepted.demoted()) {
            return "has no primary: " + accepted.primary() + " " + demotionReason() + noSuccessor
                    + ", so the shard's commands are waiting";
        }
        NodeProbe primary = members.get(accepted.primary());
        Problem problem = primary == null ? null : primary.problem();
        String reason = problem == null ? "the node is no longer monitored" : problem.text();
        return "cannot reach its primary " + accepted.primary() + ": " + reason + noSuccessor;
    }

    /** Polls a member at once, and all members if it is the primary. */
    void suspect(NodeAddress address, String reason, long nowNanos) {
        LOG.debug("Shard {}: polling {} ahead of schedule ({})", name, address, reason);
        NodeProbe probe = members.get(address);
        if (probe != null) {
            probe.pollUntilAnswered(nowNanos);
        }
        if (address.equals(accepted.primary())) {
            members.values().forEach(other -> other.pollUntilAnswered(nowNanos));
        }
    }

    /** Called when the reporters are those of another deployment, whose epochs are unrelated. */
    void forgetEpoch() {
        accepted = accepted.withoutEpoch();
    }

    /** Follows the primary to a new address. The map leads from old addresses to new ones. */
    void applyAddressChanges(Map<NodeAddress, NodeAddress> newAddressByOld) {
        NodeAddress before = accepted.primary();
        NodeAddress after = before == null ? null : newAddressByOld.get(before);
        if (after != null && !after.equals(before)) {
            LOG.info("Shard {}: the address of {} changed to {}", name, before, after);
            accepted = accepted.withAddress(after);
        }
    }

    /** Whether every probe had the time to connect once. */
    boolean hasConnectTimeoutElapsed(long nowNanos) {
        return nowNanos - startedAtNanos >= context.connectTimeoutNanos();
    }

    /** Whether every probe has had time to connect, even in a JVM that has just started. */
    boolean hasStartupGraceElapsed(long nowNanos) {
        return nowNanos - startedAtNanos >= STARTUP_GRACE_NANOS;
    }

    /** The primary that was verified last, demoted or not; null before the first. */
    @Nullable
    NodeAddress acceptedAddress() {
        return accepted.primary();
    }

    /** The process that last answered as the accepted primary. */
    @Nullable
    String primaryRunId() {
        return primaryRunId;
    }

    String acceptedReplicationId() {
        return accepted.replicationId();
    }

    /** Whether a primary has been accepted and not demoted since. It need not be reachable. */
    boolean isVerified() {
        return accepted.writableAddress() != null;
    }

    Shard toShard(List<SlotRange> slots) {
        NodeProbe probe = members.get(accepted.writableAddress());
        // One process may be listed under a host name and an IP address. It must count as only one copy of the data.
        Set<String> seenRunIds = new HashSet<>();
        Node primaryNode = probe == null ? null : probe.node();
        // The primary's run ID is recorded even if it is unreachable. Otherwise, once demoted, it could appear as a
        // replica under its other address, and its own last writes would seem to be replicated.
        if (primaryNode != null && primaryNode.runId() != null) {
            seenRunIds.add(primaryNode.runId());
        }
        ReplicationInfo primaryInfo = primaryNode == null || !primaryNode.reachable() ? null : primaryNode.info();
        List<Node> replicas = members.values().stream()
                .filter(other -> other != probe)
                .map(other -> foreignServers.isForeign(other.address())
                        ? ForeignServerDetector.unreachableReplica(other.address())
                        : withAddressHint(other, nodeUnlessDuplicate(other, seenRunIds), primaryInfo))
                .filter(Objects::nonNull)
                .sorted(Comparator.comparing(Node::address))
                .toList();
        return new Shard(
                name,
                slots,
                accepted.epoch(),
                probe == null ? null : withAddressHint(probe, primaryNode, null),
                replicas);
    }

    /** If the node was never reached and the address that it announces may be the cause, adds that hint to its error text. */
    private @Nullable Node withAddressHint(
            NodeProbe probe, @Nullable Node node, @Nullable ReplicationInfo primaryInfo) {
        return node == null || !probe.wasNeverReached()
                ? node
                : AnnouncedAddress.withAddressHint(node, primaryInfo, context.deployment());
    }

    /** The node, or null if it is reachable and its run ID is already in {@code seenRunIds}. */
    private static @Nullable Node nodeUnlessDuplicate(NodeProbe probe, Set<String> seenRunIds) {
        Node node = probe.node();
        boolean duplicate = node.reachable() && node.runId() != null && !seenRunIds.add(node.runId());
        return duplicate ? null : node;
    }
}
