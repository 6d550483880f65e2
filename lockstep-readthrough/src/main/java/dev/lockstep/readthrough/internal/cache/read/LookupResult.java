package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
import org.jspecify.annotations.Nullable;

/**
 * A cache hit with its value, or a miss. Applications get it as a {@code Lookup}.
 *
 * @param value null for a miss, and for a cached absence
 * @param claim null for a hit, and for a miss that must not be filled
 * @param codec encodes the value that fills a miss; null for a hit
 */
public record LookupResult<V>(
        boolean isFound,
        @Nullable V value,
        @Nullable Claim claim,
        @Nullable ValueCodec<V> codec) {

    /** The right to store a loaded value at a key. It is backed by a placeholder in Redis, which a writer's invalidation deletes. */
    public interface Claim {

        /** False if another caller is loading or changing the value. */
        boolean isHeld();

        /** Receives the statements of the load; null unless the cache verifies them. */
        @Nullable
        StatementLog statements();

        void fill(String payload, long maxTtlMillis);

        void close();
    }

    static <V> LookupResult<V> found(@Nullable V value) {
        return new LookupResult<>(true, value, null, null);
    }

    static <V> LookupResult<V> missing(@Nullable Claim claim, ValueCodec<V> codec) {
        return new LookupResult<>(false, null, claim, codec);
    }
}
