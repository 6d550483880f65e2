package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.NodeLine;
import dev.lockstep.topology.internal.ServerVersion;
import dev.lockstep.topology.internal.SlotMigration;
import dev.lockstep.topology.internal.decide.ClusterNodes;
import dev.lockstep.topology.internal.decide.ReplicaCheck;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs a switchover of one Redis Cluster shard. It checks the preconditions, sends {@code CLUSTER FAILOVER} to the replica, and waits
 * for the result.
 */
final class ClusterSwitchover {
    /* With CLUSTER FAILOVER (no FORCE or TAKEOVER), the primary pauses writes, the replica catches up, and the other primaries vote for it.
     * If that fails, the replica gives up after 5 s and the old primary continues. The replica takes over the slots that its own map
     * assigns to its primary, so SlotCheck compares the two maps first. */

    private static final Logger LOG = LoggerFactory.getLogger(ClusterSwitchover.class);
    /** Allows for a primary that replies late on a busy machine. */
    private static final Duration PRIMARIES_REACHABLE_TIMEOUT = Duration.ofSeconds(3);

    private static final Duration PROMOTION_TIMEOUT = Duration.ofSeconds(7);
    private static final Duration CONVERGENCE_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration SLOT_AGREEMENT_TIMEOUT = Duration.ofSeconds(10);

    private static final String LATE_TAKEOVER_HINT =
            "The replica may still complete the failover later, without data loss; check its log";
    private static final String VOTE_INTERVAL_HINT =
            "If the shard failed over recently, retry later: Redis Cluster waits 2 x cluster-node-timeout"
                    + " between votes on failovers of the same shard";

    private final SwitchoverContext context;

    ClusterSwitchover(SwitchoverContext context) {
        this.context = context;
    }

    /** @param requestedTarget the replica to promote; null for the most up-to-date replica, if the cluster has only one shard */
    Switchover run(@Nullable NodeAddress requestedTarget) {
        try {
            context.reportProgress("Checking the cluster ...");
            context.await(
                    PRIMARIES_REACHABLE_TIMEOUT,
                    () -> context.watcher().current().shards().stream()
                            .allMatch(ClusterSwitchover::hasReachablePrimary));
            Topology topology = context.watcher().current();
            checkMajority(topology);
            Shard shard = selectShard(topology, requestedTarget);
            Node primary = shard.primary();
            if (primary == null || !primary.reachable()) {
                throw SwitchoverErrors.refused("the primary of shard " + shard.name()
                        + " is unreachable. A switchover requires a working primary; wait for the cluster to fail"
                        + " over, then retry");
            }
            NodeAddress target = requestedTarget == null ? mostUpToDateReplica(shard) : requestedTarget;
            return handOver(shard.name(), primary.address(), target, connectedMembers(shard, primary.address()), false);
        } catch (SwitchoverException e) {
            throw e;
        } catch (RedisException e) {
            throw SwitchoverErrors.leftUnchanged("The switchover failed: " + e.getMessage() + ". Nothing was changed");
        }
    }

    private static void checkMajority(Topology topology) {
        List<Shard> voters = topology.shards().stream()
                .filter(shard -> !shard.slots().isEmpty())
                .toList();
        long reachableCount =
                voters.stream().filter(ClusterSwitchover::hasReachablePrimary).count();
        if (reachableCount * 2 <= voters.size()) {
            throw SwitchoverErrors.refused("only " + reachableCount + " of " + voters.size()
                    + (reachableCount == 1 ? " primaries is" : " primaries are") + " reachable, but a majority must"
                    + " vote for the promotion; restore the unreachable primaries");
        }
    }

    private static boolean hasReachablePrimary(Shard shard) {
        return shard.primary() != null && shard.primary().reachable();
    }

    private static Shard selectShard(Topology topology, @Nullable NodeAddress requestedTarget) {
        List<Shard> shards = topology.shards();
        if (requestedTarget == null) {
            if (shards.size() == 1) {
                return shards.getFirst();
            }
            throw SwitchoverErrors.refused("the cluster has " + shards.size()
                    + " shards; specify the replica to promote with --to (" + describeReplicas(shards) + ")");
        }
        for (Shard shard : shards) {
            if (shard.primary() != null && shard.primary().address().equals(requestedTarget)) {
                throw SwitchoverErrors.refused(requestedTarget + " is already the primary of its shard");
            }
            if (shard.replicas().stream().anyMatch(replica -> replica.address().equals(requestedTarget))) {
                return shard;
            }
        }
        throw SwitchoverErrors.refused(
                requestedTarget + " is not a replica of the cluster (" + describeReplicas(shards) + ")");
    }

