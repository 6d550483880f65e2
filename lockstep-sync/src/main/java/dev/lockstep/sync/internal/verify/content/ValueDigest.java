package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.format.internal.key.SipHash;
import dev.lockstep.sync.verify.Part;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The digest of a key's value. For each {@link Part} (such as its elements, or a stream's groups) it has the number of elements and the sum
 * of their hashes. Not thread-safe.
 */
public final class ValueDigest implements ElementSink {
    /* A sum does not depend on the order in which hashes and sets return their elements, which differs between servers and
     * encodings. Unlike an exclusive or, it notices an element that is returned twice. Where order counts, as in a list, the
     * position is the element's name. Each run has a new random hash key, so two values with the same sum cannot be prepared. */

    /** The low and the high half of the 128-bit sum, and the element count. */
    private static final int LONGS_PER_PART = 3;

    private static final int PARTS = Part.values().length;

    private final SipHash hash;
    private final long[] sums = new long[LONGS_PER_PART * PARTS];
    private @Nullable StreamConsumers consumers;
    private long latestName;

    public ValueDigest(SipHash hash) {
        this.hash = hash;
    }

    @Override
    public void add(Part part, long nameHigh, long nameLow, long bodyHigh, long bodyLow) {
        hash.reset();
        hash.add(part.index);
        hash.add(nameHigh);
        hash.add(nameLow);
        hash.add(bodyHigh);
        hash.add(bodyLow);
        hash.finish();
        int base = LONGS_PER_PART * part.index;
        long low = sums[base] + hash.low();
        int carry = Long.compareUnsigned(low, sums[base]) < 0 ? 1 : 0;
        sums[base + 1] += hash.high() + carry;
        sums[base] = low;
        sums[base + 2]++;
        latestName = nameLow;
        if (part == Part.CONSUMER) {
            consumers().addConsumer(nameLow);
        }
    }

    @Override
    public void setDeliveryCount(long count) {
        consumers().setDeliveryCount(latestName, count);
    }

    /** A stream's consumers one by one, since some differences among them are tolerated. Made on demand, since few keys are streams. */
    StreamConsumers consumers() {
        if (consumers == null) {
            consumers = new StreamConsumers();
        }
        return consumers;
    }

    public long count(Part part) {
        return sums[LONGS_PER_PART * part.index + 2];
    }

    boolean sameAs(ValueDigest other, Part part) {
        int from = LONGS_PER_PART * part.index;
        return Arrays.equals(sums, from, from + LONGS_PER_PART, other.sums, from, from + LONGS_PER_PART);
    }

    boolean sameAs(ValueDigest other) {
        return Arrays.equals(sums, other.sums);
    }
}
