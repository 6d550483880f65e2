package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Electorate;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.SwitchoverException;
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
 * The decision whether a Sentinel group may be switched over now, and how: a pure function of what was seen of it.
 *
 * @param sentinel the sentinel that gets SENTINEL FAILOVER
 * @param candidates the replicas that a sentinel might choose; each must have everything before one is chosen
 * @param target the one that it shall choose; null if any of them
 * @param priorities the replica-priorities of the candidates; empty without a target
 * @param changes which of them have to be set for the sentinels to choose the target
 */
record SwitchoverDecision(
        NodeAddress sentinel,
        List<NodeAddress> candidates,
        @Nullable NodeAddress target,
        Map<NodeAddress, Integer> priorities,
        Map<NodeAddress, Integer> changes) {
    /* A sentinel chooses by what it knows, which may be ten seconds old. So it is not enough that the wanted replica is in
     * step: whatever a sentinel might choose has to be. A replica that is away might come back, with what it had when it
     * went, between the last look and the choice. */

    /** The possible next primaries: the target, or else all candidates. */
    List<NodeAddress> successors() {
        return successors(target, candidates);
    }

    private static List<NodeAddress> successors(@Nullable NodeAddress target, List<NodeAddress> candidates) {
        return target == null ? candidates : List.of(target);
    }

    /** @throws SwitchoverException if it would not be safe, or cannot be done, with the reason */
    static SwitchoverDecision of(GroupState group, @Nullable NodeAddress wanted) {
        checkSentinels(group);
        checkPrimary(group);
        NodeAddress target = wanted == null ? null : target(group, wanted);
        List<NodeAddress> candidates = candidates(group);
        NodeAddress sentinel = chooser(group, target, candidates);
        checkSight(group, successors(target, candidates), "");
        Map<NodeAddress, Integer> priorities = new TreeMap<>();
        Map<NodeAddress, Integer> changes = Map.of();
        if (target != null) {
            for (NodeAddress candidate : candidates) {
                Integer own = group.priority(candidate);
                if (own != null) {
                    priorities.put(candidate, own);
                }
            }
            changes = PriorityPlan.changes(priorities, target);
        }
        return new SwitchoverDecision(sentinel, candidates, target, priorities, changes);
    }

    private static void checkSentinels(GroupState group) {
        Electorate electorate = group.electorate();
        if (!electorate.hasMajority()) {
            throw SwitchoverErrors.refused(
                    electorate.count() + ", and a majority must; " + silent(group) + electorate.cure(),
                    group.forgetting());
        }
        for (SentinelState sentinel : group.sentinels()) {
            if (!sentinel.primary().equals(group.primary())) {
                throw SwitchoverErrors.refused("sentinel " + sentinel.address() + " names " + sentinel.primary()
                        + " as the primary, but " + group.primary()
                        + " is; if a failover is under way, try again in some seconds");
            }
            if (!sentinel.flags().equals(Set.of("master"))) {
                throw SwitchoverErrors.refused("sentinel " + sentinel.address() + " says of the primary: "
                        + String.join(", ", new TreeSet<>(sentinel.flags()))
                        + "; expected no more than: master. Try again when it does");
            }
        }
    }

    private static String silent(GroupState group) {
        return group.silent().isEmpty()
                ? ""
                : group.silent().values().stream().sorted().collect(Collectors.joining("; ")) + "; ";
    }

    private static void checkPrimary(GroupState group) {
        ReplicationInfo info = group.answers().get(group.primary());
        if (info == null || info.role() != Role.PRIMARY) {
            throw SwitchoverErrors.refused("the primary " + group.primary() + " "
                    + (info == null ? "does not answer" : "says that it is a replica")
                    + "; that needs a failover, not a switchover");
        }
    }

    private static NodeAddress target(GroupState group, NodeAddress wanted) {
        if (wanted.equals(group.primary())) {
            throw SwitchoverErrors.refused(wanted + " is the primary of " + group.name() + " already");
        }
        NodeAddress target = group.replicas().stream()
                .filter(replica ->
                        replica.equals(wanted) || group.announced(replica).equals(wanted))
                .findFirst()
                .orElseThrow(() -> SwitchoverErrors.refused(wanted + " is not a replica of " + group.name()
                        + " that its sentinels know; they know " + group.replicas()));
        if (Integer.valueOf(0).equals(group.priority(target))) {
            throw SwitchoverErrors.refused(target + " has replica-priority 0, which says that it must never be"
                    + " primary; to allow it, set another one (CONFIG SET replica-priority 100)");
        }
        return target;
    }

    private static List<NodeAddress> candidates(GroupState group) {
        if (group.replicas().isEmpty()) {
            throw SwitchoverErrors.refused(
                    group.name() + " has no replica that its sentinels know; add one, and wait until it is in sync");
        }
        ReplicationInfo leads = group.answers().get(group.primary());
        List<NodeAddress> candidates = new ArrayList<>();
        for (NodeAddress replica : group.replicas()) {
            if (!group.isPromotable(replica)) {
                continue;
            }
            ReplicationInfo copy = group.answers().get(replica);
            if (copy == null || leads == null) {
                throw missing(group, replica);
            }
            String objection = ReplicaCheck.objection(group.primary(), leads, replica, copy);
            if (objection != null) {
                throw SwitchoverErrors.refused("replica " + replica + " " + objection);
            }
            candidates.add(replica);
        }
        if (candidates.isEmpty()) {
            throw SwitchoverErrors.refused("all replicas of " + group.name() + " (" + group.replicas()
                    + ") have replica-priority 0, which says that they must never be primary");
        }
        return candidates;
    }

    private static SwitchoverException missing(GroupState group, NodeAddress replica) {
        String why = group.silent().getOrDefault(replica, "nothing was heard of it");
        if (group.isBusy(replica)) { // for too long to be merely busy
            return SwitchoverErrors.refused(
                    "replica " + replica + " " + AnnouncedAddress.problem(group.announced(replica), why, false));
        }
        return SwitchoverErrors.refused(
                "replica " + replica + " does not answer, and a sentinel might choose it when it comes back: " + why
                        + ". Bring it back, or, if it is gone for good, have every sentinel forget it",
                group.forgetting());
    }

    /**
     * A sentinel that cannot reach the new primary, or cannot log in there, would take it for dead.
     *
     * @param before what else speaks against it, as the beginning of a sentence
     */
    private static void checkSight(GroupState group, List<NodeAddress> successors, String before) {
        for (NodeAddress successor : successors) {
            SentinelState blind = group.blindTo(successor);
            if (blind != null) {
                throw SwitchoverErrors.refused(
                        before + "sentinel " + blind.address() + " takes replica " + successor
                                + " for dead, though it answers here, and would still do so after a switchover. If"
                                + " the two reach each other, the sentinel's login (auth-user, auth-pass) works at"
                                + " the primary but not at the replica. This gives the replica the users of the"
                                + " primary",
                        List.of(AclCommands.copyUsers(group.cli(), group.primary(), successor)));
            }
        }
    }

    private static NodeAddress chooser(GroupState group, @Nullable NodeAddress target, List<NodeAddress> candidates) {
        List<String> why = new ArrayList<>();
        for (SentinelState sentinel : group.sentinels()) {
            boolean seesOne = sentinel.replicas().stream()
                    .anyMatch(replica -> replica.isWell()
                            && (target == null
                                    ? candidates.contains(replica.address())
                                    : target.equals(replica.address())));
            if (sentinel.tilt()) {
                why.add(sentinel.address() + " is in TILT mode and acts on nothing for 30 s");
            } else if (sentinel.noQuorum() != null) {
                why.add(sentinel.noQuorum());
            } else if (!seesOne) {
                why.add(sentinel.address() + " does not see "
                        + (target == null ? "any replica that may be promoted" : target) + " well");
            } else {
                return sentinel.address();
            }
        }
        String nobody = "no sentinel can do it now: " + String.join("; ", why);
        checkSight(group, successors(target, candidates), nobody + "; ");
        throw SwitchoverErrors.refused(nobody);
    }
}
