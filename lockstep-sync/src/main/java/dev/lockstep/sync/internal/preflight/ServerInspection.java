package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Asks one server for all facts that a preflight needs. Confined to one thread. */
final class ServerInspection {

    /** Commands that a transaction executes instead of queuing, so only {@code ACL DRYRUN} can try them. */
    private static final Set<String> NOT_QUEUED = Set.of("multi", "exec", "psync", "replconf");

    private final ServerConnection server;

    /** @param server the connection, which is of no further use after {@link #facts} */
    ServerInspection(ServerConnection server) {
        this.server = server;
    }

    /**
     * @param needed the commands that a copy sends to this server
     * @param clock milliseconds since 1970
     */
    ServerFacts facts(List<CommandWords> needed, LongSupplier clock, String... settings)
            throws RetryLaterException, InterruptedException {
        ServerFacts brief = Readiness.facts(server, settings);
        long before = clock.getAsLong();
        long time = ExpiryTimes.millis(server.askOrError("TIME"));
        long middle = before + (clock.getAsLong() - before) / 2;
        return new ServerFacts(
                brief.address(),
                brief.info(),
                brief.config(),
                indexes(),
                format(),
                libraries(),
                time == 0 ? 0 : time - middle,
                rights(needed));
    }

    /** The format in which the server writes values; null if it does not show that. */
    @Nullable
    RdbFormat format() throws RetryLaterException, InterruptedException {
        byte[] dump = Readiness.ask(server, CommandWords.of("FUNCTION", "DUMP")).bytes();
        return dump == null
                ? RdbFormat.before7(ServerVersion.asRedis(server.facts().info()))
                : RdbFormat.ofPayload(dump);
    }

    int libraries() throws RetryLaterException, InterruptedException {
        return server.askOrError("FUNCTION", "LIST").elements().size();
    }

    private @Nullable List<String> indexes() throws RetryLaterException, InterruptedException {
        Reply reply = server.askOrError("FT._LIST");
        return reply instanceof Reply.Failure failure && failure.is(ErrorCode.NOPERM)
                ? null
                : reply.elements().stream()
                        .map(name -> String.valueOf(name.string()))
                        .toList();
    }

    /**
     * Uses {@code ACL DRYRUN} where the server has it, else queues the commands in a transaction and discards that. If the user may
     * not call DISCARD, the transaction lasts until the connection closes, so this must be the last question.
     */
    ServerFacts.Rights rights(List<CommandWords> needed) throws RetryLaterException, InterruptedException {
        String user = Readiness.ask(server, CommandWords.of("ACL", "WHOAMI")).string();
        List<String> lacking = new ArrayList<>();
        List<String> absent = new ArrayList<>();
        List<String> unknown = new ArrayList<>();
        boolean keysLacking = false;
        boolean hasDryRun = user != null && !(dryRun(user, CommandWords.of("PING")) instanceof Reply.Failure);
        if (!hasDryRun && !(server.askOrError("MULTI") instanceof Reply.Status)) {
            return new ServerFacts.Rights(user, false, List.of("multi"), List.of(), List.of());
        }
        for (CommandWords command : needed) {
            String name = NeededRights.name(command);
            if (!hasDryRun && NOT_QUEUED.contains(name)) {
                unknown.add(name);
                continue;
            }
            Reply reply = hasDryRun ? dryRun(String.valueOf(user), command) : server.askOrError(command);
            if (reply instanceof Reply.Failure failure && isAboutSlots(failure)) {
                continue;
            }
            if (isAboutKeys(reply)) {
                keysLacking = true;
            } else if (reply instanceof Reply.Failure failure && !hasDryRun && failure.is(ErrorCode.NOPERM)) {
                lacking.add(name);
            } else if (reply instanceof Reply.Failure failure && isAbsent(failure)) {
                absent.add(name);
            } else if (reply instanceof Reply.Failure) {
                unknown.add(name);
            } else if (hasDryRun && !"OK".equals(reply.string())) {
                lacking.add(name);
            }
        }
        if (!hasDryRun) {
            server.askOrError("DISCARD");
            unknown.removeAll(List.of("multi", "exec")); // MULTI was executed, and EXEC goes with it
        }
        return new ServerFacts.Rights(
                user,
                keysLacking,
                lacking.stream().distinct().toList(),
                absent.stream().distinct().toList(),
                unknown.stream().distinct().toList());
    }

    /** A node of a cluster checks a queued command's slots after its name and the user's rights. */
    private static boolean isAboutSlots(Reply.Failure failure) {
        return failure.code().isRedirect() || failure.text().startsWith("CROSSSLOT");
    }

    /** Whether the command may be called, but not for this key. */
    private static boolean isAboutKeys(Reply reply) {
        String text = reply instanceof Reply.Failure failure ? failure.text() : String.valueOf(reply.string());
        return text.contains("permissions to access");
    }

    private static boolean isAbsent(Reply.Failure failure) {
        String text = failure.text().toLowerCase(Locale.ROOT);
        return text.contains("not found") || text.contains("unknown command") || text.contains("unknown subcommand");
    }

    private Reply dryRun(String user, CommandWords command) throws RetryLaterException, InterruptedException {
        return server.askOrError(command.prefixedWith("ACL", "DRYRUN", user));
    }
}
