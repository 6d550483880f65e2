package dev.lockstep.sync.internal.sink;

/** Divides one heap among the shards of a copy, so that more shards need no more memory. Thread-safe. */
public final class MemoryBudget {

    /* The shares are equal, and no shard waits for another one's share. Shards already wait for each other when slots move, and a
     * second reason to wait could close a circle.
     *
     * A shard either copies its snapshot or follows its stream. In each phase the uses add up to less than three quarters of the heap,
     * with the tables that are being resized. Beside them, each shard has about 400 KB of buffers. Only for
     * {@link LargeCommands} does a shard wait. */

    /** About what a key with a short name takes in a set or a map. */
    public static final int LISTED_KEY_BYTES = 200;

    /** What grows with the data, and would grow with the shards. */
    public enum Use {
        /** Requests that the target has not answered. They are outside the heap, where Java allows as much again. */
        REQUESTS(8),
        /** The hashes of a snapshot's keys. */
        SNAPSHOT_KEYS(4),
        /** Commands that wait for the target. */
        QUEUE(8),
        KEYS_IN_DOUBT(4),
        /** The values of keys in doubt. A copy that is behind reads none, so they take the place of the next three. */
        REPAIRS(8),
        /** Of a copy that is behind: the hashes of the keys that the target lacked. */
        MISSING_KEYS(8),
        /** Of a copy that is behind: the hashes of the keys that the target had. */
        PRESENT_KEYS(32),
        /** Of a copy that is behind: the keys whose expiry times have grace. */
        GRACED_KEYS(12),
        /** Of a far copy: the expiry times that it has written. */
        EXPIRY_TIMES(16);

        /** All shards together get one of so many parts of the heap. */
        private final int parts;

        Use(int parts) {
            this.parts = parts;
        }
    }

    private final long heap;
    private final LargeCommands largeCommands;
    private volatile int shards = 1;

    public MemoryBudget(long heap) {
        this.heap = heap;
        this.largeCommands = new LargeCommands(heap / 8);
    }

    public LargeCommands largeCommands() {
        return largeCommands;
    }

    /** Call it before the shards start, and when one joins. */
    public void shareAmong(int count) {
        shards = Math.max(1, count);
    }

    /** How many bytes one shard may take. */
    public long share(Use use) {
        return heap / use.parts / shards;
    }
}
