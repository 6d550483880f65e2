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
 * What the drill itself observed of one shard's data nodes: the states of each node, and the changes of primary.
 *
 * <p>{@link ServerPoller} reports the replies and silences of the nodes to this class, which reads no clock. Thread-safe.
 */
final class ObservedShard {
    private static final class NodeStates {
        final List<NodeLane.Span> spans = new ArrayList<>();
        NodeLane.State state = NodeLane.State.DOWN;
        long since;

        @Nullable
        ReplicationInfo info;

        /** When it was last asked and known not to be primary of its present history. */
        long before;

        void become(NodeLane.State next, long at) {
            if (next != state) {
                if (at > since) {
                    spans.add(new NodeLane.Span(state, since, at));
                }
                state = next;
                since = Math.max(since, at);
            }
        }
    }

    private final int shard;
    private final Map<String, NodeStates> statesByNode = new TreeMap<>();
    private final List<PrimaryChange> changes = new ArrayList<>();

    @Nullable
    private String primary;

    private String history = "";

    ObservedShard(int shard) {
        this.shard = shard;
    }

    private NodeStates statesOf(String node) {
        return statesByNode.computeIfAbsent(node, name -> new NodeStates());
    }

    /** The node answered. */
    synchronized void answered(String node, ReplicationInfo info, long asked, long answered) {
        NodeStates states = statesOf(node);
        states.info = info;
        if (info.role() == Role.REPLICA) {
            boolean inStep = info.linkUp() && !info.syncInProgress();
            states.become(inStep ? NodeLane.State.REPLICA : NodeLane.State.CATCHING_UP, answered);
            states.before = asked;
            steppedDown(node, answered);
            return;
        }
        String itsHistory = info.position().history();
        if (!node.equals(primary) || !itsHistory.equals(history)) {
            if (!takesOver(info)) {
                states.become(NodeLane.State.OUSTED, answered);
                return;
            }
            if (primary != null) {
                changes.add(new PrimaryChange(shard, states.before, answered, primary, node));
            }
            primary = node;
            history = itsHistory;
            steppedDown(node, answered);
        }
        states.become(NodeLane.State.PRIMARY, answered);
        states.before = asked;
        // Any other node that still claims to be the primary has been replaced.
        statesByNode.forEach((name, other) -> {
            if (!name.equals(node) && other.state == NodeLane.State.PRIMARY) {
                other.become(NodeLane.State.OUSTED, answered);
            }
        });
    }

    private void steppedDown(String node, long at) {
        changes.replaceAll(change -> change.from().equals(node) ? change.overAt(at) : change);
    }

    /** A node that says it is primary is the primary if it continues the history, or if no other primary is up. */
    private boolean takesOver(ReplicationInfo info) {
        return !isPrimaryUp() || history.equals(info.parentHistory());
    }

    /** The node did not answer, and why. */
    synchronized void silent(String node, NodeLane.State state, long at) {
        statesOf(node).become(state, at);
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
    synchronized boolean isWhole(Map<String, Integer> nodePorts) {
        Integer port = primary == null ? null : nodePorts.get(primary);
        if (port == null || !isPrimaryUp()) {
            return false;
        }
        for (String node : nodePorts.keySet()) {
            NodeStates states = statesByNode.get(node);
            if (states == null || states.info == null) {
                return false;
            }
            boolean follows = states.state == NodeLane.State.REPLICA && followedBy(node) == port;
            if (!node.equals(primary) && !follows) {
                return false;
            }
        }
        return true;
    }

    /** The port of the primary that this node followed when it last answered; -1 if it was not a replica. */
    synchronized int followedBy(String node) {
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
    synchronized List<NodeLane> lanes(long until) {
        List<NodeLane> all = new ArrayList<>();
        statesByNode.forEach((name, states) -> {
            List<NodeLane.Span> spans = new ArrayList<>(states.spans);
            if (until > states.since) {
                spans.add(new NodeLane.Span(states.state, states.since, until));
            }
            all.add(new NodeLane(name, spans));
        });
        return all;
    }
}
