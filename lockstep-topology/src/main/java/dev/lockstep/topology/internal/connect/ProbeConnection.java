package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.PollBudget;
import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisConnectionException;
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
 * A probe's connection, which reopens after a loss: at once, and then after growing pauses.
 *
 * <p>Belongs to the watcher's thread, and passes Lettuce's events to that thread.
 */
public final class ProbeConnection<C extends StatefulConnection<String, String>> {
    /* Lettuce's own reconnect is not used: it repeats commands, its pauses are longer than a failover, and it says nothing about why
     * it fails. A sentinel cuts the connections of the node that it promotes, at that very moment, so the first attempt follows
     * without a pause. */

    /** Lettuce's message if a handshake has failed before Lettuce asks for its result. The true reason is lost then. */
    static final String REASON_LOST = "RedisHandshakeHandler not registered";

    private static final int MOST_WITHOUT_REASON = 5;

    /** Receives the connection's changes of state, on the watcher's thread. */
    public interface Events<C> {
        void up(C connection);

        void down(Throwable why);

        /** When the next attempt is due, after this many in a row of which the last began at {@code last}. */
        long nextAttempt(long last, int attempts);
    }

    private final Supplier<? extends CompletionStage<C>> opener;
    private final Executor owner;
    private final Events<C> events;

    private record Left(StatefulConnection<?, ?> connection, long at) {}

    /** See {@link PollBudget#MISS_STAYS}. */
    private final Deque<Left> left = new ArrayDeque<>();

    private @Nullable C connection;
    private @Nullable Object attempt;
    private boolean closed;
    private int withoutReason;
    private int attempts;
    private int redials;
    private long attemptedAt;
    private boolean retryNow = true;

    public ProbeConnection(Supplier<? extends CompletionStage<C>> opener, Executor owner, Events<C> events) {
        this.opener = opener;
        this.owner = owner;
        this.events = events;
    }

    /** The open connection; null while there is none. */
    public @Nullable C connection() {
        return connection;
    }

    /** Begins to connect if it is time to. Returns when to call again. */
    public long duty(long now) {
        while (!left.isEmpty() && now - left.getFirst().at >= PollBudget.MISS_STAYS) {
            discard(left.removeFirst().connection);
        }
        if (closed || connection != null || attempt != null) {
            return Long.MAX_VALUE;
        }
        long next = events.nextAttempt(attemptedAt, attempts);
        if (!retryNow && now - next < 0) {
            return next;
        }
        retryNow = false;
        attempts++;
        return dial(now);
    }

    /**
     * Dials the address again if it is time to, since it may lead to another server by now. The present connection stays until the new
     * one is open. Returns when to call again.
     */
    public long redial(long now) {
        if (closed || connection == null || attempt != null) {
            return Long.MAX_VALUE;
        }
        long next = events.nextAttempt(attemptedAt, Math.max(1, redials));
        if (now - next < 0) {
            return next;
        }
        redials++;
        return dial(now);
    }

    private long dial(long now) {
        attemptedAt = now;
        Object mine = new Object();
        attempt = mine;
        CompletionStage<C> opening;
        try {
            opening = opener.get();
        } catch (RuntimeException e) {
            opening = CompletableFuture.failedFuture(e);
        }
        opening.whenComplete((opened, failure) -> owner.execute(() -> done(mine, opened, failure)));
        return Long.MAX_VALUE;
    }

    /** Makes the next attempt due at once, since somebody else has got a connection. */
    public void retryNow() {
        retryNow = connection == null;
    }

    /** Notes that the server has answered, so that the next loss is followed by an attempt at once. */
    public void healthy() {
        attempts = 0;
    }

    /** Notes that the address leads where it should, so that the next search begins with short pauses. */
    public void found() {
        redials = 0;
    }

    /** Gives the connection up, so that a new one is made. */
    public void drop(Throwable why) {
        C old = connection;
        connection = null;
        if (old != null) {
            discard(old);
            lost(why);
        }
    }

    public void close() {
        closed = true;
        attempt = null;
        left.forEach(each -> discard(each.connection));
        left.clear();
        if (connection != null) {
            discard(connection);
            connection = null;
        }
    }

    private void done(Object mine, @Nullable C opened, @Nullable Throwable failure) {
        if (attempt != mine) {
            if (opened != null) {
                discard(opened);
            }
            return;
        }
        attempt = null;
        if (connection != null) {
            if (opened == null) {
                return;
            }
            left.add(new Left(connection, attemptedAt));
        }
        if (failure != null
                && Causes.rootText(failure).contains(REASON_LOST)
                && ++withoutReason < MOST_WITHOUT_REASON) {
            retryNow = true; // the next attempt will most likely show the reason
            return;
        }
        withoutReason = 0;
        if (opened == null) {
            events.down(failure == null ? new RedisConnectionException("no connection") : failure);
            return;
        }
        connection = opened;
        opened.addListener(new RedisConnectionStateListener() {
            @Override
            public void onRedisDisconnected(RedisChannelHandler<?, ?> channel) {
                owner.execute(() -> disconnected(opened));
            }
        });
        if (opened.isOpen()) {
            events.up(opened);
        } else {
            disconnected(opened);
        }
    }

    private void disconnected(C which) {
        if (connection == which) {
            connection = null;
            discard(which);
            lost(new RedisConnectionException("the connection was cut"));
        }
    }

    private void lost(Throwable why) {
        retryNow = attempts == 0;
        events.down(why);
    }

    /** Does not wait for the close, which may take long on a half-open socket. */
    private static void discard(StatefulConnection<?, ?> connection) {
        CompletableFuture<Void> unused = connection.closeAsync();
    }
}
