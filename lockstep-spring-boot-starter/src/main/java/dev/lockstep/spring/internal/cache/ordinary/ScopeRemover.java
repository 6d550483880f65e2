package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.spring.internal.cache.common.PinnedKeyCache;
import dev.lockstep.spring.internal.cache.ordinary.WriterParts.ClearStrategy;
import dev.lockstep.spring.internal.connection.CacheWrite;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Deletes a cache's entries under one key prefix from Redis, by SCAN or by the writer's own strategy. */
public record ScopeRemover(CacheScope scope, LockstepCache.Context context) {

    /** @param timeout of each command; null for that of the client */
    void removeAll(@Nullable Duration timeout) {
        CacheCommand.resultOf(context.writes()
                .eviction(null, CacheCommand.running(this::removeAll))
                .send(timeout));
    }

    private void removeAll() {
        if (context.clearStrategy() != ClearStrategy.KEYS) {
            // Runs the writer's own clear() on the pattern that the scope has captured.
            new PinnedKeyCache(scope.cache(), scope.patternBytes()).clear();
            return;
        }
        BooleanSupplier removal = steps();
        boolean done;
        do {
            done = removal.getAsBoolean();
        } while (!done);
    }

    /** As {@link #removeAll}, one step per call; true after the last. A failed step can be repeated. */
    public BooleanSupplier incrementalRemoval(LaterPuts spared) {
        BooleanSupplier steps = steps();
        return () -> CacheWrite.deletion(spared).call(steps::getAsBoolean);
    }

    private BooleanSupplier steps() {
        ScanRemoval scan = new ScanRemoval(
                context.factory(),
                scope.patternBytes(),
                count -> context.statistics().incDeletesBy(scope.cache().getName(), count));
        return () -> {
            if (context.clearStrategy() != ClearStrategy.CUSTOM && !scope.hasWildcardPrefix()) {
                try {
                    return scan.step();
                } catch (RuntimeException e) {
                    if (!isForbidden(e)) {
                        throw scope.cache().translated(e);
                    }
                }
            }
            new PinnedKeyCache(scope.cache(), scope.patternBytes()).clear();
            return true;
        };
    }

    /** The Redis user's ACL may allow only the commands that Spring uses. */
    private static boolean isForbidden(RuntimeException failure) {
        String message = OutageTracker.reasonOf(failure);
        return message.contains("NOPERM") || message.contains("ERR unknown command");
    }
}
