package dev.lockstep.spring.internal.connection;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettucePoolingClientConfiguration;

/**
 * Limits concurrent Redis transactions to the size of the application's configured pool. That protects the server's {@code maxclients}, and
 * bounds the retries of contended WATCHes. The limit is soft: a caller that cannot get a permit proceeds without one, rather than fail or
 * deadlock. Thread-safe.
 */
public final class TransactionLimit {

    private static final long STALL_MILLIS = 500;
    private static final int MAX_WAITS = 20;

    /** Unfair, like the pool. With a fair queue, each compare-and-set would wait behind others and then find its value changed. */
    private final Semaphore permits;

    private final AtomicLong releases = new AtomicLong();

    /** The value of {@link #releases} when a wait last saw no release at all; else -1. Callers then skip waiting until a release occurs. */
    private volatile long releasesAtStall = -1;

    /** @param maxActive not positive for no limit */
    TransactionLimit(int maxActive) {
        permits = new Semaphore(maxActive > 0 ? maxActive : Integer.MAX_VALUE);
    }

    public static TransactionLimit of(LettuceClientConfiguration configuration) {
        return new TransactionLimit(
                configuration instanceof LettucePoolingClientConfiguration pooled
                        ? pooled.getPoolConfig().getMaxTotal()
                        : 0);
    }

    /** Waits up to ten seconds while other transactions keep ending. Returns whether the caller must {@link #release}. */
    boolean acquire() {
        try {
            for (int waits = 0; waits < MAX_WAITS; waits++) {
                long releasesBefore = releases.get();
                if (permits.tryAcquire(releasesBefore == releasesAtStall ? 0 : STALL_MILLIS, TimeUnit.MILLISECONDS)) {
                    return true;
                }
                if (releases.get() == releasesBefore) {
                    releasesAtStall = releasesBefore;
                    break;
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    void release() {
        releases.incrementAndGet();
        permits.release();
    }
}
