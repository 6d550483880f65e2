package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.TopologyException.Kind;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.NameResolver;
import dev.lockstep.topology.internal.ProblemText;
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
 * @param text a user-facing message with advice, in which "it" is the server
 * @param permanent whether retrying soon cannot help
 * @param cause the specific reason, such as a refused connection, for code that must distinguish them
 */
public record Problem(Kind kind, String text, boolean permanent, ProblemCause cause) {

    public static final Problem NOT_POLLED =
            temporary(Kind.UNREACHABLE, Node.NOT_ASKED).withCause(ProblemCause.NOT_POLLED);

    /** Used for an address that has replied before, which is why its text has no hint about TLS settings. */
    public static final Problem CLOSES_NEW_CONNECTIONS =
            temporary(Kind.UNREACHABLE, "it closes new connections, as a proxy does that has no server behind it");

    /** The reason for closing a connection on which a poll got no reply. */
    public static final class PollTimeoutException extends RedisConnectionException {
        private static final long serialVersionUID = 1L;

        public PollTimeoutException() {
            super(ProblemText.TIMED_OUT);
        }
    }

    public static Problem permanent(Kind kind, String text) {
        return new Problem(kind, text, /* permanent= */ true, ProblemCause.OTHER);
    }

    public static Problem temporary(Kind kind, String text) {
        return new Problem(kind, text, /* permanent= */ false, ProblemCause.OTHER);
    }

    public Problem withCause(ProblemCause specificCause) {
        return new Problem(kind, text, permanent, specificCause);
    }

    /** Adds what DNS has to do with a server that is out of reach. */
    public Problem withDnsDetails(NodeAddress address) {
        return cause.isOutOfReach() ? new Problem(kind, text + NameResolver.describe(address), permanent, cause) : this;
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
                        "it was not asked, since " + cause.getMessage());
            }
            if (cause instanceof UnknownHostException || cause instanceof UnresolvedAddressException) {
                return permanent(Kind.UNREACHABLE, ProblemText.UNRESOLVED).withCause(ProblemCause.UNKNOWN_HOST);
            }
            if (cause instanceof ConnectException
                    && String.valueOf(cause.getMessage()).contains("refused")) {
                return permanent(Kind.UNREACHABLE, ProblemText.REFUSED + " (connection refused)")
                        .withCause(ProblemCause.CONNECTION_REFUSED);
            }
            if (cause instanceof TimeoutException) { // of the JDK, without a message
                return timeout(style);
            }
            if (cause instanceof RedisCommandTimeoutException) {
                return timeout(style);
            }
            if (cause instanceof ClosedChannelException) { // has no message
                return temporary(Kind.UNREACHABLE, "the connection was cut");
            }
            if (cause instanceof PollTimeoutException) {
                return temporary(Kind.UNREACHABLE, ProblemText.TIMED_OUT).withCause(ProblemCause.TIMEOUT);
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
            return permanent(
                    Kind.TLS,
                    "it does not speak the Redis protocol in plain text; if it wants TLS, " + style.tlsMismatchHint());
        }
        if (isClosedDuringHandshake(failure)) {
            return temporary(
                    Kind.UNREACHABLE,
                    CLOSES_NEW_CONNECTIONS.text + "; if " + (style.tls() ? "that port has no TLS, " : "it wants TLS, ")
                            + style.tlsMismatchHint());
        }
        return temporary(Kind.UNREACHABLE, text).withCause(classify(text));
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
            return permanent(
                    Kind.TLS,
                    "its certificate does not name this IP address (" + text + "). If all nodes share one host name,"
                            + " add addressTranslation=*=NAME to the URI; else check caFile and verifyPeer");
        }
        String message = text.contains("not an SSL/TLS record")
                ? "it does not speak TLS; give its TLS port, or " + style.tlsMismatchHint()
                : "the TLS handshake failed (" + text + "); check caFile, certFile, keyFile and verifyPeer";
        return permanent(Kind.TLS, message);
    }

    /** What an error reply means. */
    static Problem ofReply(String reply, boolean sentinel) {
        Kind authentication = sentinel ? Kind.SENTINEL_AUTHENTICATION : Kind.AUTHENTICATION;
        String credentialOptions =
                sentinel ? "sentinelPassword (and sentinelUsername)" : "the password (and user) of the data nodes";
        ErrorCode code = ErrorCode.of(reply);
        if (code == ErrorCode.NOAUTH) {
            return permanent(authentication, "it wants a password and none was given; give " + credentialOptions);
        }
        if (code == ErrorCode.WRONGPASS || reply.toLowerCase(Locale.ROOT).startsWith("err invalid password")) {
            return permanent(
                    authentication,
                    "it refuses the credentials (" + abbreviate(reply) + "); check " + credentialOptions);
        }
        if (code == ErrorCode.NOPERM) {
            return permanent(
                    authentication,
                    "its user may not run what Lockstep needs (" + abbreviate(reply) + "); grant "
                            + (sentinel
                                    ? "+sentinel +psubscribe +hello"
                                    : "+info +hello, and in a cluster +cluster|nodes"));
        }
        if (reply.startsWith("ERR SELECT is not allowed") || reply.startsWith("ERR DB index is out of range")) {
            return permanent(Kind.WRONG_SERVER, "it has no such database (" + abbreviate(reply) + "); use database 0");
        }
        if (sentinel
                && reply.startsWith("ERR unknown command")
                && reply.toLowerCase(Locale.ROOT).contains("sentinel")) {
            return permanent(
                    Kind.WRONG_SERVER,
                    "it is a data node, not a sentinel; give the address of a sentinel (usually port 26379)"
                            + " or use redis:// for a single server");
        }
        return temporary(Kind.UNREACHABLE, "it answers " + abbreviate(reply)).withCause(classify(reply));
    }

    /** The problem of a server whose mode is not the expected one; null if the mode fits, or is not reported. */
    public static @Nullable Problem ofModeMismatch(@Nullable String mode, boolean cluster) {
        String text = null;
        if ("sentinel".equals(mode)) {
            text = "it is a sentinel, not a data node; use redis-sentinel://host:26379#name for sentinels";
        } else if ("cluster".equals(mode) && !cluster) {
            text = "it is a node of a Redis Cluster; use redis-cluster:// for a cluster";
        } else if (cluster && mode != null && !mode.equals("cluster")) {
            text = "it is not a node of a Redis Cluster (its cluster support is disabled); use"
                    + " redis://host:port for a single server or redis-sentinel://host:26379#name for sentinels";
        }
        return text == null ? null : permanent(Kind.WRONG_SERVER, text);
    }

    /** The problem of a server that has not answered in time. */
    public static Problem timeout(ConnectionStyle style) {
        // A server without TLS takes the handshake for an unfinished command and waits for the rest of it
        String hint = style.tls() ? "; if that port has no TLS, " + style.tlsMismatchHint() : "";
        return temporary(Kind.UNREACHABLE, ProblemText.TIMED_OUT + hint).withCause(ProblemCause.TIMEOUT);
    }

    public static Problem temporarilyUnreachable(String message) {
        return temporary(Kind.UNREACHABLE, message);
    }

    private static String abbreviate(String reply) {
        return reply.length() > 120 ? reply.substring(0, 120) + "…" : reply;
    }
}
