package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.spring.internal.cache.common.PinnedKeyCache;
import dev.lockstep.spring.internal.cache.ordinary.WriterParts.ClearStrategy;
import dev.lockstep.spring.internal.connection.CacheWrite;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Deletes the entries of a scope from Redis: by Lockstep's SCAN if the writer's clear strategy permits, else by the writer's own clear. */
public record ScopeRemover(CacheScope scope, LockstepCache.Context context) {

    /** Deletes the entries while the caller waits. The timeout is for each command; null for that of the client. */
    void removeAll(@Nullable Duration timeout) {
        CacheCommand<Void> removal = CacheCommand.running(this::removeAll);
        CacheCommand.resultOf(
                context.writes().eviction(/* key= */ null, removal).send(timeout));
    }

    private void removeAll() {
        if (context.clearStrategy() != ClearStrategy.KEYS) { // only KEYS, which blocks the server, is worth replacing
            clearByWriter();
            return;
        }
        BooleanSupplier removal = steps();
        boolean done;
        do {
            done = removal.getAsBoolean();
        } while (!done);
    }

    /** For a background clear. Each call of the result makes one step, and returns true after the last. A failed step can be repeated. */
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
            clearByWriter(); // in one step, since the scan does not apply or is forbidden
            return true;
        };
    }

    private void clearByWriter() {
        new PinnedKeyCache(scope.cache(), scope.patternBytes()).clear();
    }

    /** The Redis user's ACL may allow only the commands that Spring uses. */
    private static boolean isForbidden(RuntimeException failure) {
        String message = OutageTracker.reasonOf(failure);
        return message.contains("NOPERM") || message.contains("ERR unknown command");
    }
}
