package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.internal.Electorate;
import dev.lockstep.topology.internal.decide.AnnouncedAddress;
import dev.lockstep.topology.internal.decide.ReplicaCheck;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Decides from a snapshot of a Sentinel group whether a switchover is safe now, and plans it. Does no I/O.
 *
 * @param sentinel the sentinel that gets SENTINEL FAILOVER
 * @param candidates the replicas that a sentinel might promote; all must have caught up before the failover
 * @param target the replica to promote; null for any candidate
 * @param priorities the candidates' current {@code replica-priority}; empty without a target
 * @param priorityChanges the priorities to set so that the sentinels choose the target
 */
record SwitchoverDecision(
        NodeAddress sentinel,
        List<NodeAddress> candidates,
        @Nullable NodeAddress target,
        Map<NodeAddress, Integer> priorities,
        Map<NodeAddress, Integer> priorityChanges) {
    /* A sentinel chooses from data that may be ten seconds old. So every replica that it might choose must be in sync, not just the target.
     * An unreachable replica might return with stale data between the last check and the choice. */

    /** The possible next primaries: the target, or else all candidates. */
    List<NodeAddress> successors() {
        return successors(target, candidates);
    }

    private static List<NodeAddress> successors(@Nullable NodeAddress target, List<NodeAddress> candidates) {
        return target == null ? candidates : List.of(target);
    }

    /** @throws SwitchoverException if it would not be safe, or cannot be done, with the reason */
    static SwitchoverDecision of(SentinelGroupSnapshot group, @Nullable NodeAddress requestedTarget) {
        checkSentinels(group);
        checkPrimary(group);
        NodeAddress target = requestedTarget == null ? null : resolveTarget(group, requestedTarget);
        List<NodeAddress> candidates = checkedCandidates(group);
        NodeAddress sentinel = chooseSentinel(group, target, candidates);
        checkSentinelsReach(group, successors(target, candidates), "");
        Map<NodeAddress, Integer> priorities = new TreeMap<>();
        Map<NodeAddress, Integer> priorityChanges = Map.of();
        if (target != null) {
            for (NodeAddress candidate : candidates) {
                Integer priority = group.priority(candidate);
                if (priority != null) {
                    priorities.put(candidate, priority);
                }
            }
            priorityChanges = PriorityPlan.changes(priorities, target);
        }
        return new SwitchoverDecision(sentinel, candidates, target, priorities, priorityChanges);
    }

    private static void checkSentinels(SentinelGroupSnapshot group) {
        Electorate electorate = group.electorate();
        if (!electorate.hasMajority()) {
            // count() and cure() are phrases: how many sentinels reply, and what to do about the others.
            String reason = electorate.count() + ", but a majority is required" + describeErrors(group) + ". "
                    + electorate.cure();
            List<String> resetCommands = group.sentinelResetCommands();
            throw resetCommands.isEmpty()
                    ? SwitchoverErrors.refused(reason)
                    : SwitchoverErrors.refused(reason + ". To reset the sentinels, run", resetCommands);
        }
        for (SentinelState sentinel : group.sentinels()) {
            if (!sentinel.primary().equals(group.primary())) {
                throw SwitchoverErrors.refused("sentinel " + sentinel.address() + " reports " + sentinel.primary()
                        + " as the primary instead of " + group.primary()
                        + "; if a failover is in progress, retry in a few seconds");
            }
            if (!sentinel.flags().equals(Set.of("master"))) {
                throw SwitchoverErrors.refused(
                        "sentinel " + sentinel.address() + " reports these flags for the primary: "
                                + String.join(", ", new TreeSet<>(sentinel.flags()))
                                + ". A healthy primary has only the flag 'master'. Retry when the other flags"
                                + " have cleared");
            }
        }
    }

    private static String describeErrors(SentinelGroupSnapshot group) {
        return group.errorByServer().isEmpty()
                ? ""
                : group.errorByServer().values().stream().sorted().collect(Collectors.joining("; ", " (", ")"));
    }

    private static void checkPrimary(SentinelGroupSnapshot group) {
        ReplicationInfo info = group.infoByNode().get(group.primary());
        if (info == null || info.role() != Role.PRIMARY) {
            throw SwitchoverErrors.refused("the primary " + group.primary() + " "
                    + (info == null ? "is unreachable" : "reports that it is a replica")
                    + ". A switchover requires a working primary; wait for the sentinels to fail over, then retry");
        }
    }

    private static NodeAddress resolveTarget(SentinelGroupSnapshot group, NodeAddress requestedTarget) {
        if (requestedTarget.equals(group.primary())) {
            throw SwitchoverErrors.refused(requestedTarget + " is already the primary of " + group.name());
        }
        NodeAddress target = group.replicas().stream()
                .filter(replica -> replica.equals(requestedTarget)
                        || group.announcedAddress(replica).equals(requestedTarget))
                .findFirst()
                .orElseThrow(() -> SwitchoverErrors.refused(requestedTarget + " is not a known replica of "
                        + group.name() + "; the sentinels list " + describeReplicas(group)));
        if (Integer.valueOf(0).equals(group.priority(target))) {
            throw SwitchoverErrors.refused(target + " has replica-priority 0, so it must never be promoted; to allow"
                    + " promotion, change the priority (CONFIG SET replica-priority 100)");
        }
        return target;
    }

    private static String describeReplicas(SentinelGroupSnapshot group) {
        return group.replicas().isEmpty()
                ? "no replicas"
                : group.replicas().stream().map(NodeAddress::toString).collect(Collectors.joining(", "));
    }

    private static List<NodeAddress> checkedCandidates(SentinelGroupSnapshot group) {
        if (group.replicas().isEmpty()) {
            throw SwitchoverErrors.refused(
                    group.name() + " has no replica known to its sentinels; add one, and wait until it is in sync");
        }
        ReplicationInfo primaryInfo = group.infoByNode().get(group.primary());
        List<NodeAddress> candidates = new ArrayList<>();
        for (NodeAddress replica : group.replicas()) {
            if (!group.isPromotable(replica)) {
                continue;
            }
            ReplicationInfo replicaInfo = group.infoByNode().get(replica);
            if (replicaInfo == null || primaryInfo == null) {
                throw unreachableReplicaError(group, replica);
            }
            String objection = ReplicaCheck.objection(group.primary(), primaryInfo, replica, replicaInfo);
            if (objection != null) {
                throw SwitchoverErrors.refused("replica " + replica + " " + objection);
            }
            candidates.add(replica);
        }
        if (candidates.isEmpty()) {
            throw SwitchoverErrors.refused("all replicas of " + group.name() + " have replica-priority 0, so none can"
                    + " be promoted; set a nonzero priority on at least one replica: " + describeReplicas(group));
        }
        return candidates;
    }

    private static SwitchoverException unreachableReplicaError(SentinelGroupSnapshot group, NodeAddress replica) {
        String reason = group.errorByServer().getOrDefault(replica, "no response");
        if (group.isUnreachableButInSync(replica)) { // despite retries, so its address is the likely cause
            return SwitchoverErrors.refused("replica " + replica + " is "
                    + AnnouncedAddress.describeProblem(
                            group.announcedAddress(replica), Message.verbatim(reason), false));
        }
        return SwitchoverErrors.refused(
                "replica " + replica + " is unreachable (" + reason
                        + "), and a sentinel might promote it with stale data if it recovers. Restart the replica or,"
                        + " if it was removed permanently, reset every sentinel",
                group.sentinelResetCommands());
    }

    /**
     * Refuses the switchover if a sentinel flags a reachable successor as down: it would consider the new primary dead.
     *
     * @param messagePrefix other reasons for refusing, with which the message starts; may be empty
     */
    private static void checkSentinelsReach(
            SentinelGroupSnapshot group, List<NodeAddress> successors, String messagePrefix) {
        for (NodeAddress successor : successors) {
            SentinelState flagging = group.sentinelWronglyFlaggingDown(successor);
            if (flagging != null) {
                throw SwitchoverErrors.refused(
                        messagePrefix + "sentinel " + flagging.address() + " flags replica " + successor
                                + " as down, although this host can reach the replica. Check the sentinel's network path to the"
                                + " replica. If the replica rejects the sentinel's credentials (auth-user, auth-pass), copy the"
                                + " primary's ACL users to the replica",
                        List.of(AclCommands.copyUsers(group.cli(), group.primary(), successor)));
            }
        }
    }

    private static NodeAddress chooseSentinel(
            SentinelGroupSnapshot group, @Nullable NodeAddress target, List<NodeAddress> candidates) {
        List<String> reasons = new ArrayList<>();
        for (SentinelState sentinel : group.sentinels()) {
            boolean seesCandidate = sentinel.replicas().stream()
                    .anyMatch(replica -> replica.isHealthy()
                            && (target == null
                                    ? candidates.contains(replica.address())
                                    : target.equals(replica.address())));
            if (sentinel.tilt()) {
                reasons.add(sentinel.address() + " is in TILT mode and takes no action for 30 s");
            } else if (sentinel.quorumError() != null) {
                reasons.add(sentinel.quorumError());
            } else if (!seesCandidate) {
                reasons.add(sentinel.address() + " does not report "
                        + (target == null ? "any promotable replica" : target) + " as healthy");
            } else {
                return sentinel.address();
            }
        }
        String message = "no sentinel can currently perform the failover: " + String.join("; ", reasons);
        checkSentinelsReach(group, successors(target, candidates), message + "; ");
        throw SwitchoverErrors.refused(message);
    }
}
