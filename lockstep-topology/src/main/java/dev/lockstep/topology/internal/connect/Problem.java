package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.TopologyException.Kind;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.NameResolver;
import dev.lockstep.topology.internal.config.Credentials;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisConnectionException;
import java.net.ConnectException;
import java.net.UnknownHostException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.UnresolvedAddressException;
import java.util.Locale;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Why one Redis server or sentinel cannot be used, derived from a connection failure or an error reply.
 *
 * @param kind the broad category, such as authentication or TLS
 * @param message a user-facing text with advice, which follows the name of the server
 * @param permanent whether retrying soon cannot help
 * @param cause the specific reason, such as a refused connection, for code that must distinguish them
 */
public record Problem(Kind kind, Message message, boolean permanent, ProblemCause cause) {

    public static final Problem NOT_POLLED = temporary(Kind.UNREACHABLE, Message.of("topology.problem.not-polled"))
            .withCause(ProblemCause.NOT_POLLED);

    /** Used for an address that has replied before, which is why its text has no hint about TLS settings. */
    public static final Problem CLOSES_NEW_CONNECTIONS =
            temporary(Kind.UNREACHABLE, Message.of("topology.problem.closes-connections"));

    private static final Message TIMED_OUT = Message.of("topology.problem.timeout");

    /** The reason for closing a connection on which a poll got no reply. */
    public static final class PollTimeoutException extends RedisConnectionException {
        public PollTimeoutException() {
            super(TIMED_OUT.toString());
        }
    }

    public static Problem permanent(Kind kind, Message message) {
        return new Problem(kind, message, /* permanent= */ true, ProblemCause.OTHER);
    }

    public static Problem temporary(Kind kind, Message message) {
        return new Problem(kind, message, /* permanent= */ false, ProblemCause.OTHER);
    }

    public Problem withCause(ProblemCause specificCause) {
        return new Problem(kind, message, permanent, specificCause);
    }

    /** The message in English. */
    public String text() {
        return message.toString();
    }

    /** Adds what DNS has to do with a server that is out of reach. */
    public Problem withDnsDetails(NodeAddress address) {
        return cause.isOutOfReach()
                ? new Problem(
                        kind, Message.join(Separator.NONE, message, NameResolver.describe(address)), permanent, cause)
                : this;
    }

    /** Classifies a Lettuce exception from a connection to a data node or a sentinel. */
    public static Problem of(Throwable failure, ConnectionStyle style) {
        for (Throwable cause : Causes.of(failure)) {
            if (cause instanceof RedisCommandExecutionException) {
                return ofReply(String.valueOf(cause.getMessage()), style.sentinel());
            }
            if (cause instanceof Credentials.Failure) {
                return temporary(
                        style.sentinel() ? Kind.SENTINEL_AUTHENTICATION : Kind.AUTHENTICATION,
                        Message.of("topology.problem.no-credentials", Message.from(cause)));
            }
            if (cause instanceof UnknownHostException || cause instanceof UnresolvedAddressException) {
                return permanent(Kind.UNREACHABLE, Message.of("topology.problem.unknown-host"))
                        .withCause(ProblemCause.UNKNOWN_HOST);
            }
            if (cause instanceof ConnectException
                    && String.valueOf(cause.getMessage()).contains("refused")) {
                return permanent(Kind.UNREACHABLE, Message.of("topology.problem.refused"))
                        .withCause(ProblemCause.CONNECTION_REFUSED);
            }
            if (cause instanceof TimeoutException || cause instanceof RedisCommandTimeoutException) {
                return timeout(style);
            }
            if (cause instanceof ClosedChannelException) { // has no message
                return temporary(Kind.UNREACHABLE, Message.of("topology.problem.connection-lost"));
            }
            if (cause instanceof PollTimeoutException) {
                return temporary(Kind.UNREACHABLE, TIMED_OUT).withCause(ProblemCause.TIMEOUT);
            }
            if (cause instanceof SSLException
                    && !String.valueOf(cause.getMessage()).contains("timed out")) {
                return ofTls(String.valueOf(cause.getMessage()), style);
            }
        }
        String text = Causes.rootMessage(failure);
        if (text.contains("timed out")) { // from Netty or the operating system
            return timeout(style);
        }
        if (!style.tls() && text.contains("nvalid first byte")) {
            return permanent(Kind.TLS, Message.of("topology.problem.not-resp", style.tlsMismatchHint()));
        }
        if (isClosedDuringHandshake(failure)) {
            return temporary(
                    Kind.UNREACHABLE,
                    Message.join(Separator.SEMICOLON, CLOSES_NEW_CONNECTIONS.message, tlsHint(style)));
        }
        return temporary(Kind.UNREACHABLE, Causes.localizableRootMessage(failure))
                .withCause(classify(text));
    }

