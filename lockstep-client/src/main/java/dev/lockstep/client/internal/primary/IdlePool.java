package dev.lockstep.client.internal.primary;

import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The idle connections of one kind to one primary. The newest is reused first, so that a surplus expires. Lock-free. */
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

    private final Deque<Idle<T>> idle = new ConcurrentLinkedDeque<>();
    private final AtomicInteger size = new AtomicInteger();
    private volatile boolean closed;

    public IdlePool(Consumer<T> closer) {
        this.closer = closer;
    }

    public void offer(T connection, long idleSinceNanos) {
        if (size.incrementAndGet() > MAX_SIZE) {
            size.decrementAndGet();
            closer.accept(connection);
            return;
        }
        idle.push(new Idle<>(connection, idleSinceNanos));
        if (closed) {
            clear();
        }
    }

    /** Takes the newest usable connection, and closes the unusable ones before it. */
    public @Nullable Idle<T> poll(Predicate<T> isUsable) {
        for (Idle<T> newest = idle.poll(); newest != null; newest = idle.poll()) {
            size.decrementAndGet();
            if (isUsable.test(newest.connection)) {
                return newest;
            }
            closer.accept(newest.connection);
        }
        return null;
    }

    public void evictExpired(long nowNanos) {
        for (Idle<T> oldest = idle.peekLast(); oldest != null; oldest = idle.peekLast()) {
            long timeoutNanos = size.get() > CORE_SIZE ? SURPLUS_TIMEOUT_NANOS : CORE_TIMEOUT_NANOS;
            if (nowNanos - oldest.idleSinceNanos < timeoutNanos) {
                return;
            }
            if (idle.removeLastOccurrence(oldest)) {
                size.decrementAndGet();
                closer.accept(oldest.connection);
            }
        }
    }

    public void clear() {
        poll(_ -> false);
    }

    public void close() {
        closed = true;
        clear();
    }
}
