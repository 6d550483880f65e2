package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.server.CommandStats;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.source.AbandonmentPolicy.Activity;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.internal.InfoText;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Polls one address for client writes. Offsets would not do, since pings and expiries move them too. Not thread-safe. */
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
        Set<String> commands = CommandStats.calls(replies.get(1).info().text()).keySet();
        hasCommandStats = !commands.isEmpty();
        boolean restarted = runId != null && !runId.equals(info.field("run_id"));
        if (detector == null || restarted) {
            detector = WriteDetector.from(replies, server);
            runId = info.field("run_id");
            // All calls of a new process are new, except for the transactions that it has replayed from an AOF.
            return restarted && "0".equals(info.field("aof_enabled"))
                    ? classify(
                            commands,
                            commands.stream()
                                    .anyMatch(
                                            name -> WriteDetector.isKnownToWrite(name) && !WriteDetector.isPoll(name)))
                    : Activity.IDLE;
        }
        WriteDetector.Verdict verdict = detector.next(replies, server);
        return classify(verdict.commands(), verdict.written() && WriteDetector.hasUsableCounters(replies));
    }

    private static Activity classify(Set<String> commands, boolean written) {
        if (commands.contains("flushall") || commands.contains("flushdb")) {
            return Activity.FLUSHED;
        }
        return written ? Activity.WRITTEN : Activity.IDLE;
    }

    /** Whether the last {@link #poll} could tell a flush from other writes. */
    boolean canDetectFlushes() {
        return hasCommandStats;
    }
}
