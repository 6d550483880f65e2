package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.SipHash;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The digest of what a key holds: per part, how many elements it has and the sum of their hashes. Not thread-safe. */
final class ValueDigest implements ElementSink {
    /* A sum does not depend on the order in which hashes and sets return their elements, which differs between servers and
     * encodings. Unlike an exclusive or, it notices an element that is returned twice. Where order counts, as in a list, the
     * position is the element's name. Each run has a new random hash key, so two values with the same sum cannot be prepared. */

    private static final int WORDS = 3;
    private static final int PARTS = Part.values().length;

    private final SipHash hash;
    private final long[] sums = new long[WORDS * PARTS];
    private @Nullable StreamReaders readers;
    private long latestName;

    ValueDigest(SipHash hash) {
        this.hash = hash;
    }

    @Override
    public void add(Part part, long nameHigh, long nameLow, long bodyHigh, long bodyLow) {
        hash.reset();
        hash.add(part.place);
        hash.add(nameHigh);
        hash.add(nameLow);
        hash.add(bodyHigh);
        hash.add(bodyLow);
        hash.finish();
        int at = WORDS * part.place;
        long low = sums[at] + hash.low();
        sums[at + 1] += hash.high() + (Long.compareUnsigned(low, sums[at]) < 0 ? 1 : 0);
        sums[at] = low;
        sums[at + 2]++;
        latestName = nameLow;
        if (part == Part.CONSUMER) {
            readers().consumer(nameLow);
        }
    }

    @Override
    public void delivered(long times) {
        readers().delivered(latestName, times);
    }

    /** Made on demand, since few keys are streams. */
    StreamReaders readers() {
        if (readers == null) {
            readers = new StreamReaders();
        }
        return readers;
    }

    /** How many elements a part has. */
    long count(Part part) {
        return sums[WORDS * part.place + 2];
    }

    /** Whether a part holds the same elements. */
    boolean sameAs(ValueDigest other, Part part) {
        int from = WORDS * part.place;
        return Arrays.equals(sums, from, from + WORDS, other.sums, from, from + WORDS);
    }

    /** Whether all parts hold the same elements. */
    boolean sameAs(ValueDigest other) {
        return Arrays.equals(sums, other.sums);
    }
}
