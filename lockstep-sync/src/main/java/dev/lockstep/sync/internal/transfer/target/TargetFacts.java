package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.TargetCapabilities;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/**
 * The properties of a target that do not change during a copy.
 *
 * @param capabilities whether it is a cluster, its number of databases, and the commands that it lacks
 * @param format the RDB version that its RESTORE accepts
 */
public record TargetFacts(TargetCapabilities capabilities, RdbFormat format) {

    private static final int MAX_DATABASES = 1 << 20;

    /** @param payload any DUMP reply of the node, which contains its RDB version */
    public static TargetFacts query(ServerConnection node, boolean sharded, byte[] payload)
            throws RetryLaterException, InterruptedException {
        return new TargetFacts(
                new TargetCapabilities(sharded, databases(node, sharded), unknownCommands(node)),
                RdbFormat.ofPayload(payload));
    }

    private static int databases(ServerConnection node, boolean sharded)
            throws RetryLaterException, InterruptedException {
        if (sharded && !node.facts().mayHaveClusterDatabases()) {
            return 1;
        }
        String databases = node.setting(sharded ? "cluster-databases" : "databases");
        return databases == null ? countDatabases(node) : Integer.parseInt(databases);
    }

    /** Finds the number by a binary search with SELECT, since managed services have no CONFIG. */
    private static int countDatabases(ServerConnection node) throws RetryLaterException, InterruptedException {
        int validCount = 1;
        int invalidCount = MAX_DATABASES;
        while (invalidCount - validCount > 1) {
            // Tries the Redis default, 16, first.
            int next = validCount < 16 && invalidCount > 16 ? 16 : (validCount + invalidCount) >>> 1;
            if (node.callOrError(RespCommand.select(next - 1)) instanceof Reply.Failure) {
                invalidCount = next;
            } else {
                validCount = next;
            }
        }
        node.resetDatabase(validCount - 1);
        return validCount;
    }

    /**
     * Returns the replicated commands that the server lacks. Subcommands are not queried, since every supported target has those that
     * change keys. A server that refuses COMMAND INFO is assumed to have all commands.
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
