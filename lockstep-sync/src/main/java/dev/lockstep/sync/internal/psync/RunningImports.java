package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.source.SourceNodes;
import java.util.List;
import java.util.Set;

/** Queries whether a shard is running an atomic slot import, which {@code CLUSTER NODES} does not show. */
final class RunningImports {

    /** The command of Valkey, and that of Redis. */
    private static final List<RespCommand> STATUS_COMMANDS = List.of(
            RespCommand.of("CLUSTER", "GETSLOTMIGRATIONS"), RespCommand.of("CLUSTER", "MIGRATION", "STATUS", "ALL"));

    private static final Set<String> FINAL_STATES = Set.of("success", "completed", "failed", "canceled", "cancelled");

    private RunningImports() {}

    /** Also false if the primary knows neither command, or refuses them. */
    static boolean existAt(SourceNodes nodes, String shard) throws RetryLaterException, InterruptedException {
        for (RespCommand command : STATUS_COMMANDS) {
            for (Reply migration :
                    nodes.connectionTo(shard).callOrError(command).elements()) {
                if (isRunningImport(migration)) {
                    return true;
                }
            }
        }
        return false;
    }

    private static boolean isRunningImport(Reply migration) {
        String state = migration.field("state").string();
        return "import".equalsIgnoreCase(migration.field("operation").string())
                && state != null
                && !FINAL_STATES.contains(state);
    }
}
