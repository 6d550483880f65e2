package dev.lockstep.sync.internal.server;

import dev.lockstep.sync.internal.failure.ErrorReplyException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds out whether a server refuses a command for good, or only for the moment. */
public final class CommandTrial {
    /* Each service refuses in its own words, so only the errors that pass can be listed. Any other error is a refusal if it stays.
     * Some proxies refuse without words: they close the connection, and answer PING on the next one. */

    private static final int TRIES = 3;
    private static final long PAUSE_MILLIS = 200;

    private static final Pattern PLAIN_REFUSAL = Pattern.compile("(?i)^NOPERM|unknown (sub)?command");
    private static final Pattern PASSES = Pattern.compile(
            "(?i)^NOMASTERLINK|not connected with my|timed? ?out|try (again )?later|temporarily|throttled|rate limit");

    /** What an error says about the command that got it. */
    enum Meaning {
        PASSES,
        REFUSAL_IF_IT_STAYS,
        REFUSAL
    }

    /** Sends the command once, on a new connection. */
    @FunctionalInterface
    public interface Attempt {
        /** @throws ErrorReplyException if the server answers with an error; its message is shown to the user */
        void run() throws RetryLaterException, InterruptedException;
    }

    private CommandTrial() {}

    static Meaning meaning(String error) {
        if (PLAIN_REFUSAL.matcher(error).find()) {
            return Meaning.REFUSAL;
        }
        boolean passes = ErrorCode.of(error).isPassing()
                || !ErrorReplies.isForbidden(error)
                || PASSES.matcher(error).find();
        return passes ? Meaning.PASSES : Meaning.REFUSAL_IF_IT_STAYS;
    }

    /**
     * How the node refuses, as text for the user; null if it does not.
     *
     * @param command names what the attempt sends, without secrets
     * @throws RetryLaterException if that cannot be found out now
     */
    public static @Nullable String refusal(ServerAccess access, NodeAddress node, String command, Attempt attempt)
            throws RetryLaterException, InterruptedException {
        for (int tries = 1; ; tries++) {
            String why;
            try {
                attempt.run();
                return null;
            } catch (ErrorReplyException e) {
                why = String.valueOf(e.getMessage()).strip();
                Meaning meaning = meaning(e.error());
                if (meaning == Meaning.PASSES) {
                    throw new RetryLaterException(why, ErrorCode.of(e.error()));
                }
                if (meaning == Meaning.REFUSAL) {
                    return why;
                }
            } catch (RetryLaterException e) {
                if (!e.isConnectionLost() || !answers(access, node)) {
                    throw e;
                }
                why = node + " closes the connection when it gets " + command;
            }
            if (tries == TRIES) {
                return why;
            }
            Thread.sleep(PAUSE_MILLIS);
        }
    }

    private static boolean answers(ServerAccess access, NodeAddress node)
            throws RetryLaterException, InterruptedException {
        try (ServerConnection probe = access.probe(node)) {
            return !(probe.askOrError("PING") instanceof Reply.Failure failure && passes(failure));
        }
    }

    /** Whether the server may give another answer later. */
    public static boolean passes(Reply.Failure failure) {
        return meaning(failure.text()) == Meaning.PASSES;
    }

    /** For an {@link Attempt}: throws if the reply is an error. */
    public static void require(Reply reply, NodeAddress node, String command) {
        if (reply instanceof Reply.Failure failure) {
            throw new ErrorReplyException(node + " answered " + command + " with: " + failure.text(), failure.text());
        }
    }
}
