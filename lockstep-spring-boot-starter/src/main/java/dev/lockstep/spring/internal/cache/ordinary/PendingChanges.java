package dev.lockstep.spring.internal.cache.ordinary;

import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The asynchronous puts and evictions of one cache that Redis has not acknowledged yet, although their callers have continued.
 * Reads consult them first, since Redis or the in-process near cache may still return the previous value. Thread-safe.
 */
final class PendingChanges {

    /** @param value null for an eviction */
    record Change(@Nullable NearValue value, CompletableFuture<?> completion) {}

    private final Map<ByteBuffer, Change> byKey = new ConcurrentHashMap<>();

    void add(byte[] key, Change change) {
        ByteBuffer wrappedKey = ByteBuffer.wrap(key);
        byKey.put(wrappedKey, change);
        change.completion.whenComplete((result, failure) ->
                byKey.computeIfPresent(wrappedKey, (same, latest) -> latest.completion.isDone() ? null : latest));
    }

    @Nullable
    Change find(byte[] key) {
        return byKey.isEmpty() ? null : byKey.get(ByteBuffer.wrap(key));
    }

    /** A later change of the key makes the pending one read as a miss. */
    void supersede(byte[] key) {
        byKey.computeIfPresent(ByteBuffer.wrap(key), (wrappedKey, change) -> asEviction(change));
    }

    void supersedeAll() {
        byKey.replaceAll((wrappedKey, change) -> asEviction(change));
    }

    private static Change asEviction(Change change) {
        return new Change(null, change.completion);
    }
}
