package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.source.Sentinels;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Calls a cut-over off while the sentinels of its source replace the primary. Confined to one thread. */
final class SentinelFailover implements AutoCloseable {
    /* Sentinels promote the replica first, and demote the former primary up to ten seconds later. Both take writes meanwhile, and a
     * cut-over pauses or watches only one. That one shows nothing of the failover, so the sentinels and the other nodes are asked. */

    private static final CommandWords ROLE = CommandWords.of("INFO", "replication");

    private final ServerAccess source;
    private final Sentinels sentinels = new Sentinels();
    private final List<ServerConnection> nodes = new ArrayList<>();

    SentinelFailover(ServerAccess source) {
        this.source = source;
    }

    /** Connects now, so that the pause need not wait for it. A server that is down neither votes nor takes writes. */
    void connect() throws InterruptedException {
        List<ServerConnection> all = all();
        if (source.deployment().mode() != Deployment.Mode.SENTINEL
                || (!all.isEmpty() && all.stream().noneMatch(ServerConnection::isLost))) {
            return;
        }
        close();
        sentinels.connect(source, (sentinel, why) -> {});
        for (Node node : source.shards().get(0).nodes().filter(Node::reachable).toList()) {
            try {
                nodes.add(source.probe(node.address()));
            } catch (RetryLaterException e) {
                // it is down
            }
        }
    }

    private List<ServerConnection> all() {
        List<ServerConnection> all = new ArrayList<>(nodes);
        sentinels.all().forEach(sentinel -> all.add(sentinel.connection()));
        return all;
    }

    /** Takes one round trip. */
    void requireNone() throws InterruptedException {
        connect(); // a failover closes the connections of the nodes whose roles it changes
        CommandWords state = CommandWords.of(
                "SENTINEL", "MASTER", String.valueOf(source.deployment().primaryName()));
        Map<ServerConnection, CompletableFuture<Reply>> asked = new LinkedHashMap<>();
        all().forEach(server -> asked.put(server, server.send(nodes.contains(server) ? ROLE : state)));
        List<NodeAddress> primaries = new ArrayList<>();
        for (Map.Entry<ServerConnection, CompletableFuture<Reply>> each : asked.entrySet()) {
            ServerConnection server = each.getKey();
            try {
                Reply reply = server.awaitOrError(each.getValue(), ROLE);
                if ("master".equals(reply.info().field("role"))) {
                    primaries.add(server.node());
                } else if (String.valueOf(reply.field("flags").string()).contains("failover_in_progress")) {
                    throw underWay("sentinel " + server.node() + " replaces its primary");
                }
            } catch (RetryLaterException e) {
                server.close();
            }
        }
        if (primaries.size() > 1) {
            throw underWay(primaries + " all take writes");
        }
    }

    private static SyncException underWay(String seen) {
        return new SyncException("The source is failing over: " + seen + ". Do not switch the application. The source"
                + " takes writes again; start the cut-over again when the failover has ended");
    }

    @Override
    public void close() {
        sentinels.close();
        nodes.forEach(ServerConnection::close);
        nodes.clear();
    }
}