    private static String describeReplicas(List<Shard> shards) {
        String replicas = shards.stream()
                .flatMap(shard -> shard.replicas().stream())
                .map(replica -> replica.address().toString())
                .collect(Collectors.joining(", "));
        return replicas.isEmpty() ? "there are no replicas; add one first" : "choose from " + replicas;
    }

    /** The answering replica with the highest offset. */
    private NodeAddress mostUpToDateReplica(Shard shard) {
        Map<NodeAddress, Long> offsets = new HashMap<>();
        for (Node replica : shard.replicas()) {
            try {
                offsets.put(
                        replica.address(),
                        context.fetchReplicationInfo(replica.address())
                                .position()
                                .offset());
            } catch (RedisException e) {
                LOG.info("{}", e.getMessage());
            }
        }
        return offsets.entrySet().stream()
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .orElseThrow(() -> SwitchoverErrors.refused(
                        "shard " + shard.name() + " has no reachable replica; add or restart a replica"));
    }

    /**
     * Checks the preconditions, sends {@code CLUSTER FAILOVER}, and waits until the other nodes follow the target. If some cannot, tries to
     * switch back.
     *
     * @param members the old primary and its connected replicas
     * @param isReversal whether this switchover undoes another one
     */
    private Switchover handOver(
            String shard, NodeAddress oldPrimary, NodeAddress target, Set<NodeAddress> members, boolean isReversal) {
        ReplicationInfo primaryInfo = context.fetchReplicationInfo(oldPrimary);
        ReplicationInfo targetInfo = context.fetchReplicationInfo(target);
        String objection = ReplicaCheck.objection(oldPrimary, primaryInfo, target, targetInfo);
        if (primaryInfo.role() != Role.PRIMARY || objection != null) {
            throw SwitchoverErrors.refused(
                    objection != null
                            ? "replica " + target + " " + objection
                            : "the expected primary " + oldPrimary
                                    + " reports that it is a replica; a failover may have just occurred");
        }
        // Throws if a node's masteruser and masterauth would be rejected by the target.
        String uncheckedReason =
                new ReplicationLoginCheck(context.connections()).check(oldPrimary, List.of(target), members);
        if (uncheckedReason != null) {
            context.reportProgress("Cannot check in advance that all nodes can authenticate to " + target + ": "
                    + uncheckedReason + ". Continuing without this check");
        }
        if (!isReversal) {
            // Checks that the target's users and settings would let applications log in and write.
            new SuccessorCheck(context).check(oldPrimary, List.of(target), members.size() - 1);
            checkAtomicMigrations(oldPrimary); // first, so that checkSlots sees the result of one that has just ended
        }
        checkSlots(oldPrimary, target);
        context.checkNotCancelled();
        long requestedAtNanos = context.nowNanos();
        sendFailover(oldPrimary, target);
        context.reportProgress("Sent CLUSTER FAILOVER to replica " + target + " to replace " + oldPrimary + " ...");
        ReplicationInfoPoller poll = new ReplicationInfoPoller(context, List.of(target, oldPrimary));
        boolean rolesSwapped = poll.await(
                PROMOTION_TIMEOUT,
                infoByNode -> hasRole(Role.PRIMARY, infoByNode.get(target))
                        && hasRole(Role.REPLICA, infoByNode.get(oldPrimary)));
        Duration writeGap = Duration.ofNanos(context.nowNanos() - requestedAtNanos);
        ReplicationInfo promoted = poll.infoByNode().get(target);
        if (!hasRole(Role.PRIMARY, promoted) || promoted == null) {
            throw promotionFailure(oldPrimary, target, poll.infoByNode());
        }
        List<String> remarks = new ArrayList<>();
        if (!rolesSwapped) {
            remarks.add("The old primary " + oldPrimary + " does not report the replica role yet");
        }
        context.reportProgress(
                target + " is the primary; writes were paused for " + writeGap.toMillis() + " ms at most");
        Set<NodeAddress> expectedReplicas = new TreeSet<>(members);
        expectedReplicas.remove(target);
        FollowerCheck followers = new FollowerCheck(context, target, expectedReplicas);
        List<String> pending = new ArrayList<>();
        boolean converged = context.await(CONVERGENCE_TIMEOUT, () -> {
            pending.clear();
            pending.addAll(followers.describePending());
            if (!context.isPrimaryInTopology(target)) {
                pending.add("the cluster nodes do not agree yet that " + target + " is the primary");
            }
            return pending.isEmpty();
        });
        if (!converged) {
            Set<NodeAddress> unableToFollow = followers.awaitNodesUnableToFollow();
            if (!isReversal && !unableToFollow.isEmpty()) {
                // Switches back if that loses no writes. Either way, the returned exception reports the outcome.
                throw new SwitchoverReversal(context, oldPrimary, target, unableToFollow)
                        .tryReverse(() -> handOver(shard, target, oldPrimary, members, true));
            }
            remarks.add("Some servers have not picked up the new primary after " + CONVERGENCE_TIMEOUT.toSeconds()
                    + " s: " + String.join("; ", pending));
        }
        Position forkPosition = new Position(primaryInfo.position().replicationId(), promoted.forkOffset());
        return new Switchover(
                shard,
                oldPrimary,
                target,
                writeGap,
                forkPosition,
                promoted.position().replicationId(),
                remarks);
    }

