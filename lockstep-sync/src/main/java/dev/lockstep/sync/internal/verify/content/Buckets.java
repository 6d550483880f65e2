package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.format.internal.key.SipHash;
import dev.lockstep.sync.verify.Part;
import java.util.BitSet;

/**
 * Locates roughly where two large values differ. It keeps one digest per bucket, and assigns each element to a bucket by the hash of its
 * name (field, member or index). Not thread-safe.
 */
public final class Buckets implements ElementSink {

    private static final int COUNT = 4096;

    private final ValueDigest[] buckets = new ValueDigest[COUNT];

    public Buckets(HashKey key) {
        SipHash hash = key.newHasher();
        for (int i = 0; i < COUNT; i++) {
            buckets[i] = new ValueDigest(hash);
        }
    }

    public static BitSet all() {
        BitSet all = new BitSet(COUNT);
        all.set(0, COUNT);
        return all;
    }

    static int bucketOf(long nameLow) {
        return (int) (nameLow & COUNT - 1);
    }

    @Override
    public void add(Part part, long nameHigh, long nameLow, long bodyHigh, long bodyLow) {
        buckets[bucketOf(nameLow)].add(part, nameHigh, nameLow, bodyHigh, bodyLow);
    }

    /** The buckets whose elements differ. */
    public BitSet differing(Buckets other) {
        BitSet differing = new BitSet(COUNT);
        for (int i = 0; i < COUNT; i++) {
            differing.set(i, !buckets[i].sameAs(other.buckets[i]));
        }
        return differing;
    }
}
