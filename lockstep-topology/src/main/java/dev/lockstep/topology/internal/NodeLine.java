package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.SlotRange;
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
 * @param pingSentMillis when the oldest unanswered ping was sent, on the reporting node's clock; 0 if there is none
 * @param pongReceivedMillis when the last reply arrived, likewise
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
        long pingSentMillis,
        long pongReceivedMillis,
        boolean connected,
        List<SlotRange> ranges,
        Map<Integer, String> migrating,
        Map<Integer, String> importing) {

    private static final int FIRST_SLOT_FIELD = 8;

    /** Reads {@code 7} or {@code 7-9}. */
    static SlotRange parseRange(String text) {
        int dash = text.indexOf('-');
        int first = Integer.parseInt(dash < 0 ? text : text.substring(0, dash));
        return new SlotRange(first, dash < 0 ? first : Integer.parseInt(text.substring(dash + 1)));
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
            return parseFields(line.strip().split(line.contains("  ") ? " +" : " ", -1));
        } catch (IllegalArgumentException e) {
            throw parseError(line, e);
        }
    }

    /** The error for a line with a word that cannot be understood. */
    public static IllegalArgumentException parseError(String line, IllegalArgumentException cause) {
        String excerpt = line.length() > 120 ? line.substring(0, 120) + "…" : line;
        return new Failures.InvalidInput(
                Message.of("topology.reply.invalid-node-line", excerpt, cause.getMessage()), cause);
    }

    /** The fields are: ID, address, flags, primary ID, ping sent, pong received, epoch, link state, and then the slots. */
    private static NodeLine parseFields(String[] fields) {
        if (fields.length < FIRST_SLOT_FIELD) {
            throw new IllegalArgumentException("too few fields: " + fields.length);
        }
        long epoch = Long.parseLong(fields[6]);
        if (epoch < 0) {
            throw new IllegalArgumentException("invalid epoch " + epoch);
        }
        NodeLine line = new NodeLine(
                fields[0],
                fields[1],
                List.of(fields[2].split(",", -1)),
                fields[3].equals("-") ? null : fields[3],
                epoch,
                // Routing does not need these times, so an emulated cluster may put anything there.
                InfoText.numberOr(fields[4], 0),
                InfoText.numberOr(fields[5], 0),
                fields[7].equals("connected"),
                new ArrayList<>(),
                new HashMap<>(),
                new HashMap<>());
        for (int i = FIRST_SLOT_FIELD; i < fields.length; i++) {
            line.addSlots(fields[i]);
        }
        return line;
    }

    /** {@code 7}, {@code 7-9}, {@code [7->-id]} or {@code [7-<-id]}. */
    private void addSlots(String field) {
        if (!field.startsWith("[")) {
            ranges.add(parseRange(field));
            return;
        }
        int dash = field.indexOf('-');
        boolean isMigrating = field.startsWith("->-", dash);
        if (!field.endsWith("]") || !(isMigrating || field.startsWith("-<-", dash))) {
            throw new IllegalArgumentException("invalid slot migration " + field);
        }
        int slot = Integer.parseInt(field.substring(1, dash));
        (isMigrating ? migrating : importing).put(slot, field.substring(dash + 3, field.length() - 1));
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
        return SlotRange.toSet(ranges);
    }
}
