package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.sync.verify.Part;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Map;

/**
 * Keeps the hashes of a value's individual elements, to count which of them differ between source and target. For a large value it keeps
 * only some hash buckets, up to a limit. Not thread-safe.
 */
public final class ElementSample implements ElementSink {

    /** Identifies an element: the 128-bit hash of its field or member, or {@code (0, index)} in a list. */
    public record Name(long high, long low) {}

    /** The 128-bit hash of an element's value or score. */
    public record Body(long high, long low) {}

    /**
     * How two samples of one part compare, in numbers of elements.
     *
     * @param firstPosition for a list, the first index that differs; {@code Long.MAX_VALUE} if none
     */
    public record Comparison(long missing, long extra, long changed, long firstPosition) {}

    public static final int MAX_ELEMENTS = 100_000;

    private final BitSet buckets;
    private final Map<Part, Map<Name, Body>> elements = new EnumMap<>(Part.class);
    private int size;
    private boolean full;

    /** @param buckets the hash buckets whose elements are kept */
    public ElementSample(BitSet buckets) {
        this.buckets = buckets;
    }

    @Override
    public void add(Part part, long nameHigh, long nameLow, long bodyHigh, long bodyLow) {
        if (!buckets.get(Buckets.bucketOf(nameLow))) {
            return;
        }
        if (size >= MAX_ELEMENTS) {
            full = true;
            return;
        }
        Body before = elements.computeIfAbsent(part, _ -> new HashMap<>())
                .put(new Name(nameHigh, nameLow), new Body(bodyHigh, bodyLow));
        size += before == null ? 1 : 0;
    }

    /** Whether some elements did not fit. */
    public boolean isFull() {
        return full;
    }

    public Map<Name, Body> of(Part part) {
        return elements.getOrDefault(part, Map.of());
    }

    public static Comparison compare(ElementSample source, ElementSample target, Part part) {
        Map<Name, Body> atSource = source.of(part);
        Map<Name, Body> atTarget = target.of(part);
        long missing = 0;
        long changed = 0;
        long firstPosition = Long.MAX_VALUE;
        for (Map.Entry<Name, Body> element : atSource.entrySet()) {
            Body other = atTarget.get(element.getKey());
            if (element.getValue().equals(other)) {
                continue;
            }
            firstPosition = Math.min(firstPosition, element.getKey().low());
            if (other == null) {
                missing++;
            } else {
                changed++;
            }
        }
        long extra = 0;
        for (Name name : atTarget.keySet()) {
            if (!atSource.containsKey(name)) {
                extra++;
                firstPosition = Math.min(firstPosition, name.low());
            }
        }
        return new Comparison(missing, extra, changed, firstPosition);
    }
}
