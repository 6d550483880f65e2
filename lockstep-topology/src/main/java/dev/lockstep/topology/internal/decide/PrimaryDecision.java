package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides which node is the primary of a shard: a pure function of the previously accepted primary and the current observations. Around a
 * failover the sources disagree: sentinels lag behind, and the old primary may still claim its role. The rules below find the new primary
 * early, and avoid going back to the old one.
 *
 * <p>A <em>history</em> is a replication ID. If a replica of a primary with history A is promoted, it gets a new history B: B descends from
 * (or "continues") A, and A is its ancestor. Histories without a common ancestor are <em>unrelated</em>: they are different data sets.
 *
 * <p>A <em>reporter</em> names the primary with a configuration epoch. Each sentinel is a reporter, and so is the merged slot map of a
 * cluster. All reporters belong to one deployment ({@link DeploymentSelector}).
 * The <em>grace period</em> is the 10 s after the accepted primary was last verified, that is, replied as the primary.
 *
 * @param accepted the primary from now on
 * @param changeReason why another node was accepted, for the log; null if none was
 * @param revertsToReplacedPrimary whether a primary that a failover had replaced is accepted again
 */
public record PrimaryDecision(
        AcceptedPrimary accepted, @Nullable String changeReason, boolean revertsToReplacedPrimary) {
    /* A report about a node is never enough: every rule also requires the node's own reply that it is a primary. In order:
     *
     * 1. A majority of all reporters names another node in a higher epoch than any accepted before. It is the primary, even while the old
     * one still replies (it is being demoted and does not know it yet).
     *
     * 2. The primary replies as a primary: it stays, even with a new history (it restarted, or its address has moved). But it is "stale",
     * and accepted only after the grace period, if its history is an ancestor: the address has led back to a replaced primary. The same
     * holds for an unrelated history while the address may also lead to other servers: a pod that has restarted empty is a primary too.
     *
     * 3. The primary is unreachable, a replica, or stale. Then, from the strongest evidence to the weakest:
     *
     * 3a. Any reporter names another node in a higher epoch. Only a majority grants epochs, so one report is enough.
     *
     * 3b. It now replicates from a primary, whose history it has. This waits for the grace period if the address has led to another process
     * that follows a replaced primary, or if the followed primary is unrelated, since a seed (an address in the URI) may be about to move.
     *
     * 3c. Another primary continues its history, and so was just promoted. Sentinels report that 0.75 to 2 s later, cluster nodes within a
     * bus heartbeat. The same history at another address is the same primary. If no node reports a history, any other primary is accepted
     * once the former is demoted or has been unreachable for the grace period.
     *
     * 3d. After the grace period, a majority names another node: an aborted failover, recreated sentinels, or cluster slots that were
     * reassigned without a new epoch (DELSLOTS, ADDSLOTS).
     *
     * 4. Otherwise the unreachable primary stays. If it has become a replica, there is none.
     *
     * A higher epoch alone is not enough: after two quick failovers, 3c may find the second while the first is still being announced. A
     * node whose history is an ancestor of the current one is older, whatever the epoch.
     *
     * So an old primary that returns changes nothing: its history does not continue the current one (3c), and reporters that name it are a
     * minority or in an older epoch (1, 3a). In a cluster its claim has the lower epoch, so the map does not name it.
     *
     * Rule 3c must not accept a replica that an operator detached (REPLICAOF NO ONE) for a backup. A detached node was a primary while the
     * real one provably still was, which a dead primary's successor cannot be. If the primary stalls during the detach, that proof is
     * missing. But sentinels flag a primary before they replace it, so 3c waits for that flag. */

    public static final long GRACE_PERIOD_NANOS = Duration.ofSeconds(10).toNanos();

    private PrimaryDecision(AcceptedPrimary accepted, @Nullable String changeReason) {
        this(accepted, changeReason, false);
    }

    public static PrimaryDecision of(AcceptedPrimary previous, ShardObservations observations, long nowNanos) {
        if (previous.primary() == null) {
            return observations.discoveryComplete()
                    ? initialDecision(previous, observations, nowNanos)
                    : new PrimaryDecision(previous, null);
        }
        // Rule 1.
        NamedPrimary majority = observations.namedByMajority();
        if (majority != null && isConfirmedNewerPrimary(majority, previous, observations)) {
            return accept(
                    majority.primary(),
                    majority.epoch(),
                    observations,
                    nowNanos,
                    "a majority of the sentinels or cluster nodes report the new primary in a newer epoch");
        }
        // Rule 2.
        NodeState current = observations.node(previous.primary());
        boolean stale = current != null && isStalePrimary(current, previous, observations);
        if (current != null && current.isReachablePrimary() && !stale) {
            return new PrimaryDecision(reconfirm(previous, current, observations, nowNanos), null);
        }
        PrimaryDecision successor = findSuccessor(previous, current, observations, nowNanos);
        if (successor != null) {
            return successor;
        }
        boolean graceExpired = nowNanos - previous.verifiedAtNanos() >= GRACE_PERIOD_NANOS;
        // Rule 2, second part: no successor has appeared in time, so the stale primary is accepted after all.
        if (graceExpired && stale && !hasLivingSuccessor(Objects.requireNonNull(current), previous, observations)) {
            return acceptStale(previous.primary(), previous, observations, nowNanos);
        }
        // Rule 3d.
        if (graceExpired && majority != null && !majority.primary().equals(previous.primary())) {
            if (observations.isReachablePrimary(majority.primary())) {
                return accept(
                        majority.primary(),
                        majority.epoch(),
                        observations,
                        nowNanos,
                        "the former primary is still unreachable and a majority of the sentinels or cluster nodes"
                                + " report the new one");
            }
        }
        // Rule 4.
        boolean demoted = stale || (current != null && current.isReachableReplica());
        return new PrimaryDecision(demoted ? previous.asDemoted() : previous, null);
    }

    /**
     * Whether the primary's address now leads to a primary that may lack the latest data. Either its history is an ancestor of the accepted
     * history, or it does not continue that history while the former server may still be behind the same load balancer.
     */
    private static boolean isStalePrimary(NodeState current, AcceptedPrimary previous, ShardObservations observations) {
        String replicationId = replicationIdOf(current);
        boolean continues = replicationId.equals(previous.replicationId())
                || observations.histories().isDescendant(replicationId, previous.replicationId());
        return current.isReachablePrimary()
                && (observations.histories().isDescendant(previous.replicationId(), replicationId)
                        || (observations.formerProcessMayRemain() && !continues));
    }

    /** Whether the accepted primary has replaced this one, and a replica shows that it still runs. */
    private static boolean hasLivingSuccessor(
            NodeState former, AcceptedPrimary previous, ShardObservations observations) {
        return observations.histories().isDescendant(previous.replicationId(), replicationIdOf(former))
                && observations.allNodes().stream()
                        .anyMatch(node -> node.isReachableReplica()
                                && node.info() != null
                                && node.info().linkUp()
                                && previous.replicationId().equals(node.replicationId()));
    }

    /** The node's replication ID; empty if it reports none. */
    private static String replicationIdOf(NodeState node) {
        return Objects.requireNonNullElse(node.replicationId(), "");
    }

    /** The first decision: the primary that is named in the highest epoch, unless an answering node has succeeded it. */
    private static PrimaryDecision initialDecision(
            AcceptedPrimary previous, ShardObservations observations, long nowNanos) {
        NamedPrimary report = observations.namedInHighestEpoch();
        NodeState named = report == null ? null : observations.node(report.primary());
        if (report == null || named == null || named.role() == null) {
            return new PrimaryDecision(previous, null);
        }
        // Treat the named node as the previous primary (not demoted, no detached nodes), so that rules 3a to 3c can be
        // applied.
        AcceptedPrimary start =
                new AcceptedPrimary(named.address(), false, replicationIdOf(named), report.epoch(), nowNanos, Set.of());
        // If the sentinels agree on a healthy primary, any second primary is a detached replica, not a successor.
        boolean agreed = observations.namedPrimaries().size() > 1
                && observations.namedByMajority() != null
                && observations.namedPrimaries().stream()
                        .allMatch(other -> other.primary().equals(report.primary()));
        PrimaryDecision newer =
                agreed && named.isReachablePrimary() ? null : findSuccessor(start, named, observations, nowNanos);
        if (newer != null) {
            return newer;
        }
        return named.isReachablePrimary()
                ? accept(named.address(), report.epoch(), observations, nowNanos, "initial discovery")
                : new PrimaryDecision(previous, null);
    }

    /** Keeps the current primary, updates its epoch, and records other nodes that are primaries at the same time as detached. */
    private static AcceptedPrimary reconfirm(
            AcceptedPrimary previous, NodeState current, ShardObservations observations, long nowNanos) {
        long epoch = previous.epoch();
        for (NamedPrimary report : observations.namedPrimaries()) {
            if (report.primary().equals(current.address())) {
                epoch = Math.max(epoch, report.epoch());
            }
        }
        Set<String> detachedReplicationIds = new HashSet<>();
        for (NodeState node : observations.allNodes()) {
            String replicationId = node.replicationId();
            boolean alreadyDetached =
                    replicationId != null && previous.detachedReplicationIds().contains(replicationId);
            if (!node.equals(current) && node.hasPrimaryRole() && replicationId != null) {
                // The current primary has answered a poll that was sent after this node became a primary, so both had
                // the role at once.
                if (alreadyDetached || current.polledAtNanos() > node.primarySinceNanos()) {
                    detachedReplicationIds.add(replicationId);
                }
            }
        }
        return new AcceptedPrimary(
                current.address(), false, replicationIdOf(current), epoch, nowNanos, detachedReplicationIds);
    }

    /** Applies rules 3a to 3c; null if none matches. */
    private static @Nullable PrimaryDecision findSuccessor(
            AcceptedPrimary previous, @Nullable NodeState current, ShardObservations observations, long nowNanos) {
        // Rule 3a.
        NamedPrimary newest = observations.namedInHighestEpoch();
        if (newest != null && isConfirmedNewerPrimary(newest, previous, observations)) {
            return accept(
                    newest.primary(),
                    newest.epoch(),
                    observations,
                    nowNanos,
                    "a sentinel or cluster node reports the new primary in a newer epoch");
        }
        // Rule 3b. The former primary is a replica now. Find the node that it follows, by replication ID or else by
        // address.
        if (current != null && current.isReachableReplica()) {
            NodeState source = observations.primaryWithHistoryOf(current);
            NodeState followed = source != null ? source : observations.primaryOf(current);
            if (followed != null
                    && followed.isReachablePrimary()
                    && continuesHistory(followed, current, previous, observations)) {
                // In two cases the followed node is accepted only after the grace period: it has older data and
                // another process may be answering at the former primary's address, or it has unrelated data and DNS
                // or a load balancer may still repoint that address.
                boolean followsReplacedPrimary = observations.processMayHaveChanged()
                        && observations.histories().isDescendant(previous.replicationId(), replicationIdOf(followed));
                boolean unrelated = observations.primaryAtSeed()
                        && !observations.histories().areRelated(previous.replicationId(), replicationIdOf(followed));
                if (!(followsReplacedPrimary || unrelated)
                        || (nowNanos - previous.verifiedAtNanos() >= GRACE_PERIOD_NANOS
                                && !hasLivingSuccessor(followed, previous, observations))) {
                    return followsReplacedPrimary
                            ? acceptStale(followed.address(), previous, observations, nowNanos)
                            : accept(
                                    followed.address(),
                                    previous.epoch(),
                                    observations,
                                    nowNanos,
                                    "the former primary now replicates from the new one");
                }
            }
        }
        // Rule 3c. While the sentinels consider the primary healthy they have promoted nobody, so only its address can
        // have changed.
        if (current != null && !current.reachable() && observations.isHealthyForSentinels(current.address())) {
            return findAtOtherAddress(previous, current, observations, nowNanos);
        }
        NodeState promoted = null;
        for (NodeState node : observations.allNodes()) {
            String replicationId = node.replicationId();
            if (!node.address().equals(previous.primary())
                    && node.isReachablePrimary()
                    && replicationId != null
                    && !previous.detachedReplicationIds().contains(replicationId)
                    && observations.histories().isDescendant(replicationId, previous.replicationId())) {
                promoted = promoted == null ? node : preferredSuccessor(promoted, node, observations.histories());
            }
        }
        return promoted == null
                ? findAtOtherAddress(previous, current, observations, nowNanos)
                : accept(
                        promoted.address(),
                        previous.epoch(),
                        observations,
                        nowNanos,
                        "the new primary continues the former primary's replication history");
    }

    /**
     * Finds a primary with the same history at another address, as when a managed service swaps the nodes behind its write and read
     * endpoints. If histories are unknown, the former primary must be demoted or past the grace period. Null if none is found.
     */
    private static @Nullable PrimaryDecision findAtOtherAddress(
            AcceptedPrimary previous, @Nullable NodeState current, ShardObservations observations, long nowNanos) {
        boolean formerPrimaryGone = (current != null && current.isReachableReplica())
                || nowNanos - previous.verifiedAtNanos() >= GRACE_PERIOD_NANOS;
        boolean historyKnown = !previous.replicationId().isEmpty();
        if ((current != null
                        && current.isReachablePrimary()
                        && replicationIdOf(current).equals(previous.replicationId()))
                || !(historyKnown || formerPrimaryGone)) {
            return null;
        }
        return observations.allNodes().stream()
                .filter(node ->
                        node.isReachablePrimary() && replicationIdOf(node).equals(previous.replicationId()))
                // An older answer may have come from the dead primary, under a second name.
                .filter(node -> node.polledAtNanos() - previous.verifiedAtNanos() > 0)
                .map(NodeState::address)
                .min(Comparator.naturalOrder())
                .map(address -> accept(
                        address,
                        previous.epoch(),
                        observations,
                        nowNanos,
                        historyKnown
                                ? "the new address reaches a primary with the same replication history"
                                : "the new address reaches a primary with no conflicting replication history"))
                .orElse(null);
    }

    private static boolean continuesHistory(
            NodeState followed, NodeState current, AcceptedPrimary previous, ShardObservations observations) {
        String replicationId = replicationIdOf(followed);
        return replicationId.equals(current.replicationId())
                || observations.histories().isDescendant(replicationId, previous.replicationId());
    }

    /**
     * Chooses between two promoted nodes. Prefers a descendant of the other, then the node that forked at the higher offset
     * and so kept more writes, then the lower address.
     */
    private static NodeState preferredSuccessor(NodeState one, NodeState other, HistoryGraph histories) {
        ReplicationInfo oneInfo = Objects.requireNonNull(one.info());
        ReplicationInfo otherInfo = Objects.requireNonNull(other.info());
        String oneReplicationId = oneInfo.position().replicationId();
        String otherReplicationId = otherInfo.position().replicationId();
        if (histories.isDescendant(oneReplicationId, otherReplicationId)) {
            return one;
        }
        if (histories.isDescendant(otherReplicationId, oneReplicationId)) {
            return other;
        }
        int byForkOffset = Long.compare(oneInfo.forkOffset(), otherInfo.forkOffset());
        int order = byForkOffset != 0 ? byForkOffset : other.address().compareTo(one.address());
        return order >= 0 ? one : other;
    }

    /** Whether a reporter names another node in a newer epoch, and that node confirms it. */
    private static boolean isConfirmedNewerPrimary(
            NamedPrimary report, AcceptedPrimary previous, ShardObservations observations) {
        NodeState named = observations.node(report.primary());
        return report.epoch() > previous.epoch()
                && !report.primary().equals(previous.primary())
                && named != null
                && named.isReachablePrimary()
                && !observations.histories().isDescendant(previous.replicationId(), replicationIdOf(named));
    }

    /** Only an ancestor provably lacks writes. A server gets an unrelated history at each restart, even if it loads all its data. */
    private static PrimaryDecision acceptStale(
            NodeAddress node, AcceptedPrimary previous, ShardObservations observations, long nowNanos) {
        String replicationId = replicationIdOf(Objects.requireNonNull(observations.node(node)));
        boolean replaced = observations.histories().isDescendant(previous.replicationId(), replicationId);
        String reason = replaced
                ? "the primary that replaced it has been unreachable for 10 s"
                : "the server at that address has restarted or been replaced";
        return new PrimaryDecision(
                accept(node, previous.epoch(), observations, nowNanos, reason).accepted(), reason, replaced);
    }

    private static PrimaryDecision accept(
            NodeAddress node, long epoch, ShardObservations observations, long nowNanos, String changeReason) {
        String replicationId = replicationIdOf(Objects.requireNonNull(observations.node(node)));
        return new PrimaryDecision(
                new AcceptedPrimary(node, false, replicationId, epoch, nowNanos, Set.of()), changeReason);
    }
}
