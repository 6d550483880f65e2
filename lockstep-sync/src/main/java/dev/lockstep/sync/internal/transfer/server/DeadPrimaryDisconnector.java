package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyListener;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Closes the connections to a primary that is gone and has a successor. A host that has lost power closes none, so their users would wait
 * for a timeout. Thread-safe.
 */
final class DeadPrimaryDisconnector implements TopologyListener {

    private final Set<ServerLink> links = ConcurrentHashMap.newKeySet();

    void track(ServerLink link) {
        links.add(link);
        link.whenClosed(() -> links.remove(link));
    }

    @Override
    public void onTopology(Topology before, Topology after) {
        for (Shard shard : before.shards()) {
            Node primary = shard.primary();
            if (primary != null && isReplaced(primary, after)) {
                close(primary.address(), Message.of("sync.link.primary-replaced"));
            }
        }
    }

    private static boolean isReplaced(Node former, Topology topology) {
        for (Shard shard : topology.shards()) {
            Node primary = shard.primary();
            if (primary != null && primary.address().equals(former.address())) {
                return former.runId() != null
                        && primary.runId() != null
                        && !primary.runId().equals(former.runId());
            }
        }
        // A demoted primary that answers rejects writes by itself.
        return !former.reachable()
                && topology.shards().stream()
                        .flatMap(Shard::nodes)
                        .noneMatch(node -> node.address().equals(former.address()) && node.reachable());
    }

    void close(NodeAddress node, Message reason) {
        for (ServerLink link : links) {
            if (link.node().equals(node)) {
                link.runOnLoop(() -> link.abort(reason));
            }
        }
    }
}
