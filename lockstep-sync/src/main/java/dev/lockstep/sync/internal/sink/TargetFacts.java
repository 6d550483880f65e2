package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.TargetShape;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** The facts about a target that do not change while it is copied to. */
record TargetFacts(TargetShape shape, RdbFormat format) {

    private static final int MOST_DATABASES = 1 << 20;

    /** @param payload what the node answers to DUMP */
    static TargetFacts ask(ServerConnection node, boolean sharded, byte[] payload)
            throws RetryLaterException, InterruptedException {

        return new TargetFacts(
                new TargetShape(sharded, sharded ? 1 : databases(node), unknown(node)), RdbFormat.ofPayload(payload));
    }

    private static int databases(ServerConnection node) throws RetryLaterException, InterruptedException {
        String databases = node.setting("databases");
        return databases == null ? countDatabases(node) : Integer.parseInt(databases);
    }

    /** Managed services have no CONFIG. */
    private static int countDatabases(ServerConnection node) throws RetryLaterException, InterruptedException {
        int existing = 1;
        int missing = MOST_DATABASES;
        while (missing - existing > 1) {
            int next = existing < 16 && missing > 16 ? 16 : (existing + missing) >>> 1;
            if (node.askOrError(CommandWords.select(next - 1)) instanceof Reply.Failure) {
                missing = next;
            } else {
                existing = next;
            }
        }
        node.ask(CommandWords.select(0));
        return existing;
    }

    /**
     * Asks only for commands without a subcommand: the others that change keys are older than any target. A server that does not
     * answer is assumed to know all.
     */
    private static Set<ReplicatedCommand> unknown(ServerConnection node)
            throws RetryLaterException, InterruptedException {
        List<ReplicatedCommand> commands = new ArrayList<>();
        List<String> question = new ArrayList<>(List.of("COMMAND", "INFO"));
        for (ReplicatedCommand command : ReplicatedCommand.values()) {
            if (command.sentInstead() == null && !command.words().contains(" ")) {
                commands.add(command);
                question.add(command.words());
            }
        }
        List<Reply> replies = node.askOrError(CommandWords.of(question.toArray(String[]::new)))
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
