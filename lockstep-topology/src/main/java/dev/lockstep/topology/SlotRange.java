package dev.lockstep.topology;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.stream.Collectors;

/**
 * An inclusive range of hash slots.
 *
 * @param first 0 to 16383
 * @param last {@code first} to 16383
 */
public record SlotRange(int first, int last) {

    /** Every slot, as a deployment of one shard owns them. */
    public static final SlotRange ALL = new SlotRange(0, 16383);

    private static final int MAX_SHOWN = 6;

    public SlotRange {
        if (first < 0 || last > 16383 || first > last) {
            throw new IllegalArgumentException(
                    "Invalid slot range " + first + "-" + last + ": expected an ascending range within 0-16383");
        }
    }

    /** The ranges that a set of slots consists of, in order. */
    public static List<SlotRange> of(BitSet slots) {
        List<SlotRange> ranges = new ArrayList<>();
        for (int first = slots.nextSetBit(0); first >= 0; ) {
            int end = slots.nextClearBit(first);
            ranges.add(new SlotRange(first, end - 1));
            first = slots.nextSetBit(end);
        }
        return ranges;
    }

    /** A new set with the slots of these ranges. */
    public static BitSet toSet(List<SlotRange> ranges) {
        BitSet slots = new BitSet();
        ranges.forEach(range -> slots.set(range.first, range.last + 1));
        return slots;
    }

    /** How many slots these are. */
    public int size() {
        return last - first + 1;
    }

    /** All ranges, such as {@code 0-5460 7}. There may be thousands, so {@link #abbreviate} them in a message. */
    public static String text(List<SlotRange> ranges) {
        return ranges.stream().map(SlotRange::brief).collect(Collectors.joining(" "));
    }

    /** For people: as {@link #text}, but only the first of many ranges, as in {@code 0 3 6 9 12 15 … (+5456)}. */
    public static String abbreviate(List<SlotRange> ranges) {
        return abbreviate(text(ranges));
    }

    /** The same for ranges that are already text, separated by spaces. */
    public static String abbreviate(String text) {
        List<String> ranges = List.of(text.split(" ", -1));
        return ranges.size() <= MAX_SHOWN
                ? text
                : String.join(" ", ranges.subList(0, MAX_SHOWN)) + " … (+" + (ranges.size() - MAX_SHOWN) + ")";
    }

    /** {@code 0-5460}, or {@code 7} alone. */
    public String brief() {
        return first == last ? "" + first : first + "-" + last;
    }
}
