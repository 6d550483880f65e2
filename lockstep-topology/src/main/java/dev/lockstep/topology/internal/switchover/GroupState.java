package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Electorate;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.ShellText;
import dev.lockstep.topology.internal.decide.AnnouncedAddress;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A Sentinel group as it was seen before a switchover. Immutable.
 *
 * @param name under which the sentinels know the primary
 * @param primary the verified primary
 * @param answers the INFO of each data node that answered, the primary included
 * @param silent why other data nodes and sentinels did not answer, by their addresses
 * @param unreached the silent data nodes that did not even send an error reply
 * @param sentinels the sentinels that answered
 * @param cli for lines that people type
 */
record GroupState(
        String name,
        NodeAddress primary,
        Map<NodeAddress, ReplicationInfo> answers,
        Map<NodeAddress, String> silent,
        Set<NodeAddress> unreached,
        List<SentinelState> sentinels,
        RedisCli cli) {

    GroupState {
        answers = Map.copyOf(answers);
        silent = Map.copyOf(silent);
        unreached = Set.copyOf(unreached);
        sentinels = List.copyOf(sentinels);
    }

    /** Every replica that some sentinel lists, in its order. */
    Set<NodeAddress> replicas() {
        Set<NodeAddress> all = new LinkedHashSet<>();
        for (SentinelState sentinel : sentinels) {
            sentinel.replicas().forEach(replica -> all.add(replica.address()));
        }
        all.remove(primary);
        return all;
    }

    Electorate electorate() {
        Set<String> ids = new HashSet<>();
        int others = 0;
        for (SentinelState sentinel : sentinels) {
            ids.add(sentinel.id());
            others = Math.max(others, sentinel.others());
        }
        Set<NodeAddress> away = new HashSet<>(silent.keySet());
        away.removeAll(replicas());
        away.remove(primary);
        return new Electorate(ids.size(), away.size(), 1 + others);
    }

    /** The lines that have all sentinels forget the servers that do not answer. Only a person knows whether they are gone for good. */
    List<String> forgetting() {
        return cli.forget(name, sentinels.stream().map(SentinelState::address).toList(), primary).stream()
                .map(ShellText::decision)
                .toList();
    }

    /** The primary and the replicas that have a link to theirs. */
    Set<NodeAddress> connected() {
        Set<NodeAddress> nodes = new TreeSet<>();
        answers.forEach((node, info) -> {
            if (info.linkUp()) {
                nodes.add(node);
            }
        });
        return nodes;
    }

    /** What a replica says of its own priority; null if it does not answer. */
    @Nullable
    Integer priority(NodeAddress replica) {
        ReplicationInfo info = answers.get(replica);
        return info == null ? null : info.priority();
    }

    /** Whether a sentinel might promote the replica. */
    boolean isPromotable(NodeAddress replica) {
        Integer own = priority(replica);
        return (own != null && own > 0)
                || sentinels.stream()
                        .flatMap(sentinel -> sentinel.replicas().stream())
                        .anyMatch(seen -> seen.address().equals(replica) && seen.priority() > 0);
    }

    /** A sentinel that marks the replica as down although it answers this process; null if there is none. */
    @Nullable
    SentinelState blindTo(NodeAddress replica) {
        for (SentinelState sentinel : sentinels) {
            List<SentinelState.Replica> seen = sentinel.replicas().stream()
                    .filter(each -> each.address().equals(replica))
                    .toList();
            boolean dead = !seen.isEmpty()
                    && seen.stream().allMatch(each -> each.flags().contains("s_down"));
            if (dead && !sentinel.tilt() && answers.containsKey(replica)) {
                return sentinel;
            }
        }
        return null;
    }

    boolean isMisjudged(NodeAddress replica) {
        return blindTo(replica) != null;
    }

    /** Whether the replica was not reached although its primary hears from it. It may only have been busy. */
    boolean isBusy(NodeAddress replica) {
        ReplicationInfo leads = answers.get(primary);
        return leads != null && unreached.contains(replica) && AnnouncedAddress.isInStep(leads, replica);
    }

    /** Whether a second look may find the group in a better state. */
    boolean isUnsettled() {
        return replicas().stream().anyMatch(replica -> isMisjudged(replica) || isBusy(replica));
    }

    /** Where servers reach a node. */
    NodeAddress announced(NodeAddress node) {
        for (SentinelState sentinel : sentinels) {
            if (sentinel.primary().equals(node)) {
                return sentinel.announced();
            }
            for (SentinelState.Replica replica : sentinel.replicas()) {
                if (replica.address().equals(node)) {
                    return replica.announced();
                }
            }
        }
        return node;
    }
}
