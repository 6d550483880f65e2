package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.ReplicaWait;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.server.CommandStats;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Notices that another client has flushed the target during a load, which itself replays flushes key by key. Confined to one thread. */
final class FlushDetector {

    private record Flushes(long ofAll, long ofDatabase) {}

    private final CopyContext context;
    private final Map<NodeAddress, Flushes> baseline = new HashMap<>();

    FlushDetector(CopyContext context) {
        this.context = context;
    }

    /** Earlier flushes do not matter. */
    void reset() {
        baseline.clear();
    }

    /** Flushes count from now on, or from an earlier call since the last {@link #reset}. */
    void watch(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        if (!primaries.all().stream().allMatch(primary -> baseline.containsKey(primary.node()))) {
            read(primaries).forEach(baseline::putIfAbsent);
        }
    }

    /** Call it before each attempt. It writes the markers of {@link ReplicaWait}, which tell whether a FLUSHDB was of database 0. */
    void mark(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        watch(primaries);
        ReplicaWait.by(primaries, context);
    }

    /** @throws OperatorNeededException if a flush has removed keys of the load */
    void check(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        for (Map.Entry<NodeAddress, Flushes> each : read(primaries).entrySet()) {
            Flushes before = baseline.getOrDefault(each.getKey(), each.getValue());
            boolean ranFlushDb = each.getValue().ofDatabase > before.ofDatabase;
            if (each.getValue().ofAll > before.ofAll || (ranFlushDb && hasLostDatabaseZero(primaries))) {
                throw new OperatorNeededException(
                        each.getKey() + " was flushed during the load. Stop the client that does so");
            }
            if (ranFlushDb) {
                context.leftOut()
                        .accept(
                                each.getKey()
                                        + " has run FLUSHDB during the load. If that was in a loaded database, load the files again");
            }
        }
    }

    private boolean hasLostDatabaseZero(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        return primaries.isSharded()
                || (context.selection().hasDatabase(0)
                        && primaries
                                        .records()
                                        .ask("GET", context.own().waitMarker(0))
                                        .bytes()
                                == null);
    }

    private static Map<NodeAddress, Flushes> read(TargetNodes primaries)
            throws RetryLaterException, InterruptedException {
        Map<NodeAddress, Flushes> flushes = new HashMap<>();
        CommandWords info = CommandWords.of("INFO", "commandstats");
        List<ServerConnection> nodes = primaries.connections();
        List<CompletableFuture<Reply>> sent =
                nodes.stream().map(node -> node.send(info)).toList();
        for (int i = 0; i < nodes.size(); i++) {
            ServerConnection node = nodes.get(i);
            // A service may refuse this section.
            Map<String, Long> calls = CommandStats.calls(
                    node.awaitOrError(sent.get(i), info).info().text());
            flushes.put(
                    node.node(), new Flushes(calls.getOrDefault("flushall", 0L), calls.getOrDefault("flushdb", 0L)));
        }
        return flushes;
    }
}
