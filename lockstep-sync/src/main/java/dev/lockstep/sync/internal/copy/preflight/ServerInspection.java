package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Queries one server for everything that the checks before a copy need: INFO, settings, RDB format, clock skew and permissions. Confined to
 * one thread.
 */
final class ServerInspection {

    /** Commands that a transaction executes instead of queuing, so only {@code ACL DRYRUN} can try them. */
    private static final Set<String> NOT_QUEUED = Set.of("multi", "exec", "psync", "replconf");

    private final ServerConnection server;

    /** @param server the connection, which may be left inside a transaction by {@link #facts} and must not be reused */
    ServerInspection(ServerConnection server) {
        this.server = server;
    }

    /**
     * @param needed the commands that a copy sends to this server
     * @param wallClockMillis milliseconds since 1970
     */
    ServerFacts facts(List<RespCommand> needed, LongSupplier wallClockMillis, String... settings)
            throws RetryLaterException, InterruptedException {
        ServerFacts basic = Readiness.readFacts(server, settings);
        long startMillis = wallClockMillis.getAsLong();
        long serverMillis = ExpiryQuery.parseTimeMillis(server.callOrError("TIME"));
        long localMillis = startMillis + (wallClockMillis.getAsLong() - startMillis) / 2;
        return new ServerFacts(
                basic.address(),
                basic.info(),
                basic.config(),
                indexes(),
                format(),
                libraryCount(),
                serverMillis == 0 ? 0 : serverMillis - localMillis,
                probePermissions(needed));
    }

    /** The format in which the server writes values; null if it does not show that. */
    @Nullable
    RdbFormat format() throws RetryLaterException, InterruptedException {
        byte[] dump = Readiness.call(server, RespCommand.of("FUNCTION", "DUMP")).bytes();
        return dump == null
                ? RdbFormat.before7(ServerVersion.asRedis(server.facts().info()))
                : RdbFormat.ofPayload(dump);
    }

    int libraryCount() throws RetryLaterException, InterruptedException {
        return server.callOrError("FUNCTION", "LIST").elements().size();
    }

    private @Nullable List<String> indexes() throws RetryLaterException, InterruptedException {
        Reply reply = server.callOrError("FT._LIST");
        return reply instanceof Reply.Failure failure && failure.is(ErrorCode.NOPERM)
                ? null
                : reply.elements().stream()
                        .map(name -> String.valueOf(name.string()))
                        .toList();
    }

    /**
     * Finds which commands the user is denied, which the server lacks (absent), and which cannot be probed (unknown).
     *
     * <p>It uses {@code ACL DRYRUN} if available, and otherwise queues the commands in a transaction and discards it. If the user may not
     * call DISCARD, the transaction lasts until the connection closes, so this must be the connection's last use.
     */
    ServerFacts.Permissions probePermissions(List<RespCommand> needed)
            throws RetryLaterException, InterruptedException {
        String user = Readiness.call(server, RespCommand.of("ACL", "WHOAMI")).string();
        List<String> denied = new ArrayList<>();
        List<String> absent = new ArrayList<>();
        List<String> unknown = new ArrayList<>();
        boolean keysDenied = false;
        boolean hasDryRun = user != null && !(dryRun(user, RespCommand.of("PING")) instanceof Reply.Failure);
        if (!hasDryRun && !(server.callOrError("MULTI") instanceof Reply.Status)) {
            // Nothing can be probed, so only MULTI is reported as denied.
            return new ServerFacts.Permissions(user, false, List.of("multi"), List.of(), List.of());
        }
        for (RespCommand command : needed) {
            String name = RequiredCommands.aclName(command);
            if (!hasDryRun && NOT_QUEUED.contains(name)) {
                unknown.add(name);
                continue;
            }
            Reply reply = hasDryRun ? dryRun(String.valueOf(user), command) : server.callOrError(command);
            if (reply instanceof Reply.Failure failure && isSlotError(failure)) {
                continue;
            }
            if (isKeyDenied(reply)) {
                keysDenied = true;
            } else if (reply instanceof Reply.Failure failure && !hasDryRun && failure.is(ErrorCode.NOPERM)) {
                denied.add(name);
            } else if (reply instanceof Reply.Failure failure && isUnknownCommand(failure)) {
                absent.add(name);
            } else if (reply instanceof Reply.Failure) {
                unknown.add(name);
            } else if (hasDryRun && !"OK".equals(reply.string())) {
                denied.add(name);
            }
        }
        if (!hasDryRun) {
            server.callOrError("DISCARD");
            unknown.removeAll(List.of("multi", "exec")); // MULTI was executed, and EXEC goes with it
        }
        return new ServerFacts.Permissions(
                user,
                keysDenied,
                denied.stream().distinct().toList(),
                absent.stream().distinct().toList(),
                unknown.stream().distinct().toList());
    }

    /**
     * Whether the error is about slots. That means the command is permitted, since a cluster node checks slots after the name and the
     * permissions.
     */
    private static boolean isSlotError(Reply.Failure failure) {
        return failure.code().isRedirect() || failure.text().startsWith("CROSSSLOT");
    }

    /** Whether the command may be called, but not for this key. */
    private static boolean isKeyDenied(Reply reply) {
        String text = reply instanceof Reply.Failure failure ? failure.text() : String.valueOf(reply.string());
        return text.contains("permissions to access");
    }

    private static boolean isUnknownCommand(Reply.Failure failure) {
        String text = failure.text().toLowerCase(Locale.ROOT);
        return text.contains("not found") || text.contains("unknown command") || text.contains("unknown subcommand");
    }

    private Reply dryRun(String user, RespCommand command) throws RetryLaterException, InterruptedException {
        return server.callOrError(command.prefixedWith("ACL", "DRYRUN", user));
    }
}
