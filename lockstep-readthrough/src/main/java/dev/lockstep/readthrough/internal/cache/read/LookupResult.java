package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
import org.jspecify.annotations.Nullable;

/** A cache hit or a miss. Applications get it as a {@code Lookup}. */
public sealed interface LookupResult<V> {

    /** @param value null if the cache knows that the key has none */
    record Hit<V>(@Nullable V value) implements LookupResult<V> {}

    /**
     * @param claim null if the key must not be filled
     * @param codec encodes the value that fills the key
     */
    record Miss<V>(@Nullable Claim claim, ValueCodec<V> codec) implements LookupResult<V> {}

    /** The right to store a loaded value at a key, until a writer deletes the claim in Redis. */
    interface Claim {

        /** False if another caller is loading or changing the value. */
        boolean isHeld();

        /** Receives the statements of the load; null unless the cache verifies them. */
        @Nullable
        StatementLog statements();

        void fill(String payload, long maxTtlMillis);

        void close();
    }
}
