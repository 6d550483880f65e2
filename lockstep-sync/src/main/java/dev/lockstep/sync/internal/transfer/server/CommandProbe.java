package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds out whether a server refuses a command permanently, or only temporarily. An unclear answer is tested three times. */
public final class CommandProbe {
    /* Each service words its refusals differently, so only the transient errors can be listed. Any other error is a refusal if it persists.
     * Some proxies refuse without a reply: they close the connection, and answer PING on the next one. */

    private static final int MAX_ATTEMPTS = 3;
    private static final long PAUSE_MILLIS = 200;

    private static final Pattern PLAIN_REFUSAL = Pattern.compile("(?i)^NOPERM|unknown (sub)?command");
    private static final Pattern TRANSIENT_ERROR = Pattern.compile(
            "(?i)^NOMASTERLINK|not connected with my|timed? ?out|try (again )?later|temporarily|throttled|rate limit");

    /** What an error says about the command that got it. */
    enum ErrorKind {
        /** A transient error. */
        PASSES,
        /** A refusal if every attempt gets it. */
        REFUSAL_IF_IT_STAYS,
        REFUSAL
    }

    /** Sends the command once, on a new connection. */
    @FunctionalInterface
    public interface Attempt {
        /** @throws ErrorReplyException if the server answers with an error; its message is shown to the user */
        void run() throws RetryLaterException, InterruptedException;
    }

    private CommandProbe() {}

    static ErrorKind classify(String error) {
        if (PLAIN_REFUSAL.matcher(error).find()) {
            return ErrorKind.REFUSAL;
        }
        boolean isTransient = ErrorCode.of(error).isTransient()
                || !ErrorReplies.isUnsupportedOrDenied(error)
                || TRANSIENT_ERROR.matcher(error).find();
        return isTransient ? ErrorKind.PASSES : ErrorKind.REFUSAL_IF_IT_STAYS;
    }

    /**
     * Runs the attempt, and returns how the node refuses, as text for the user; null if the attempt succeeds.
     *
     * @param command names what the attempt sends, without secrets
     * @throws RetryLaterException if that cannot be found out now
     */
    public static @Nullable String findRefusal(ServerAccess access, NodeAddress node, String command, Attempt attempt)
            throws RetryLaterException, InterruptedException {
        for (int tries = 1; ; tries++) {
            String reason;
            try {
                attempt.run();
                return null;
            } catch (ErrorReplyException e) {
                reason = String.valueOf(e.getMessage()).strip();
                ErrorKind kind = classify(e.error());
                if (kind == ErrorKind.PASSES) {
                    throw new RetryLaterException(reason, ErrorCode.of(e.error()));
                }
                if (kind == ErrorKind.REFUSAL) {
                    return reason;
                }
            } catch (RetryLaterException e) {
                if (!e.isConnectionLost() || !respondsToPing(access, node)) {
                    throw e;
                }
                reason = node + " closes the connection when it receives " + command;
            }
            if (tries == MAX_ATTEMPTS) {
                return reason;
            }
            Thread.sleep(PAUSE_MILLIS);
        }
    }

    private static boolean respondsToPing(ServerAccess access, NodeAddress node)
            throws RetryLaterException, InterruptedException {
        try (ServerConnection probe = access.probe(node)) {
            return !(probe.callOrError("PING") instanceof Reply.Failure failure && isTransient(failure));
        }
    }

    /** Whether the server may give another answer later. */
    public static boolean isTransient(Reply.Failure failure) {
        return classify(failure.text()) == ErrorKind.PASSES;
    }

    /** For an {@link Attempt}: throws if the reply is an error. */
    public static void requireSuccess(Reply reply, NodeAddress node, String command) {
        if (reply instanceof Reply.Failure failure) {
            throw new ErrorReplyException(
                    Message.of("sync.server.rejected", node, command, failure.text()), failure.text());
        }
    }

    /** A command that tests whether writes are paused: a pause also blocks PFCOUNT, which changes nothing if its key is missing. */
    public static RespCommand harmlessWrite(int slot) {
        return RespCommand.of("PFCOUNT", MetadataKeys.UNNAMED.checkpointKey(slot) + ":none");
    }
}
