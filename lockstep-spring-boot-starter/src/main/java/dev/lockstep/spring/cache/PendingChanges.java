package dev.lockstep.spring.cache;

import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The asynchronous puts, evictions and clears of one cache that Redis has not acknowledged yet, although their callers have continued.
 * Reads consult them first, since Redis or the in-process near cache may still return the previous value. Thread-safe.
 */
final class PendingChanges {

    /** @param value null for an eviction */
    record Change(@Nullable NearValue value, CompletableFuture<?> completion) {}

    private static final Change CLEARED = new Change(null, CompletableFuture.completedFuture(null));

    private final Map<ByteBuffer, Change> byKey = new ConcurrentHashMap<>();
    private final Map<String, Integer> clearsByPrefix = new ConcurrentHashMap<>();
    /** The puts since the latest clear began in the background. A future tells whether its put has succeeded. */
    private final Map<ByteBuffer, CompletableFuture<Boolean>> putsSinceClear = new ConcurrentHashMap<>();

    void add(byte[] key, Change change) {
        ByteBuffer wrappedKey = ByteBuffer.wrap(key);
        byKey.put(wrappedKey, change);
        change.completion.whenComplete((result, failure) ->
                byKey.computeIfPresent(wrappedKey, (same, latest) -> latest.completion.isDone() ? null : latest));
    }

    void startClear(CacheScope scope) {
        clearsByPrefix.merge(scope.prefix(), 1, Integer::sum);
    }

    void endClear(CacheScope scope) {
        clearsByPrefix.computeIfPresent(scope.prefix(), (prefix, count) -> count == 1 ? null : count - 1);
        if (clearsByPrefix.isEmpty()) {
            putsSinceClear.clear();
        }
    }

    /** Returns a put whose value outlasts the clears that are running. */
    CacheCommand<Void> protectFromClears(byte[] key, CacheCommand<Void> put) {
        if (!hasRunningClear(key)) {
            return put;
        }
        return timeout -> {
            CompletableFuture<Boolean> isStored = new CompletableFuture<>();
            putsSinceClear.put(ByteBuffer.wrap(key), isStored);
            return CompletableFuture.completedFuture(put)
                    .thenCompose(command -> command.send(timeout))
                    .whenComplete((result, failure) -> isStored.complete(failure == null));
        };
    }

    /** Whether a clear should leave this key alone. Waits for a put of the key that is in flight. */
    boolean wasPutSinceClear(byte[] key) {
        CompletableFuture<Boolean> isStored = putsSinceClear.get(ByteBuffer.wrap(key));
        return isStored != null && isStored.join();
    }

    boolean isBeingCleared(byte[] key) {
        if (!hasRunningClear(key)) {
            return false;
        }
        CompletableFuture<Boolean> isStored = putsSinceClear.get(ByteBuffer.wrap(key));
        return isStored == null || !isStored.getNow(false);
    }

    private boolean hasRunningClear(byte[] key) {
        return !clearsByPrefix.isEmpty()
                && clearsByPrefix.keySet().stream().anyMatch(CacheScope.textOf(key)::startsWith);
    }

    @Nullable
    Change find(byte[] key) {
        if (isBeingCleared(key)) {
            return CLEARED;
        }
        return byKey.isEmpty() ? null : byKey.get(ByteBuffer.wrap(key));
    }

    /** A later change of the key makes the pending one read as a miss. */
    void supersede(byte[] key) {
        putsSinceClear.remove(ByteBuffer.wrap(key));
        byKey.computeIfPresent(ByteBuffer.wrap(key), (wrappedKey, change) -> asEviction(change));
    }

    void supersedeAll() {
        putsSinceClear.clear();
        byKey.replaceAll((wrappedKey, change) -> asEviction(change));
    }

    private static Change asEviction(Change change) {
        return new Change(null, change.completion);
    }
}
