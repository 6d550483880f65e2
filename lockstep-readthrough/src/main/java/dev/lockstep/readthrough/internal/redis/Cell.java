package dev.lockstep.readthrough.internal.redis;

import dev.lockstep.readthrough.internal.jdbc.Locks;
import dev.lockstep.topology.internal.KeySlot;
import java.nio.charset.StandardCharsets;

/**
 * A key in Redis, and the lock in the database that guards it.
 *
 * @param key as {@link RedisEntries#CODEC} has it: one character for each byte
 * @param guarded the text that chooses the lock: the key itself, or one text for all names of a cache
 */
public record Cell(String key, int slot, String guarded) {

    public static Cell of(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        String key = new String(bytes, StandardCharsets.ISO_8859_1);
        return new Cell(key, KeySlot.of(bytes), key);
    }

    /** Whether this key holds a name of the whole cache, instead of a value. */
    boolean isName() {
        return !guarded.equals(key);
    }

    /** Only misses and writers need it. */
    public int lock() {
        return Locks.of(guarded.getBytes(StandardCharsets.ISO_8859_1));
    }
}