    private static Message tlsHint(ConnectionStyle style) {
        return style.tls()
                ? Message.of("topology.tls.if-disabled", style.tlsMismatchHint())
                : Message.of("topology.tls.if-required", style.tlsMismatchHint());
    }

    /** Classifies a server's error reply or a message of the operating system. */
    private static ProblemCause classify(String error) {
        if (error.contains("BUSY ") && error.contains(" KILL")) {
            return error.contains("FUNCTION KILL") ? ProblemCause.BUSY_FUNCTION : ProblemCause.BUSY_SCRIPT;
        }
        if (ErrorReplies.isMaxClients(error)) {
            return ProblemCause.MAX_CLIENTS;
        }
        String lowerCase = error.toLowerCase(Locale.ROOT);
        return lowerCase.contains("no route to host") || lowerCase.contains("unreachable")
                ? ProblemCause.NO_ROUTE
                : ProblemCause.OTHER;
    }

    /** Whether the other side has closed a new connection during the handshake. */
    public static boolean isClosedDuringHandshake(Throwable failure) {
        String text = Causes.rootMessage(failure);
        return text.contains("closed prematurely")
                || text.contains(ProbeConnection.CAUSE_LOST_MESSAGE)
                || text.contains("Connection reset");
    }

    private static Problem ofTls(String text, ConnectionStyle style) {
        if (text.contains("No subject alternative names")) {
            return permanent(Kind.TLS, Message.of("topology.tls.ip-not-in-certificate", text));
        }
        Message message = text.contains("not an SSL/TLS record")
                ? Message.of("topology.tls.not-enabled", style.tlsMismatchHint())
                : Message.of("topology.tls.handshake-failed", text);
        return permanent(Kind.TLS, message);
    }

    /** What an error reply means. */
    static Problem ofReply(String reply, boolean sentinel) {
        Kind authentication = sentinel ? Kind.SENTINEL_AUTHENTICATION : Kind.AUTHENTICATION;
        Message credentialOptions = sentinel
                ? Message.of("topology.credentials.of-sentinels")
                : Message.of("topology.credentials.of-data-nodes");
        ErrorCode code = ErrorCode.of(reply);
        if (code == ErrorCode.NOAUTH) {
            return permanent(authentication, Message.of("topology.problem.password-required", credentialOptions));
        }
        if (code == ErrorCode.WRONGPASS || reply.toLowerCase(Locale.ROOT).startsWith("err invalid password")) {
            return permanent(
                    authentication,
                    Message.of("topology.problem.wrong-password", abbreviate(reply), credentialOptions));
        }
        if (code == ErrorCode.NOPERM) {
            return permanent(
                    authentication,
                    sentinel
                            ? Message.of("topology.problem.sentinel-permission", abbreviate(reply))
                            : Message.of("topology.problem.node-permission", abbreviate(reply)));
        }
        if (reply.startsWith("ERR SELECT is not allowed") || reply.startsWith("ERR DB index is out of range")) {
            return permanent(Kind.WRONG_SERVER, Message.of("topology.problem.no-such-database", abbreviate(reply)));
        }
        if (sentinel
                && reply.startsWith("ERR unknown command")
                && reply.toLowerCase(Locale.ROOT).contains("sentinel")) {
            return permanent(Kind.WRONG_SERVER, Message.of("topology.problem.not-a-sentinel"));
        }
        return temporary(Kind.UNREACHABLE, Message.of("topology.problem.error-reply", abbreviate(reply)))
                .withCause(classify(reply));
    }

    /** The problem of a server whose mode is not the expected one; null if the mode fits, or is not reported. */
    public static @Nullable Problem ofModeMismatch(@Nullable String mode, boolean cluster) {
        Message text = null;
        if ("sentinel".equals(mode)) {
            text = Message.of("topology.problem.is-sentinel");
        } else if ("cluster".equals(mode) && !cluster) {
            text = Message.of("topology.problem.is-cluster");
        } else if (cluster && mode != null && !mode.equals("cluster")) {
            text = Message.of("topology.problem.not-a-cluster");
        }
        return text == null ? null : permanent(Kind.WRONG_SERVER, text);
    }

    /** The problem of a server that has not answered in time. */
    public static Problem timeout(ConnectionStyle style) {
        // A server without TLS takes the handshake for an unfinished command and waits for the rest of it
        Message hint = style.tls() ? tlsHint(style) : Message.EMPTY;
        return temporary(Kind.UNREACHABLE, Message.join(Separator.SEMICOLON, TIMED_OUT, hint))
                .withCause(ProblemCause.TIMEOUT);
    }

    private static String abbreviate(String reply) {
        return reply.length() > 120 ? reply.substring(0, 120) + "…" : reply;
    }
}
