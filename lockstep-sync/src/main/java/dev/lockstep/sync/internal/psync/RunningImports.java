package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.List;
import java.util.Set;

/** Asks whether a shard imports whole slots at once, which {@code CLUSTER NODES} does not show. */
final class RunningImports {

    /** The command of Valkey, and that of Redis. */
    private static final List<CommandWords> QUESTIONS = List.of(
            CommandWords.of("CLUSTER", "GETSLOTMIGRATIONS"), CommandWords.of("CLUSTER", "MIGRATION", "STATUS", "ALL"));

    private static final Set<String> ENDED = Set.of("success", "completed", "failed", "canceled", "cancelled");

    private RunningImports() {}

    /** Also false if the primary knows neither command, or refuses them. */
    static boolean existAt(SourceNodes nodes, String shard) throws RetryLaterException, InterruptedException {
        for (CommandWords question : QUESTIONS) {
            for (Reply move : nodes.of(shard).askOrError(question).elements()) {
                if (isRunningImport(move)) {
                    return true;
                }
            }
        }
        return false;
    }

    private static boolean isRunningImport(Reply move) {
        String state = move.field("state").string();
        return "import".equalsIgnoreCase(move.field("operation").string()) && state != null && !ENDED.contains(state);
    }
}
