package dev.lockstep.spring.internal.database.group;

import dev.lockstep.readthrough.ReadThrough;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Opens a database-backed cache lazily, since the database may still be migrating or briefly unreachable.
 *
 * <p>Opening takes connections from the pool. The first attempt runs on the caller's thread during startup. Later ones get their own
 * thread, since the callers may hold all connections by then.
 */
public final class CacheOpener {

    /** The cache in Redis, and the database that its values are loaded from. */
    public record OpenCache(ReadThrough<Object, Object> readThrough, ValueSource source) {}

    /** How long a caller that may hold a connection waits for an attempt, counted from the attempt's start. */
    private static final long OPEN_WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private record Attempt(CompletableFuture<OpenCache> result, long startNanos) {}

    private final Supplier<OpenCache> opener;
    private volatile @Nullable OpenCache opened;
    private volatile @Nullable RuntimeException lastFailure;
    private @Nullable Attempt lastAttempt;

    /** @param opener is called again after a failure */
    CacheOpener(Supplier<OpenCache> opener) {
        this.opener = opener;
    }

    /**
     * Returns the cache, and opens it if necessary.
     *
     * @throws DataAccessResourceFailureException if the database is unreachable, or the wait of a caller that may hold a connection times
     *     out
     */
    public OpenCache get() {
        OpenCache cache = opened;
        if (cache == null) {
            cache = await(OPEN_WAIT_NANOS);
        }
        if (cache == null) {
            throw new DataAccessResourceFailureException(
                    "The database cache is not initialized yet: the database was unavailable at startup, and"
                            + " initialization is still waiting for a pooled connection. Retry the transaction");
        }
        return cache;
    }

    /** Like {@link #get}, but a caller that may hold a connection gets null instead of waiting. Such a reader bypasses the cache. */
    public @Nullable OpenCache getOrNull() {
        OpenCache cache = opened;
        return cache == null ? await(/* limitNanos= */ 0) : cache;
    }

    /** Describes how the cache is following the database's change log, for health details. Contacts no server. */
    public String describeFollowStatus() {
        OpenCache opened = this.opened;
        if (opened == null && lastFailure instanceof IllegalStateException misconfiguration) {
            return "initialization failed, so cache calls fail. Cause: " + misconfiguration.getMessage();
        }
        return opened == null
                ? "not initialized yet, because the database was unavailable"
                : opened.readThrough()
                        .followStatus()
                        .map(String::valueOf)
                        .orElse("invalidation from the database change log is off, because the cache is in migration"
                                + " mode (database=prepare)");
    }

    /** What the values of each method depend on, as far as their loads have shown. */
    public Map<String, String> plans() {
        OpenCache cache = opened;
        return cache == null ? Map.of() : cache.readThrough().plans();
    }

    /** Completes when the cache is open, or this attempt has failed. */
    public CompletableFuture<OpenCache> openAsync() {
        return getOrStartAttempt().result();
    }

    /** Waits for the current attempt. A thread that may hold a connection, which the attempt may need, gets null after the time limit. */
    private @Nullable OpenCache await(long limitNanos) {
        Attempt attempt = getOrStartAttempt();
        // Use a copy, so that the timeout does not complete the shared future.
        CompletableFuture<@Nullable OpenCache> result = attempt.result().thenApply(open -> open);
        boolean mayHoldConnection = TransactionSynchronizationManager.isSynchronizationActive()
                || !TransactionSynchronizationManager.getResourceMap().isEmpty();
        if (mayHoldConnection) {
            long remainingNanos = attempt.startNanos() + limitNanos - System.nanoTime();
            result = result.completeOnTimeout(null, remainingNanos, TimeUnit.NANOSECONDS);
        }
        try {
            return result.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    private Attempt getOrStartAttempt() {
        Attempt next = new Attempt(new CompletableFuture<>(), System.nanoTime());
        Executor executor;
        synchronized (this) {
            if (lastAttempt != null && !lastAttempt.result().isCompletedExceptionally()) {
                return lastAttempt;
            }
            // The first attempt runs inline: another thread could not get the beans that this one is creating.
            executor = lastAttempt == null ? Runnable::run : CacheOpener::runInBackground;
            lastAttempt = next;
        }
        next.result().completeAsync(this::open, executor);
        return next;
    }

    private OpenCache open() {
        try {
            OpenCache open = opener.get();
            opened = open;
            return open;
        } catch (RuntimeException e) {
            lastFailure = e;
            throw e;
        }
    }

    public static void runInBackground(Runnable work) {
        Thread.ofPlatform().name("lockstep-cache-opening").daemon().start(work);
    }
}
