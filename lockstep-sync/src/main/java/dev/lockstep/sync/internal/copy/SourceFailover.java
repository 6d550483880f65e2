package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.source.Sentinels;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.InfoText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Calls a cut-over off if its source has a second primary. Confined to one thread. */
final class SourceFailover implements AutoCloseable {
    /* Sentinels promote the replica first, and demote the former primary up to ten seconds later. Both take writes meanwhile, and a
     * cut-over pauses or watches only one. That one shows nothing of the failover, so the sentinels and the other nodes are asked.
     *
     * Likewise a service may move its address to a new primary, and leave the connections to the former one open. */

    private static final CommandWords ROLE = CommandWords.of("INFO", "replication");

    private final ServerAccess source;
    private final Sentinels sentinels = new Sentinels();
    private final List<ServerConnection> nodes = new ArrayList<>();

    SourceFailover(ServerAccess source) {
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

    /** Checks that a client which connects now reaches the server that is copied. Takes a few round trips. */
    void requireSameAddress() throws InterruptedException {
        Node copied = source.shards().get(0).primary();
        if (source.deployment().mode() != Deployment.Mode.STANDALONE || copied == null || copied.runId() == null) {
            return;
        }
        try (ServerConnection fresh = source.probe(copied.address())) {
            InfoText info = fresh.ask("INFO").info();
            if ("master".equals(info.field("role")) && !copied.runId().equals(info.field("run_id"))) {
                throw new SyncException(copied.address() + " of the source leads to another primary than the one that"
                        + " is copied, which may have later writes. Do not switch the application. Restart sync, so that"
                        + " it follows the address, and cut over again");
            }
        } catch (RetryLaterException e) {
            throw new SyncException(
                    "It could not be checked where the source's address leads: " + e.getMessage()
                            + ". The source takes writes again; start the cut-over again",
                    e);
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
