package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.decide.ReplicaCheck;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Checks after a planned change of primary whether the other nodes of the shard follow (replicate from) the new primary.
 *
 * @param nodes the nodes that were connected in the shard before, without the new primary
 */
record FollowerCheck(SwitchoverContext context, NodeAddress primary, Collection<NodeAddress> nodes) {

    /** Longer than a replica takes from REPLICAOF until its link is up. */
    private static final long LINK_TIMEOUT_SECONDS = 5;

    /** One sentence for each node that does not follow the primary yet. */
    List<String> describePending() {
        ReplicationInfo primaryInfo = fetchInfoOrNull(primary);
        List<String> pending = new ArrayList<>();
        for (NodeAddress node : nodes) {
            ReplicationInfo replicaInfo = fetchInfoOrNull(node);
            boolean follows = primaryInfo != null
                    && replicaInfo != null
                    && replicaInfo.role() == Role.REPLICA
                    && replicaInfo.linkUp()
                    && ReplicaCheck.isReplicaOf(primary, primaryInfo, node, replicaInfo);
            if (!follows) {
                pending.add(node + " is not replicating from the new primary yet");
            }
        }
        return pending;
    }

    /**
     * The nodes that point at the primary but cannot establish the link; not those that are merely late or in a full sync. Call it after
     * they have had time to connect.
     */
    Set<NodeAddress> nodesUnableToFollow() {
        ReplicationInfo primaryInfo = fetchInfoOrNull(primary);
        Set<NodeAddress> unableToFollow = new TreeSet<>();
        for (NodeAddress node : nodes) {
            ReplicationInfo replicaInfo = fetchInfoOrNull(node);
            boolean linkKeepsFailing = replicaInfo != null
                    && replicaInfo.role() == Role.REPLICA
                    && !replicaInfo.linkUp()
                    && !replicaInfo.syncInProgress()
                    && (replicaInfo.linkDownSeconds() < 0 || replicaInfo.linkDownSeconds() >= LINK_TIMEOUT_SECONDS)
                    && primary.equals(replicaInfo.primary());
            boolean attached = primaryInfo == null
                    || primaryInfo.replicas().stream()
                            .anyMatch(each -> each.address().equals(node));
            if (linkKeepsFailing && !attached) {
                unableToFollow.add(node);
            }
        }
        return unableToFollow;
    }

    /** As {@link #nodesUnableToFollow}, but waits for a clear result: on a slow machine a node may only just have begun to try. */
    Set<NodeAddress> awaitNodesUnableToFollow() {
        Set<NodeAddress> unableToFollow = new TreeSet<>();
        context.await(Duration.ofSeconds(LINK_TIMEOUT_SECONDS + 1), () -> {
            unableToFollow.addAll(nodesUnableToFollow());
            return !unableToFollow.isEmpty() || describePending().isEmpty();
        });
        return unableToFollow;
    }

    private @Nullable ReplicationInfo fetchInfoOrNull(NodeAddress node) {
        try {
            return context.fetchReplicationInfo(node);
        } catch (RedisException _) {
            return null;
        }
    }
}
