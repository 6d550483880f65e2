package dev.lockstep.topology.internal;

import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Set;

/**
 * An atomic slot migration that a primary is running. {@code CLUSTER NODES} does not show it.
 *
 * @param isImport whether the reporting node is the target, and not the source
 * @param slots must not be changed
 */
public record SlotMigration(boolean isImport, BitSet slots) {

    private static final Set<String> FINAL_STATES = Set.of("success", "completed", "failed", "canceled", "cancelled");

    /** The command that lists a server's migrations; empty before Valkey 9 and Redis 8.4. Its ACL category is {@code @admin}. */
    public static List<String> statusCommand(ServerVersion version) {
        if (version.isValkey()) {
            return version.atLeast(9, 0) ? List.of("CLUSTER", "GETSLOTMIGRATIONS") : List.of();
        }
        return version.atLeast(8, 4) ? List.of("CLUSTER", "MIGRATION", "STATUS", "ALL") : List.of();
    }

    /**
     * The unfinished migrations in a reply to {@link #statusCommand}.
     *
     * @param reply a list of alternating field names and values for each migration, with texts as strings
     * @throws IllegalArgumentException if an unfinished migration has no valid slots
     */
    public static List<SlotMigration> parseRunning(List<?> reply) {
        List<SlotMigration> running = new ArrayList<>();
        for (Object entry : reply) {
            if (entry instanceof List<?> fields && !FINAL_STATES.contains(field(fields, "state"))) {
                String ranges = field(fields, fields.contains("slot_ranges") ? "slot_ranges" : "slots");
                running.add(
                        new SlotMigration(field(fields, "operation").equalsIgnoreCase("import"), parseSlots(ranges)));
            }
        }
        return running;
    }

    private static String field(List<?> fields, String name) {
        for (int i = 0; i + 1 < fields.size(); i += 2) {
            if (name.equals(fields.get(i))) {
                return String.valueOf(fields.get(i + 1));
            }
        }
        return "";
    }

    /** Parses ranges such as {@code 0-9 20-29}. */
    public static BitSet parseSlots(String ranges) {
        BitSet slots = new BitSet();
        for (String text : ranges.strip().split(" ", -1)) {
            SlotRange range = NodeLine.parseRange(text);
            slots.set(range.first(), range.last() + 1);
        }
        return slots;
    }
}
