package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.spring.LockstepConnectionFactory;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.scheduler.Schedulers;

/**
 * A cache's call to Redis, blocking or asynchronous. A blocking one returns a completed future, so that the same code serves both kinds,
 * and its dependent stages run on the caller's thread.
 */
@FunctionalInterface
interface CacheCommand<T> {

    /** Runs tasks on threads that may block. */
    Executor BLOCKING_THREADS = task -> Schedulers.boundedElastic().schedule(task);

    /** @param timeout null for that of the client */
    CompletableFuture<@Nullable T> send(@Nullable Duration timeout);

    static <T> CacheCommand<T> blocking(Supplier<@Nullable T> call) {
        return timeout -> {
            try {
                return CompletableFuture.completedFuture(
                        timeout == null ? call.get() : LockstepConnectionFactory.within(timeout, call));
            } catch (RuntimeException e) {
                return CompletableFuture.failedFuture(e);
            }
        };
    }

    static CacheCommand<Void> running(Runnable call) {
        return blocking(() -> {
            call.run();
            return null;
        });
    }

    static <T> CacheCommand<T> async(Supplier<CompletableFuture<@Nullable T>> call) {
        return timeout ->
                timeout == null ? call.get() : call.get().copy().orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Returns the result of a blocking command, or throws what it threw. */
    static <T> @Nullable T resultOf(CompletableFuture<@Nullable T> completed) {
        try {
            return completed.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            throw unwrap(e);
        }
    }

    static RuntimeException unwrap(Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        return cause instanceof RuntimeException unchecked ? unchecked : new CompletionException(cause);
    }
}
