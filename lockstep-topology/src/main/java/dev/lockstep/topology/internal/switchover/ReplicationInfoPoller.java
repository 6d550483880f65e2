package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls {@code INFO replication} of several nodes during a switchover. Each is polled again as soon as it has replied, so a frozen node
 * delays no other.
 */
final class ReplicationInfoPoller {

    private static final Logger LOG = LoggerFactory.getLogger(ReplicationInfoPoller.class);

    private final SwitchoverContext context;
    private final Collection<NodeAddress> nodes;
    private final Map<NodeAddress, CompletableFuture<String>> pendingReplies = new HashMap<>();
    private final Map<NodeAddress, ReplicationInfo> infoByNode = new HashMap<>();

    ReplicationInfoPoller(SwitchoverContext context, Collection<NodeAddress> nodes) {
        this.context = context;
        this.nodes = nodes;
    }

    /** Polls until the latest replies meet the condition; false on timeout. */
    boolean await(Duration timeout, Predicate<Map<NodeAddress, ReplicationInfo>> condition) {
        return context.await(timeout, () -> {
            nodes.forEach(this::pollNode);
            return condition.test(infoByNode);
        });
    }

    private void pollNode(NodeAddress node) {
        CompletableFuture<String> reply = pendingReplies.get(node);
        if (reply != null && !reply.isDone()) {
            return;
        }
        if (reply != null && !reply.isCompletedExceptionally()) {
            try {
                infoByNode.put(node, context.parseReplicationInfo(reply.join()));
            } catch (IllegalArgumentException e) {
                LOG.debug("Cannot parse the INFO reply of {}", node, e); // it is asked again
            }
        }
        pendingReplies.put(node, context.dataNode(node).send("INFO", "replication"));
    }

    /** The latest answer of each node that has answered. */
    Map<NodeAddress, ReplicationInfo> infoByNode() {
        return infoByNode;
    }
}
