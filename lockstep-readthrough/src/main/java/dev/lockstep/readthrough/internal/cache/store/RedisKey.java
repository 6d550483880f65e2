package dev.lockstep.readthrough.internal.cache.store;

import dev.lockstep.readthrough.internal.cache.jdbc.WriterLocks;
import dev.lockstep.topology.internal.KeySlot;
import java.nio.charset.StandardCharsets;

/**
 * A Redis key, with the database lock that writers hold while they invalidate it.
 *
 * @param key the key's bytes, one per character (ISO 8859-1)
 * @param slot its Redis Cluster hash slot
 * @param lockName the text that is hashed to choose the lock: the key itself, or one common text for all generation keys of a namespace
 */
public record RedisKey(String key, int slot, String lockName) {

    public static RedisKey of(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        String key = new String(bytes, StandardCharsets.ISO_8859_1);
        return new RedisKey(key, KeySlot.of(bytes), key);
    }

    /** Whether this key holds a generation token instead of a cached value. */
    boolean isGenerationKey() {
        return !lockName.equals(key);
    }

    /** Computed on demand, since only misses and writers need it. */
    public int lockId() {
        return WriterLocks.lockIdOf(lockName.getBytes(StandardCharsets.ISO_8859_1));
    }
}
