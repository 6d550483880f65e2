package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.Failures;
import dev.lockstep.topology.internal.PollBudget;
import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisConnectionStateListener;
import io.lettuce.core.api.StatefulConnection;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The connection on which the topology watcher polls one server. After a loss it reconnects at once, and then with backoff. It can also
 * <em>redial</em>: replace a working connection, because DNS or a load balancer may now route the address to another server.
 *
 * <p>Confined to the watcher's thread, to which it hands Lettuce's events. Methods that return a due time return {@code Long.MAX_VALUE} if
 * nothing is scheduled.
 */
public final class ProbeConnection<C extends StatefulConnection<String, String>> {
    /* Lettuce's own reconnect is not used: it repeats commands, its pauses are longer than a failover, and it says nothing about why
     * it fails. A sentinel cuts the connections of the node that it promotes, at that very moment, so the first attempt follows
     * without a pause. */

    /** Lettuce's message if a handshake has failed before Lettuce asks for its result. The true reason is lost then. */
    static final String CAUSE_LOST_MESSAGE = "RedisHandshakeHandler not registered";

    private static final int MAX_FAILURES_WITHOUT_CAUSE = 5;

    /** Receives the connection's changes of state, on the watcher's thread. */
    public interface Listener<C> {
        void onConnected(C connection);

        void onDisconnected(Throwable cause);

        /** When the next attempt is due, after this many consecutive attempts. */
        long nextAttemptNanos(long lastAttemptNanos, int attempts);
    }

    private final Supplier<? extends CompletionStage<C>> opener;
    private final Executor watcherExecutor;
    private final Listener<C> listener;

    private record RetiredConnection(StatefulConnection<?, ?> connection, long retiredAtNanos) {}

    /**
     * Connections that a redial has replaced. They stay open briefly, or a least-connections load balancer would pick the same server
     * again.
     */
    private final Deque<RetiredConnection> retired = new ArrayDeque<>();

    private @Nullable C connection;
    /** An identity token of the connection attempt in progress; null if there is none. */
    private @Nullable Object currentAttempt;

    private boolean closed;
    private int failuresWithoutCause;
    private int attempts;
    private int redials;
    private long attemptedAtNanos;
    private boolean retryNow = true;

    public ProbeConnection(
            Supplier<? extends CompletionStage<C>> opener, Executor watcherExecutor, Listener<C> listener) {
        this.opener = opener;
        this.watcherExecutor = watcherExecutor;
        this.listener = listener;
    }

    /** The open connection; null while there is none. */
    public @Nullable C connection() {
        return connection;
    }

    /** Starts connecting if there is no connection and the backoff has elapsed. Returns the time at which to call again. */
    public long connectIfDue(long nowNanos) {
        while (!retired.isEmpty() && nowNanos - retired.getFirst().retiredAtNanos >= PollBudget.MISMATCH_LINGER_NANOS) {
            discard(retired.removeFirst().connection);
        }
        if (closed || connection != null || currentAttempt != null) {
            return Long.MAX_VALUE;
        }
        long dueNanos = listener.nextAttemptNanos(attemptedAtNanos, attempts);
        if (!retryNow && nowNanos - dueNanos < 0) {
            return dueNanos;
        }
        retryNow = false;
        attempts++;
        return dial(nowNanos);
    }

    /**
     * Starts a redial if its backoff has elapsed. The current connection stays in use until the new one is open. Returns the time at which
     * to call again.
     */
    public long redial(long nowNanos) {
        if (closed || connection == null || currentAttempt != null) {
            return Long.MAX_VALUE;
        }
        long dueNanos = listener.nextAttemptNanos(attemptedAtNanos, Math.max(1, redials));
        if (nowNanos - dueNanos < 0) {
            return dueNanos;
        }
        redials++;
        return dial(nowNanos);
    }

    private long dial(long nowNanos) {
        attemptedAtNanos = nowNanos;
        Object attempt = new Object();
        currentAttempt = attempt;
        CompletionStage<C> opening;
        try {
            opening = opener.get();
        } catch (RuntimeException e) {
            opening = CompletableFuture.failedFuture(e);
        }
        opening.whenComplete(
                (opened, failure) -> watcherExecutor.execute(() -> onAttemptCompleted(attempt, opened, failure)));
        return Long.MAX_VALUE;
    }

    /** Skips the backoff if disconnected. Called when another connection to this server has succeeded. */
    public void retryNow() {
        retryNow = connection == null;
    }

    /** Called when the server has replied, so that the next loss is followed by an immediate reconnect. */
    public void resetBackoff() {
        attempts = 0;
    }

    /** Called when the address leads to the expected server. */
    public void resetRedialBackoff() {
        redials = 0;
    }

    /** Gives the connection up, so that a new one is made. */
    public void drop(Throwable cause) {
        C old = connection;
        connection = null;
        if (old != null) {
            discard(old);
            reportLoss(cause);
        }
    }

    public void close() {
        closed = true;
        currentAttempt = null;
        retired.forEach(each -> discard(each.connection));
        retired.clear();
        if (connection != null) {
            discard(connection);
            connection = null;
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private void onAttemptCompleted(Object attempt, @Nullable C opened, @Nullable Throwable failure) {
        if (currentAttempt != attempt) {
            if (opened != null) {
                discard(opened);
            }
            return;
        }
        currentAttempt = null;
        // This attempt was a redial: keep the existing connection if it failed, and retire that connection otherwise.
        if (connection != null) {
            if (opened == null) {
                return;
            }
            retired.add(new RetiredConnection(connection, attemptedAtNanos));
        }
        if (failure != null
                && Causes.rootMessage(failure).contains(CAUSE_LOST_MESSAGE)
                && ++failuresWithoutCause < MAX_FAILURES_WITHOUT_CAUSE) {
            retryNow = true; // the next attempt will most likely show the reason
            return;
        }
        failuresWithoutCause = 0;
        if (opened == null) {
            listener.onDisconnected(
                    failure == null
                            ? new Failures.ConnectionFailed(Message.of("topology.problem.not-connected"), null)
                            : failure);
            return;
        }
        connection = opened;
        opened.addListener(new RedisConnectionStateListener() {
            @Override
            public void onRedisDisconnected(RedisChannelHandler<?, ?> channel) {
                watcherExecutor.execute(() -> onChannelClosed(opened));
            }
        });
        if (opened.isOpen()) {
            listener.onConnected(opened);
        } else {
            onChannelClosed(opened);
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private void onChannelClosed(C closedConnection) {
        if (connection == closedConnection) {
            connection = null;
            discard(closedConnection);
            reportLoss(new Failures.ConnectionFailed(Message.of("topology.problem.connection-lost"), null));
        }
    }

    private void reportLoss(Throwable cause) {
        retryNow = attempts == 0;
        listener.onDisconnected(cause);
    }

    /** Does not wait for the close, which may take long on a half-open socket. */
    private static void discard(StatefulConnection<?, ?> connection) {
        var _ = connection.closeAsync();
    }
}
