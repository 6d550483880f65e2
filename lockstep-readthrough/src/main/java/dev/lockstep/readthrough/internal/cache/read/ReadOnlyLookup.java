package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.internal.cache.protocol.EntryReply;
import dev.lockstep.readthrough.internal.cache.protocol.ReadState;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Reads an entry without writing to Redis, for a caller that will not store a missing value. */
final class ReadOnlyLookup {
    private ReadOnlyLookup() {}

    /**
     * Fetches a value and its generation token without setting a claim, and passes both to the read's state machine. Returns the next
     * state; null if the read bypasses Redis, or gets no entry.
     */
    static @Nullable ReadState peek(
            ReadState state,
            RedisKey valueKey,
            RedisKey generationKey,
            Function<RedisKey, CompletionStage<EntryReply>> reader) {
        if (state.nextStep() != ReadState.Step.GET_OR_CLAIM) {
            return null;
        }
        CompletionStage<EntryReply> pendingGeneration = reader.apply(generationKey);
        EntryReply value = reader.apply(valueKey).toCompletableFuture().join();
        return value.text() == null
                ? null
                : state.afterGetOrClaim(
                        value, pendingGeneration.toCompletableFuture().join());
    }
}
