package dev.lockstep.sync.internal.transfer.target;

/** Divides one heap among the shards of a copy, so that more shards need no more memory. Thread-safe. */
public final class MemoryBudget {

    /* The shares are equal, and no shard waits for another one's share. Shards already wait for each other when slots move, and a second
     * reason to wait could cause a deadlock. The one exception is the LargeCommandBudget, which all shards share.
     *
     * The fractions below add up to nearly the whole heap, but a shard either copies its snapshot or follows its stream. The uses of either
     * phase need less than three quarters, including tables that are being resized. Each shard also has about 400 KB of buffers. */

    /** About what a key with a short name takes in a set or a map. */
    public static final int LISTED_KEY_BYTES = 200;

    /** The data structures that grow with the data, of which each shard has its own. {@code QUEUE(8)} means an eighth of the heap. */
    public enum Use {
        /** Requests that the target has not answered. They use direct memory, whose default limit equals the heap size. */
        REQUESTS(8),
        /** The hashes of a snapshot's keys. */
        SNAPSHOT_KEYS(4),
        /** Commands that wait for the target. */
        QUEUE(8),
        /** The names of keys that may differ in the target and must be copied again. */
        SUSPECT_KEYS(4),
        /** The values of the keys that are copied again. */
        REPAIRS(10),

        /** While the copy lags: the keys whose expiry times were extended by a grace period. */
        GRACED_KEYS(12),
        /** When keys expire in the target. */
        EXPIRY_TIMES(7),
        /** When hash fields expire in the target. */
        FIELD_EXPIRY_TIMES(64),
        /** The keys that a write did not find in the target. */
        MISSING_KEYS(64);

        /** All shards together get the heap size divided by this. */
        private final int heapDivisor;

        Use(int heapDivisor) {
            this.heapDivisor = heapDivisor;
        }
    }

    private final long heapBytes;
    private final LargeCommandBudget largeCommands;
    private volatile int shardCount = 1;

    public MemoryBudget(long heapBytes) {
        this.heapBytes = heapBytes;
        this.largeCommands = new LargeCommandBudget(heapBytes / 8);
    }

    public LargeCommandBudget largeCommands() {
        return largeCommands;
    }

    /** Call it before the shards start, and when one joins. */
    public void setShardCount(int count) {
        shardCount = Math.max(1, count);
    }

    /** How many bytes one shard may take. */
    public long bytesPerShard(Use use) {
        return heapBytes / use.heapDivisor / shardCount;
    }
}