    /** The old primary, and the replicas that have a link to it. */
    private static Set<NodeAddress> connectedMembers(Shard shard, NodeAddress oldPrimary) {
        Set<NodeAddress> members = new TreeSet<>(Set.of(oldPrimary));
        for (Node replica : shard.replicas()) {
            if (replica.reachable() && replica.info() != null && replica.info().linkUp()) {
                members.add(replica.address());
            }
        }
        return members;
    }

    /** A failover of its source or its target aborts an atomic slot migration. */
    private void checkAtomicMigrations(NodeAddress primary) {
        for (SlotMigration migration : fetchMigrations(primary)) {
            String objection = "slots " + SlotRange.abbreviate(SlotRange.of(migration.slots())) + " are being moved "
                    + (migration.isImport() ? "to " : "from ") + primary + ", and a switchover aborts that migration";
            if (!context.acceptsDifferences()) {
                throw SwitchoverErrors.refused(
                        objection
                                + ". Wait for the migration to finish, or add --accept-differences (in Java: acceptDifferences)");
            }
            context.warn(objection);
        }
    }

    private List<SlotMigration> fetchMigrations(NodeAddress primary) {
        AdminConnection connection = context.dataNode(primary);
        try {
            List<String> command =
                    SlotMigration.statusCommand(ServerVersion.of(new InfoText(connection.execute("INFO", "server"))));
            return command.isEmpty()
                    ? List.of()
                    : SlotMigration.parseRunning(connection.executeForNested(command.toArray(String[]::new)));
        } catch (RedisCommandExecutionException | IllegalArgumentException e) {
            context.warn("Cannot check for atomic slot migrations on " + primary + ": " + e.getMessage()
                    + ". If one is in progress, the switchover will abort it");
            return List.of();
        }
    }

    /** Waits until the replica knows which slots it is to take over. */
    private void checkSlots(NodeAddress oldPrimary, NodeAddress target) {
        String[] objection = {null};
        boolean agree = context.await(SLOT_AGREEMENT_TIMEOUT, () -> {
            String primary = context.dataNode(oldPrimary).execute("CLUSTER", "NODES");
            if (!NodeLine.movingSlots(primary).isEmpty()) {
                throw SwitchoverErrors.refused("slots are being moved to or from " + oldPrimary
                        + "; finish the migration first (run redis-cli --cluster fix if it was interrupted)");
            }
            String replica = context.dataNode(target).execute("CLUSTER", "NODES");
            objection[0] = SlotCheck.objection(ClusterNodes.parse(primary), ClusterNodes.parse(replica));
            return objection[0] == null;
        });
        if (!agree) {
            throw SwitchoverErrors.refused("after " + SLOT_AGREEMENT_TIMEOUT.toSeconds() + " s, replica " + target + " "
                    + objection[0] + "; check its connectivity to the other nodes");
        }
    }

    private void sendFailover(NodeAddress oldPrimary, NodeAddress target) {
        try {
            context.dataNode(target).execute("CLUSTER", "FAILOVER");
        } catch (RedisCommandExecutionException e) {
            throw e;
        } catch (RedisException e) {
            throw SwitchoverErrors.leftUnchanged("The switchover failed: " + e.getMessage() + ". " + oldPrimary
                    + " remains the primary. " + LATE_TAKEOVER_HINT);
        }
    }

    private static boolean hasRole(Role role, @Nullable ReplicationInfo info) {
        return info != null && info.role() == role;
    }

    private static SwitchoverException promotionFailure(
            NodeAddress oldPrimary, NodeAddress target, Map<NodeAddress, ReplicationInfo> infoByNode) {
        boolean stillPrimary = hasRole(Role.PRIMARY, infoByNode.get(oldPrimary));
        String message = "The switchover failed: " + target + " accepted CLUSTER FAILOVER but was not promoted within "
                + PROMOTION_TIMEOUT.toSeconds() + " s; ";
        return stillPrimary
                ? SwitchoverErrors.leftUnchanged(message + oldPrimary + " remains the primary, and no data was lost. "
                        + LATE_TAKEOVER_HINT + ". " + VOTE_INTERVAL_HINT)
                : SwitchoverErrors.leftChanged(message + "the old primary " + oldPrimary
                        + " does not report the primary role either, so the shard may have no primary."
                        + " Check the logs of both servers");
    }
}
