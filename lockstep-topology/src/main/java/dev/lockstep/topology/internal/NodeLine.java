package dev.lockstep.topology.internal;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One line of {@code CLUSTER NODES}: what the reporting node says about one node. Must not be changed.
 *
 * @param address {@code host:port@busport,hostname,more}, as the line has it
 * @param primaryId the id of a replica's primary; null if the line names none
 * @param ranges the slots that the node owns, in the order of the line
 * @param migrating the slots that leave the node, each with the id of its destination; only the reporting node's own line has some
 * @param importing the slots that arrive at the node, each with the id of its origin; likewise
 */
public record NodeLine(
        String id,
        String address,
        List<String> flags,
        @Nullable String primaryId,
        long epoch,
        List<Range> ranges,
        Map<Integer, String> migrating,
        Map<Integer, String> importing) {

    private static final int FIRST_SLOT = 8;

    /** The slots from {@code first} to {@code last}, both included. */
    public record Range(int first, int last) {
        public Range {
            if (first < 0 || last >= KeySlot.COUNT || first > last) {
                throw new IllegalArgumentException("Slot range " + first + "-" + last + " is not within 0-16383");
            }
        }
    }

    /**
     * Reads a whole reply. An empty text has no lines.
     *
     * @throws IllegalArgumentException if a line is no line of {@code CLUSTER NODES}, with what was seen
     */
    public static List<NodeLine> parseAll(String clusterNodes) {
        return clusterNodes
                .lines()
                .filter(line -> !line.isBlank())
                .map(NodeLine::parse)
                .toList();
    }

    /** The slots that the reporting node is migrating or importing. Throws as {@link #parseAll} does. */
    public static BitSet movingSlots(String clusterNodes) {
        BitSet moving = new BitSet();
        for (NodeLine line : parseAll(clusterNodes)) {
            if (line.isMyself()) {
                line.migrating.keySet().forEach(moving::set);
                line.importing.keySet().forEach(moving::set);
            }
        }
        return moving;
    }

    /** Reads one line. Throws as {@link #parseAll} does. */
    public static NodeLine parse(String line) {
        try {
            // Java splits at a single character without a regular expression, and a large cluster has many lines.
            return read(line.strip().split(line.contains("  ") ? " +" : " ", -1));
        } catch (IllegalArgumentException e) {
            throw unreadable(line, e);
        }
    }

    /** The error for a line with a word that cannot be understood. */
    public static IllegalArgumentException unreadable(String line, IllegalArgumentException why) {
        String seen = line.length() > 120 ? line.substring(0, 120) + "…" : line;
        return new IllegalArgumentException(
                "CLUSTER NODES says \"" + seen + "\", which cannot be read (" + why.getMessage()
                        + "); expected id, address, flags, primary, times, epoch, link and slots",
                why);
    }

    private static NodeLine read(String[] words) {
        if (words.length < FIRST_SLOT) {
            throw new IllegalArgumentException("it has " + words.length + " words");
        }
        long epoch = Long.parseLong(words[6]);
        if (epoch < 0) {
            throw new IllegalArgumentException("epoch " + epoch);
        }
        NodeLine line = new NodeLine(
                words[0],
                words[1],
                List.of(words[2].split(",", -1)),
                words[3].equals("-") ? null : words[3],
                epoch,
                new ArrayList<>(),
                new HashMap<>(),
                new HashMap<>());
        for (int i = FIRST_SLOT; i < words.length; i++) {
            line.addSlots(words[i]);
        }
        return line;
    }

    /** {@code 7}, {@code 7-9}, {@code [7->-id]} or {@code [7-<-id]}. */
    private void addSlots(String word) {
        int dash = word.indexOf('-');
        if (!word.startsWith("[")) {
            int first = Integer.parseInt(dash < 0 ? word : word.substring(0, dash));
            ranges.add(new Range(first, dash < 0 ? first : Integer.parseInt(word.substring(dash + 1))));
            return;
        }
        boolean leaves = word.startsWith("->-", dash);
        if (!word.endsWith("]") || !(leaves || word.startsWith("-<-", dash))) {
            throw new IllegalArgumentException("moving slot " + word);
        }
        int slot = Integer.parseInt(word.substring(1, dash));
        (leaves ? migrating : importing).put(slot, word.substring(dash + 3, word.length() - 1));
    }

    /** Whether the line is about the reporting node itself. */
    public boolean isMyself() {
        return flags.contains("myself");
    }

    public boolean isPrimary() {
        return flags.contains("master");
    }

    /** A new set with the slots that the node owns. */
    public BitSet slots() {
        BitSet slots = new BitSet();
        ranges.forEach(range -> slots.set(range.first, range.last + 1));
        return slots;
    }
}
