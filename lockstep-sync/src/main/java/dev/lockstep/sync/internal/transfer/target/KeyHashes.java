package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.format.internal.key.KeyHashSet;
import dev.lockstep.format.internal.key.SipHash;
import java.security.SecureRandom;

/** Hashes keys with a secret that is drawn once for each process. So hashes must not be stored. */
public final class KeyHashes {

    private static final SecureRandom RANDOM = new SecureRandom();
    private static final HashKey SECRET = new HashKey(RANDOM.nextLong(), RANDOM.nextLong());

    private KeyHashes() {}

    public static SipHash newHasher() {
        return SECRET.newHasher();
    }

    /** An unbounded set, for keys that occur in the replication stream. */
    public static KeyHashSet newSet() {
        return new KeyHashSet(SECRET);
    }

    /** A set for the keys of a snapshot, bounded by a shard's share of the heap. */
    public static KeyHashSet newBoundedSet(MemoryBudget memory) {
        // Loading files needs two such sets and other tables, so one set gets only a part of the heap.
        int maxKeysForHeap = KeyHashSet.maxKeysForHeap(Runtime.getRuntime().maxMemory());
        int maxKeysForShard = KeyHashSet.maxKeysForTable(memory.bytesPerShard(MemoryBudget.Use.SNAPSHOT_KEYS));
        return new KeyHashSet(SECRET, Math.min(maxKeysForHeap, maxKeysForShard));
    }
}
