package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.source.Sentinels;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Aborts a cut-over if a Sentinel failover of the source is in progress. Does nothing without sentinels. Confined to one thread. */
final class SentinelFailoverGuard implements AutoCloseable {
    /* Sentinels promote the replica first, and demote the former primary up to ten seconds later. Both accept writes meanwhile, but a
     * cut-over pauses or monitors only one. That node shows no sign of the failover, so the sentinels and the other nodes are queried. */

    private final ServerAccess source;
    private final Sentinels sentinels = new Sentinels();
    private final List<ServerConnection> nodes = new ArrayList<>();

    SentinelFailoverGuard(ServerAccess source) {
        this.source = source;
    }

    /** Connects in advance, so that the pause need not wait for it. Skips servers that are down, which neither vote nor take writes. */
    void connect() throws InterruptedException {
        List<ServerConnection> connections = allConnections();
        boolean isConnected = !connections.isEmpty() && connections.stream().noneMatch(ServerConnection::isLost);
        if (source.deployment().mode() != Deployment.Mode.SENTINEL || isConnected) {
            return;
        }
        close();
        sentinels.connect(source, /* onFailure= */ (_, _) -> {});
        for (Node node :
                source.shards().getFirst().nodes().filter(Node::reachable).toList()) {
            try {
                nodes.add(source.probe(node.address()));
            } catch (RetryLaterException e) {
                // it is down
            }
        }
    }

    private List<ServerConnection> allConnections() {
        List<ServerConnection> connections = new ArrayList<>(nodes);
        sentinels.all().forEach(sentinel -> connections.add(sentinel.connection()));
        return connections;
    }

    /** Takes one round trip. */
    void requireNoFailover() throws InterruptedException {
        connect(); // a failover closes the connections of the nodes whose roles it changes
        RespCommand sentinelMaster = RespCommand.of(
                "SENTINEL", "MASTER", String.valueOf(source.deployment().primaryName()));
        Map<ServerConnection, CompletableFuture<Reply>> pendingReplies = new LinkedHashMap<>();
        allConnections()
                .forEach(server -> pendingReplies.put(
                        server, server.send(nodes.contains(server) ? RespCommand.INFO_REPLICATION : sentinelMaster)));
        List<NodeAddress> primaries = new ArrayList<>();
        for (Map.Entry<ServerConnection, CompletableFuture<Reply>> entry : pendingReplies.entrySet()) {
            ServerConnection server = entry.getKey();
            try {
                // A data node replies with its role, and a sentinel with flags. The command only labels errors.
                Reply reply = server.awaitOrError(entry.getValue(), RespCommand.INFO_REPLICATION);
                if ("master".equals(reply.info().field("role"))) {
                    primaries.add(server.node());
                } else if (String.valueOf(reply.field("flags").string()).contains("failover_in_progress")) {
                    throw failoverInProgress("sentinel " + server.node() + " is replacing the primary");
                }
            } catch (RetryLaterException e) {
                server.close(); // it counts as down, and the next call connects again
            }
        }
        if (primaries.size() > 1) {
            throw failoverInProgress("several nodes accept writes " + primaries);
        }
    }

    private static SyncException failoverInProgress(String evidence) {
        return new SyncException("The source is failing over: " + evidence
                + ". Do not switch the application. The source accepts writes again; retry the cut-over once the"
                + " failover is complete");
    }

    @Override
    public void close() {
        sentinels.close();
        nodes.forEach(ServerConnection::close);
        nodes.clear();
    }
}
