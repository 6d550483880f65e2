package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Finds out which commands a server permits, without running them. Confined to one thread.
 *
 * <p>There are two ways. {@code ACL DRYRUN} needs Redis 7.0 and a permission of its own. A server also checks a command's name, arity and
 * permissions when it queues it in a transaction, which is then never executed. {@code classify} chooses a way by itself. A caller that
 * wants the server's own words uses {@code dryRunAll} or {@code queueAll}. A transaction may stay open until the connection closes, so the
 * probe must be the connection's last use.
 */
public record PermissionProbe(ServerConnection server) {

    /** Commands that a transaction executes instead of queuing, so only {@code ACL DRYRUN} can try them. */
    private static final Set<String> NOT_QUEUED = Set.of("multi", "exec", "psync", "replconf");

    private static final Pattern UNKNOWN_COMMAND = Pattern.compile("(?i)not found|unknown (sub)?command");
    private static final Pattern UNUSABLE_COMMAND =
            Pattern.compile("(?i)^NOPERM|no permissions|wrong number of arguments");

    private enum Verdict {
        PERMITTED,
        KEY_DENIED,
        DENIED,
        ABSENT,
        UNKNOWN
    }

    /** The name of a command in an ACL. {@code CLIENT} has its subcommand, since a service grants only some of them. */
    public static String aclName(RespCommand command) {
        return (command.argEquals(0, "CLIENT") ? "client|" + command.text(1) : command.name()).toLowerCase(Locale.ROOT);
    }

    /**
     * Sorts commands into denied, absent and unknown. It prefers {@code ACL DRYRUN}, which can try every command.
     *
     * @param user the reply to {@code ACL WHOAMI}; null if that is refused
     */
    public ServerFacts.Permissions classify(@Nullable String user, List<RespCommand> commands)
            throws RetryLaterException, InterruptedException {
        boolean hasDryRun =
                user != null && !(server.callOrError(dryRun(user, RespCommand.of("PING"))) instanceof Reply.Failure);
        if (!hasDryRun && !beginTransaction()) {
            // Nothing can be probed, so only MULTI is reported as denied.
            return new ServerFacts.Permissions(user, /* keysDenied= */ false, List.of("multi"), List.of(), List.of());
        }
        Map<Verdict, List<String>> names = new EnumMap<>(Verdict.class);
        for (RespCommand command : commands) {
            String name = aclName(command);
            Verdict verdict;
            if (hasDryRun) {
                verdict = verdictOf(server.callOrError(dryRun(String.valueOf(user), command)), /* isDryRun= */ true);
            } else if (name.equals("multi") || name.equals("exec")) {
                verdict = Verdict.PERMITTED; // MULTI was executed, and EXEC goes with it
            } else {
                verdict = NOT_QUEUED.contains(name)
                        ? Verdict.UNKNOWN
                        : verdictOf(server.callOrError(command), /* isDryRun= */ false);
            }
            names.computeIfAbsent(verdict, _ -> new ArrayList<>()).add(name);
        }
        if (!hasDryRun) {
            server.callOrError("DISCARD");
        }
        Function<Verdict, List<String>> namesWith = verdict ->
                names.getOrDefault(verdict, List.of()).stream().distinct().toList();
        return new ServerFacts.Permissions(
                user,
                names.containsKey(Verdict.KEY_DENIED),
                namesWith.apply(Verdict.DENIED),
                namesWith.apply(Verdict.ABSENT),
                namesWith.apply(Verdict.UNKNOWN));
    }

    /** A queued command is denied by a NOPERM error. ACL DRYRUN instead replies with a plain text: OK, or the reason for the denial. */
    private static Verdict verdictOf(Reply reply, boolean isDryRun) {
        return switch (reply) {
            // A cluster node checks slots last, so a complaint about slots shows that the command is permitted.
            case Reply.Failure failure
            when failure.code().isRedirect() || failure.text().startsWith("CROSSSLOT") -> Verdict.PERMITTED;
            case Reply _ when textOf(reply).contains("permissions to access") -> Verdict.KEY_DENIED;
            case Reply.Failure failure when !isDryRun && failure.is(ErrorCode.NOPERM) -> Verdict.DENIED;
            case Reply.Failure(String text) -> UNKNOWN_COMMAND.matcher(text).find() ? Verdict.ABSENT : Verdict.UNKNOWN;
            default -> isDryRun && !"OK".equals(reply.string()) ? Verdict.DENIED : Verdict.PERMITTED;
        };
    }

    /** The replies to queuing these commands, in one round trip; none if the server does not queue. */
    public List<Reply> queueAll(List<RespCommand> commands) throws RetryLaterException, InterruptedException {
        // A harmless command goes first, since a proxy might run the commands at once.
        boolean queues = beginTransaction()
                && "QUEUED".equals(server.callOrError("INFO", "server").string());
        return queues ? server.callAll(commands) : List.of();
    }

    /** The replies to {@code ACL DRYRUN} of these commands, in one round trip; none if the server refuses that. */
    public List<Reply> dryRunAll(String user, List<RespCommand> commands)
            throws RetryLaterException, InterruptedException {
        Reply trial = server.callOrError(dryRun(user, RespCommand.of("PING")));
        if (!"OK".equals(trial.string())) {
            return List.of();
        }
        return server.callAll(
                commands.stream().map(command -> dryRun(user, command)).toList());
    }

    /** The refusal in a reply of {@link #queueAll} or {@link #dryRunAll}; null if the command is permitted. */
    public static @Nullable String refusalIn(Reply reply) {
        String text = textOf(reply);
        boolean isRefusal = UNUSABLE_COMMAND.matcher(text).find()
                || UNKNOWN_COMMAND.matcher(text).find();
        return isRefusal ? text : null;
    }

    private boolean beginTransaction() throws RetryLaterException, InterruptedException {
        return server.callOrError("MULTI") instanceof Reply.Status;
    }

    private static RespCommand dryRun(String user, RespCommand command) {
        return command.prefixedWith("ACL", "DRYRUN", user);
    }

    private static String textOf(Reply reply) {
        return reply instanceof Reply.Failure(String text) ? text : String.valueOf(reply.string());
    }
}
