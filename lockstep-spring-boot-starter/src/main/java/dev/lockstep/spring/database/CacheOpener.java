package dev.lockstep.spring.database;

import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.spring.database.LockstepDatabaseProperties.Level;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Opens a cache when it is first needed: the database may still be migrated, or be away for a moment.
 *
 * <p>Opening takes connections from the pool. The first attempt belongs to the application's start. Later ones have a thread of their
 * own, since the callers may hold all connections by then.
 */
final class CacheOpener {

    /** An open cache. */
    record OpenCache(ReadThrough<Object, Object> values, ValueSource source) {}

    /** How long after the start of an attempt callers that hold connections still wait for it. */
    private static final long PATIENCE = TimeUnit.SECONDS.toNanos(1);

    private record Attempt(CompletableFuture<OpenCache> result, long began) {}

    private final Level level;
    private final Supplier<OpenCache> opener;
    private volatile @Nullable OpenCache parts;
    private volatile @Nullable RuntimeException failure;
    private @Nullable Attempt last;

    /** @param opener is called again after a failure */
    CacheOpener(Level level, Supplier<OpenCache> opener) {
        this.level = level;
        this.opener = opener;
    }

    Level level() {
        return level;
    }

    /**
     * The open cache.
     *
     * @throws DataAccessResourceFailureException if the database is away, or the caller has to give its connection back first
     */
    OpenCache get() {
        OpenCache known = parts;
        if (known == null) {
            known = await(PATIENCE);
        }
        if (known == null) {
            throw new DataAccessResourceFailureException(
                    "A cache is not open yet: its database was away when the application"
                            + " started, and it now waits for a connection from the pool. Repeat the transaction");
        }
        return known;
    }

    /** For a reader, which can do without the cache: null if it is not open, and the caller may hold a connection. */
    @Nullable
    OpenCache find() {
        OpenCache known = parts;
        return known == null ? await(0) : known;
    }

    /** How it follows the database's log, in words. Asks no server. */
    String following() {
        OpenCache parts = this.parts;
        if (parts == null && failure instanceof IllegalStateException wrong) {
            return "not open, so its calls fail: " + wrong.getMessage();
        }
        return parts == null
                ? "not open, since its database was away"
                : parts.values().followStatus().map(String::valueOf).orElse("follows no log on prepare");
    }

    /** Completes when the cache is open, or this attempt has failed. */
    CompletableFuture<OpenCache> later() {
        return attempt().result();
    }

    private @Nullable OpenCache await(long patience) {
        Attempt attempt = attempt();
        CompletableFuture<@Nullable OpenCache> result = attempt.result().thenApply(open -> open);
        if (TransactionSynchronizationManager.isSynchronizationActive()
                || !TransactionSynchronizationManager.getResourceMap().isEmpty()) {
            result = result.completeOnTimeout(
                    null, attempt.began() + patience - System.nanoTime(), TimeUnit.NANOSECONDS);
        }
        try {
            return result.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    private Attempt attempt() {
        Attempt next = new Attempt(new CompletableFuture<>(), System.nanoTime());
        Executor thread;
        synchronized (this) {
            if (last != null && !last.result().isCompletedExceptionally()) {
                return last;
            }
            // During the start, another thread could not get the beans that this one is making.
            thread = last == null ? Runnable::run : CacheOpener::inBackground;
            last = next;
        }
        next.result().completeAsync(this::open, thread);
        return next;
    }

    private OpenCache open() {
        try {
            OpenCache open = opener.get();
            parts = open;
            return open;
        } catch (RuntimeException e) {
            failure = e;
            throw e;
        }
    }

    static void inBackground(Runnable work) {
        Thread thread = new Thread(work, "lockstep-cache-opening");
        thread.setDaemon(true);
        thread.start();
    }
}
