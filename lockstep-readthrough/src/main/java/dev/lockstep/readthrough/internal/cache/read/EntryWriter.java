package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.internal.cache.protocol.ReadState;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.util.concurrent.CompletionStage;

/** Stores a loaded value in place of the claim or the marked value of its load. */
record EntryWriter(RedisEntries entries) {

    /**
     * Stores nothing if a writer has deleted the key during the load.
     *
     * @param state the read's state after its load
     * @param ttlMillis 0 to only remove what the load has put at the key
     */
    CompletionStage<?> store(Keyspace keyspace, RedisKey valueKey, ReadState state, long ttlMillis) {
        String expected = String.valueOf(state.expectedEntry());
        if (ttlMillis <= 0) {
            return entries.compareAndDelete(valueKey.key(), expected);
        }
        entries.extendRowTokens(keyspace, ttlMillis);
        return entries.compareAndSet(valueKey.key(), expected, state.newEntry(), ttlMillis)
                .thenAccept(reply -> {
                    // An empty replication ID means that the command may have failed.
                    if (reply.replicationId().isEmpty()) {
                        entries.compareAndDelete(valueKey.key(), expected);
                    }
                });
    }
}
