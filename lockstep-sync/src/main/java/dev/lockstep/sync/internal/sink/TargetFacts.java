package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.command.TargetCapabilities;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/**
 * The properties of a target that do not change during a copy.
 *
 * @param shape whether it is a cluster, its number of databases, and the commands that it lacks
 * @param format the RDB version that its RESTORE accepts
 */
record TargetFacts(TargetCapabilities shape, RdbFormat format) {

    private static final int MAX_DATABASES = 1 << 20;

    /** @param payload any DUMP reply of the node, which contains its RDB version */
    static TargetFacts query(ServerConnection node, boolean sharded, byte[] payload)
            throws RetryLaterException, InterruptedException {

        return new TargetFacts(
                new TargetCapabilities(sharded, sharded ? 1 : databases(node), unknownCommands(node)),
                RdbFormat.ofPayload(payload));
    }

    private static int databases(ServerConnection node) throws RetryLaterException, InterruptedException {
        String databases = node.setting("databases");
        return databases == null ? countDatabases(node) : Integer.parseInt(databases);
    }

    /** Finds the number by a binary search with SELECT, since managed services have no CONFIG. */
    private static int countDatabases(ServerConnection node) throws RetryLaterException, InterruptedException {
        int existing = 1;
        int missing = MAX_DATABASES;
        while (missing - existing > 1) {
            int next = existing < 16 && missing > 16 ? 16 : (existing + missing) >>> 1;
            if (node.callOrError(RespCommand.select(next - 1)) instanceof Reply.Failure) {
                missing = next;
            } else {
                existing = next;
            }
        }
        node.call(RespCommand.select(0));
        return existing;
    }

    /**
     * Asks only for commands without a subcommand: the others that change keys are older than any target. A server that does not
     * answer is assumed to know all.
     */
    private static Set<ReplicatedCommand> unknownCommands(ServerConnection node)
            throws RetryLaterException, InterruptedException {
        List<ReplicatedCommand> commands = new ArrayList<>();
        List<String> commandInfo = new ArrayList<>(List.of("COMMAND", "INFO"));
        for (ReplicatedCommand command : ReplicatedCommand.values()) {
            if (command.replicatedAs() == null && !command.commandName().contains(" ")) {
                commands.add(command);
                commandInfo.add(command.commandName());
            }
        }
        List<Reply> replies = node.callOrError(RespCommand.of(commandInfo.toArray(String[]::new)))
                .elements();
        Set<ReplicatedCommand> unknown = EnumSet.noneOf(ReplicatedCommand.class);
        if (replies.size() == commands.size()) {
            for (int i = 0; i < commands.size(); i++) {
                if (replies.get(i).elements().isEmpty()) {
                    unknown.add(commands.get(i));
                }
            }
        }
        return unknown;
    }
}
