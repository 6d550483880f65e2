package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.source.AbandonmentPolicy.Activity;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.internal.InfoText;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Polls the INFO counters of one server to detect client writes. Replication offsets cannot show that, since pings and expiries advance
 * them too. Not thread-safe.
 */
final class WriteProbe {

    private final SourceNodes connections;
    private @Nullable String runId;
    private @Nullable WriteDetector detector;
    private boolean hasCommandStats;

    /** @param runId of the process that was last seen at the address; null if unknown */
    WriteProbe(SourceNodes connections, @Nullable String runId) {
        this.connections = connections;
        this.runId = runId;
    }

    /**
     * Returns the node's activity since the previous poll. {@code UNREACHABLE} means that it is not serving as a primary: it is down, a
     * replica, or loading.
     */
    Activity poll(Node node) throws InterruptedException {
        hasCommandStats = false;
        try {
            return node.reachable() ? read(connections.connectionTo(node)) : Activity.UNREACHABLE;
        } catch (RetryLaterException | OperatorNeededException e) {
            connections.close();
            return Activity.UNREACHABLE;
        }
    }

    private Activity read(ServerConnection server) throws RetryLaterException, InterruptedException {
        List<Reply> replies = server.callAll(WriteDetector.SAMPLE_COMMANDS);
        InfoText info = replies.get(0).info();
        if (!"master".equals(info.field("role")) || "1".equals(info.field("loading"))) {
            return Activity.UNREACHABLE;
        }
        InfoText commandStats = replies.get(1).info();
        Set<String> calledCommands = CommandStats.calls(commandStats.text()).keySet();
        hasCommandStats = !calledCommands.isEmpty();
        boolean restarted = runId != null && !runId.equals(info.field("run_id"));
        if (detector == null || restarted) {
            detector = WriteDetector.from(replies, server);
            runId = info.field("run_id");
            return restarted ? activitySinceRestart(info, calledCommands) : Activity.IDLE;
        }
        WriteDetector.Verdict verdict = detector.next(replies, server);
        return classify(verdict.commands(), verdict.written() && WriteDetector.hasUsableCounters(replies));
    }

    /** A restart resets the counters, so they need no earlier sample. But they may include the replay of an AOF, which proves nothing. */
    private static Activity activitySinceRestart(InfoText info, Set<String> calledCommands) {
        boolean mayCountAofReplay = !"0".equals(info.field("aof_enabled"));
        if (mayCountAofReplay) {
            return Activity.IDLE;
        }
        // A consuming command such as LPOP may have changed nothing.
        boolean written = calledCommands.stream()
                .anyMatch(name -> WriteDetector.isKnownToWrite(name) && !WriteDetector.isConsumingCommand(name));
        return classify(calledCommands, written);
    }

    private static Activity classify(Set<String> calledCommands, boolean written) {
        if (calledCommands.contains("flushall") || calledCommands.contains("flushdb")) {
            return Activity.FLUSHED;
        }
        return written ? Activity.WRITTEN : Activity.IDLE;
    }

    /** Whether the last {@link #poll} could tell a flush from other writes. */
    boolean canDetectFlushes() {
        return hasCommandStats;
    }
}
