package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.Electorate;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.ShellText;
import dev.lockstep.topology.internal.decide.AnnouncedAddress;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The state of a Sentinel group, read just before a switchover. Immutable.
 *
 * @param name the Sentinel master name
 * @param primary the verified primary
 * @param infoByNode the INFO replication of each data node that replied, the primary included
 * @param errorByServer the error of each data node or sentinel that could not be read
 * @param unreachableNodes those of them that did not even send an error reply
 * @param sentinels the sentinels that replied
 * @param cli builds the redis-cli commands that error messages suggest
 */
record SentinelGroupSnapshot(
        String name,
        NodeAddress primary,
        Map<NodeAddress, ReplicationInfo> infoByNode,
        Map<NodeAddress, String> errorByServer,
        Set<NodeAddress> unreachableNodes,
        List<SentinelState> sentinels,
        RedisCli cli) {

    SentinelGroupSnapshot {
        infoByNode = Map.copyOf(infoByNode);
        errorByServer = Map.copyOf(errorByServer);
        unreachableNodes = Set.copyOf(unreachableNodes);
        sentinels = List.copyOf(sentinels);
    }

    /** Every replica that any sentinel lists, in the order listed. */
    Set<NodeAddress> replicas() {
        Set<NodeAddress> all = new LinkedHashSet<>();
        for (SentinelState sentinel : sentinels) {
            sentinel.replicas().forEach(replica -> all.add(replica.address()));
        }
        all.remove(primary);
        return all;
    }

    /** Counts the reachable, failed and known sentinels, which shows whether they have a majority for a failover. */
    Electorate electorate() {
        Set<String> ids = new HashSet<>();
        int maxOtherSentinels = 0;
        for (SentinelState sentinel : sentinels) {
            ids.add(sentinel.id());
            maxOtherSentinels = Math.max(maxOtherSentinels, sentinel.otherSentinelCount());
        }
        Set<NodeAddress> failedSentinels = new HashSet<>(errorByServer.keySet());
        failedSentinels.removeAll(replicas());
        failedSentinels.remove(primary);
        return new Electorate(ids.size(), failedSentinels.size(), 1 + maxOtherSentinels);
    }

    /**
     * The {@code SENTINEL RESET} command lines that make all sentinels forget unreachable servers. {@code ShellText.decision} comments them
     * out, since only the operator knows whether those servers are gone permanently.
     */
    List<String> sentinelResetCommands() {
        return cli.forget(name, sentinels.stream().map(SentinelState::address).toList(), primary).stream()
                .map(ShellText::decision)
                .toList();
    }

    /** The primary, and the replicas whose replication link is up. */
    Set<NodeAddress> connectedNodes() {
        Set<NodeAddress> nodes = new TreeSet<>();
        infoByNode.forEach((node, info) -> {
            if (info.linkUp()) {
                nodes.add(node);
            }
        });
        return nodes;
    }

    /** What a replica says of its own priority; null if it does not answer. */
    @Nullable
    Integer priority(NodeAddress replica) {
        ReplicationInfo info = infoByNode.get(replica);
        return info == null ? null : info.priority();
    }

    /** Whether a sentinel might promote the replica. */
    boolean isPromotable(NodeAddress replica) {
        Integer reportedPriority = priority(replica);
        return (reportedPriority != null && reportedPriority > 0)
                || sentinels.stream()
                        .flatMap(sentinel -> sentinel.replicas().stream())
                        .anyMatch(entry -> entry.address().equals(replica) && entry.priority() > 0);
    }

    /** A sentinel that marks the replica as down although it answers this process; null if there is none. */
    @Nullable
    SentinelState sentinelWronglyFlaggingDown(NodeAddress replica) {
        for (SentinelState sentinel : sentinels) {
            List<SentinelState.Replica> entries = sentinel.replicas().stream()
                    .filter(each -> each.address().equals(replica))
                    .toList();
            boolean flaggedDown = !entries.isEmpty()
                    && entries.stream().allMatch(each -> each.flags().contains("s_down"));
            if (flaggedDown && !sentinel.tilt() && infoByNode.containsKey(replica)) {
                return sentinel;
            }
        }
        return null;
    }

    boolean isWronglyFlaggedDown(NodeAddress replica) {
        return sentinelWronglyFlaggingDown(replica) != null;
    }

    /** Whether the replica was unreachable although it acknowledges to its primary. It may only have been busy. */
    boolean isUnreachableButInSync(NodeAddress replica) {
        ReplicationInfo primaryInfo = infoByNode.get(primary);
        return primaryInfo != null
                && unreachableNodes.contains(replica)
                && AnnouncedAddress.isInSync(primaryInfo, replica);
    }

    /** Whether a replica's state is contradictory, so that a later snapshot may be better. */
    boolean mayImproveOnRetry() {
        return replicas().stream()
                .anyMatch(replica -> isWronglyFlaggedDown(replica) || isUnreachableButInSync(replica));
    }

    /** The address under which other servers know the node, before address translation. */
    NodeAddress announcedAddress(NodeAddress node) {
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
