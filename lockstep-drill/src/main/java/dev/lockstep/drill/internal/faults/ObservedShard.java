package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.NodeLane;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Records the states of one shard's Redis nodes over time, and the changes of primary. A drill uses this record to know what happened
 * without relying on the client under test.
 *
 * <p>{@code ServerPoller} passes in the result of each {@code INFO replication} poll; this class reads no clock. Thread-safe.
 */
final class ObservedShard {
    private static final class NodeStates {
        final List<NodeLane.Span> spans = new ArrayList<>();
        NodeLane.State state = NodeLane.State.DOWN;
        long sinceNanos;

        @Nullable
        ReplicationInfo info;

        /** The start of the last poll that found it a replica or the current primary. A later promotion happened after this time. */
        long lastPolledNanos;

        void transitionTo(NodeLane.State next, long atNanos) {
            if (next != state) {
                if (atNanos > sinceNanos) {
                    spans.add(new NodeLane.Span(state, sinceNanos, atNanos));
                }
                state = next;
                sinceNanos = Math.max(sinceNanos, atNanos);
            }
        }
    }

    private final int shard;
    private final Map<String, NodeStates> statesByNode = new TreeMap<>();
    private final List<PrimaryChange> changes = new ArrayList<>();

    @Nullable
    private String primary;

    private String replicationId = "";

    ObservedShard(int shard) {
        this.shard = shard;
    }

    private NodeStates statesOf(String node) {
        return statesByNode.computeIfAbsent(node, _ -> new NodeStates());
    }

    /** Records a node's reply, and detects a change of primary. */
    synchronized void onReply(String node, ReplicationInfo info, long polledNanos, long repliedNanos) {
        NodeStates states = statesOf(node);
        states.info = info;
        if (info.role() == Role.REPLICA) {
            boolean inSync = info.linkUp() && !info.syncInProgress();
            states.transitionTo(inSync ? NodeLane.State.REPLICA : NodeLane.State.CATCHING_UP, repliedNanos);
            states.lastPolledNanos = polledNanos;
            recordStepDown(node, repliedNanos);
            return;
        }
        // The node reports itself as primary. If the node or its replication ID is new, it has either taken over, or
        // is a former primary that has not stepped down (OUSTED).
        String nodeReplicationId = info.position().replicationId();
        if (!node.equals(primary) || !nodeReplicationId.equals(replicationId)) {
            if (!takesOver(info)) {
                states.transitionTo(NodeLane.State.OUSTED, repliedNanos);
                return;
            }
            if (primary != null) {
                // The promotion happened at some time between the node's earlier poll and this reply.
                changes.add(new PrimaryChange(shard, states.lastPolledNanos, repliedNanos, primary, node));
            }
            primary = node;
            replicationId = nodeReplicationId;
            recordStepDown(node, repliedNanos);
        }
        states.transitionTo(NodeLane.State.PRIMARY, repliedNanos);
        states.lastPolledNanos = polledNanos;
        // Any other node that still claims to be the primary has been replaced.
        statesByNode.forEach((name, other) -> {
            if (!name.equals(node) && other.state == NodeLane.State.PRIMARY) {
                other.transitionTo(NodeLane.State.OUSTED, repliedNanos);
            }
        });
    }

    /** Records, in the changes that replaced this node, that it no longer accepts writes under its old replication ID. */
    private void recordStepDown(String node, long atNanos) {
        changes.replaceAll(change -> change.oldPrimary().equals(node) ? change.withStepDownAt(atNanos) : change);
    }

    /** A node that claims to be primary is accepted if it was promoted from the current replication ID, or if no other primary is up. */
    private boolean takesOver(ReplicationInfo info) {
        return !isPrimaryUp() || replicationId.equals(info.parentReplicationId());
    }

    /** Records a failed poll; the state gives the reason. */
    synchronized void onNoReply(String node, NodeLane.State state, long atNanos) {
        statesOf(node).transitionTo(state, atNanos);
    }

    /** The present primary, or the last one while there is none; null before the first one was seen. */
    synchronized @Nullable String primary() {
        return primary;
    }

    synchronized boolean isPrimaryUp() {
        NodeStates states = primary == null ? null : statesByNode.get(primary);
        return states != null && states.state == NodeLane.State.PRIMARY;
    }

    /** The nodes that are in one state now. */
    synchronized List<String> nodes(NodeLane.State state) {
        return statesByNode.entrySet().stream()
                .filter(states -> states.getValue().state == state)
                .map(Map.Entry::getKey)
                .toList();
    }

    /** Whether the shard has one primary, and each other given node is a replica that follows its port and is in sync. */
    synchronized boolean isHealthy(Map<String, Integer> nodePorts) {
        Integer port = primary == null ? null : nodePorts.get(primary);
        if (port == null || !isPrimaryUp()) {
            return false;
        }
        for (String node : nodePorts.keySet()) {
            NodeStates states = statesByNode.get(node);
            if (states == null || states.info == null) {
                return false;
            }
            boolean follows = states.state == NodeLane.State.REPLICA && primaryPortOf(node) == port;
            if (!node.equals(primary) && !follows) {
                return false;
            }
        }
        return true;
    }

    /** The port of the primary that this node followed when it last answered; -1 if it was not a replica. */
    synchronized int primaryPortOf(String node) {
        NodeStates states = statesByNode.get(node);
        ReplicationInfo info = states == null ? null : states.info;
        return info == null || info.role() != Role.REPLICA || info.primary() == null
                ? -1
                : info.primary().port();
    }

    synchronized List<PrimaryChange> changes() {
        return List.copyOf(changes);
    }

    /** The states of every node up to the given time. */
    synchronized List<NodeLane> lanes(long untilNanos) {
        List<NodeLane> all = new ArrayList<>();
        statesByNode.forEach((name, states) -> {
            List<NodeLane.Span> spans = new ArrayList<>(states.spans);
            if (untilNanos > states.sinceNanos) {
                spans.add(new NodeLane.Span(states.state, states.sinceNanos, untilNanos));
            }
            all.add(new NodeLane(name, spans));
        });
        return all;
    }
}
