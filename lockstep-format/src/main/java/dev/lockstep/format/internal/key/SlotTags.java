package dev.lockstep.format.internal.key;

import dev.lockstep.topology.internal.KeySlot;
import java.nio.charset.StandardCharsets;

/** A short hash tag for each slot of a Redis Cluster. */
public final class SlotTags {

    private static final int RADIX = 36;
    private static final String[] TAGS = computeTags();

    private SlotTags() {}

    /** The tag of a slot, without braces; always the same one. */
    public static String of(int slot) {
        return TAGS[slot];
    }

    /** The first numbers that hit each slot: three or four letters and digits. */
    private static String[] computeTags() {
        String[] tags = new String[KeySlot.COUNT];
        int remaining = tags.length;
        for (int number = 0; remaining > 0; number++) {
            String tag = Integer.toString(number, RADIX);
            int slot = KeySlot.of(tag.getBytes(StandardCharsets.US_ASCII));
            if (tags[slot] == null) {
                tags[slot] = tag;
                remaining--;
            }
        }
        return tags;
    }
}
