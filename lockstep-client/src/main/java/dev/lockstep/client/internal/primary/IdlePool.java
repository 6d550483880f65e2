package dev.lockstep.client.internal.primary;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The idle connections of one kind to one primary. The newest is reused first, so that a surplus expires. Thread-safe. */
public final class IdlePool<T> {

    static final int MAX_SIZE = 512;
    /** Up to this many idle connections get the long core timeout. Any further ones get the short surplus timeout. */
    static final int CORE_SIZE = 8;

    /** Long, since an open connection stays logged in while a rotated password is being deployed. */
    static final long CORE_TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(30);

    static final long SURPLUS_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** A connection, and when it was last used. */
    public record Idle<T>(T connection, long idleSinceNanos) {}

    private final Consumer<T> closer;

    @GuardedBy("this")
    private final Deque<Idle<T>> idle = new ArrayDeque<>();

    @GuardedBy("this")
    private boolean closed;

    /** @param closer is called without this pool's lock */
    public IdlePool(Consumer<T> closer) {
        this.closer = closer;
    }

    /** Closes the connection if the pool is full or closed. */
    public void offer(T connection, long idleSinceNanos) {
        synchronized (this) {
            if (!closed && idle.size() < MAX_SIZE) {
                idle.push(new Idle<>(connection, idleSinceNanos));
                return;
            }
        }
        closer.accept(connection);
    }

    /** Takes the newest usable connection, and closes the unusable ones before it. */
    public @Nullable Idle<T> poll(Predicate<T> isUsable) {
        for (Idle<T> newest = poll(); newest != null; newest = poll()) {
            if (isUsable.test(newest.connection)) {
                return newest;
            }
            closer.accept(newest.connection);
        }
        return null;
    }

    private synchronized @Nullable Idle<T> poll() {
        return idle.poll();
    }

    public void evictExpired(long nowNanos) {
        for (T expired = pollExpired(nowNanos); expired != null; expired = pollExpired(nowNanos)) {
            closer.accept(expired);
        }
    }

    private synchronized @Nullable T pollExpired(long nowNanos) {
        long timeoutNanos = idle.size() > CORE_SIZE ? SURPLUS_TIMEOUT_NANOS : CORE_TIMEOUT_NANOS;
        return !idle.isEmpty() && nowNanos - idle.getLast().idleSinceNanos >= timeoutNanos
                ? idle.removeLast().connection
                : null;
    }

    public void clear() {
        poll(any -> false);
    }

    public void close() {
        synchronized (this) {
            closed = true;
        }
        clear();
    }
}
