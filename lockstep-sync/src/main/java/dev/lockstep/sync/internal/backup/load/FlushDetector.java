package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.NodeAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Detects from {@code INFO commandstats} that another client has flushed the target during a load. The load itself replays flushes key by
 * key, so it never raises these counters. Confined to one thread.
 */
final class FlushDetector {

    private record FlushCounts(long flushAllCalls, long flushDbCalls) {}

    private final TargetAccess targetAccess;
    private final Consumer<String> warnings;
    private final Map<NodeAddress, FlushCounts> baseline = new HashMap<>();

    FlushDetector(TargetAccess targetAccess, Consumer<String> warnings) {
        this.targetAccess = targetAccess;
        this.warnings = warnings;
    }

    /** Forgets the baseline, so that earlier flushes are ignored. */
    void reset() {
        baseline.clear();
    }

    /** Records the current flush counts of each primary that has no baseline yet. */
    void recordBaseline(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        if (!primaries.all().stream().allMatch(primary -> baseline.containsKey(primary.address()))) {
            readCounts(primaries).forEach(baseline::putIfAbsent);
        }
    }

    /** Records the baseline, and writes a marker key to database 0 of each primary. If it vanishes, a FLUSHDB has hit that database. */
    void beginAttempt(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        recordBaseline(primaries);
        ReplicaWait.create(primaries);
    }

    /** @throws OperatorNeededException if a flush has removed keys of the load */
    void requireNoFlush(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        for (Map.Entry<NodeAddress, FlushCounts> entry : readCounts(primaries).entrySet()) {
            FlushCounts before = baseline.getOrDefault(entry.getKey(), entry.getValue());
            boolean ranFlushDb = entry.getValue().flushDbCalls > before.flushDbCalls;
            if (entry.getValue().flushAllCalls > before.flushAllCalls
                    || (ranFlushDb && hasLostDatabaseZero(primaries, entry.getKey()))) {
                throw new OperatorNeededException("Target server " + entry.getKey()
                        + " was flushed during the load. Stop the client that flushed it");
            }
            if (ranFlushDb) {
                warnings.accept("FLUSHDB was run on " + entry.getKey()
                        + " during the load. If it affected a database being loaded, load the files again");
            }
        }
    }

    /** Whether a FLUSHDB has surely removed loaded keys. The counter names no database, so that is known only for database 0. */
    private boolean hasLostDatabaseZero(TargetNodes primaries, NodeAddress address)
            throws RetryLaterException, InterruptedException {
        TargetNode node = primaries.all().stream()
                .filter(each -> each.address().equals(address))
                .findFirst()
                .orElseThrow();
        if (targetAccess.databaseCount() == 1) {
            return true; // there is no other database
        }
        if (!targetAccess.selection().hasDatabase(0)) {
            return false; // the load has no keys there
        }
        String marker = targetAccess.metadataKeys().waitMarkerKey(primaries.anySlotOf(node));
        return node.connection().call("GET", marker).bytes() == null;
    }

    private static Map<NodeAddress, FlushCounts> readCounts(TargetNodes primaries)
            throws RetryLaterException, InterruptedException {
        Map<NodeAddress, FlushCounts> flushes = new HashMap<>();
        RespCommand info = RespCommand.INFO_COMMANDSTATS;
        List<ServerConnection> nodes = primaries.connections();
        List<CompletableFuture<Reply>> replies =
                nodes.stream().map(node -> node.send(info)).toList();
        for (int i = 0; i < nodes.size(); i++) {
            ServerConnection node = nodes.get(i);
            // A service may refuse this section.
            Map<String, Long> calls = CommandStats.calls(
                    node.awaitOrError(replies.get(i), info).info().text());
            flushes.put(
                    node.node(),
                    new FlushCounts(calls.getOrDefault("flushall", 0L), calls.getOrDefault("flushdb", 0L)));
        }
        return flushes;
    }
}
