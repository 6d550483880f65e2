package dev.lockstep.sync.internal.command;

import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * What a {@code CLUSTER SYNCSLOTS} or {@code TRIMSLOTS} in a shard's stream says of slots that move at once. Immutable.
 *
 * @param name of the move, if it begins or ends
 * @param slots those that move, if it begins
 */
public record SlotImportEvent(Kind kind, String name, List<SlotRange> slots) {
    /* Valkey: CLUSTER SYNCSLOTS ESTABLISH SOURCE id NAME name SLOTSRANGE first last …
     *         CLUSTER SYNCSLOTS FINISH STATE SUCCESS|FAILED NAME name MESSAGE text
     * Redis:  CLUSTER SYNCSLOTS CONF ASM-TASK name:source:destination:import|migrate:state:first-last … */

    public enum Kind {
        /** The shard begins to import slots. */
        BEGUN,
        /** The shard owns them now. */
        SUCCEEDED,
        /** The shard drops what it has imported. */
        FAILED,
        /** The shard exports slots, or drops the keys of slots that it does not own. */
        LEAVING,
        /** Anything else, such as the progress of an import. */
        OTHER
    }

    private static final Set<String> FAILURES = Set.of("failed", "canceled");

    /** Whether a command is such an event. */
    public static boolean isOne(CommandWords words) {
        return words.is(0, "TRIMSLOTS") || (words.is(0, "CLUSTER") && words.count() > 1 && words.is(1, "SYNCSLOTS"));
    }

    /** Reads a command that {@link #isOne is one}. A form that is not known is {@link Kind#OTHER}. */
    public static SlotImportEvent of(CommandWords words) {
        try {
            if (words.is(0, "TRIMSLOTS")) {
                return of(Kind.LEAVING, "");
            }
            if (words.is(2, "ESTABLISH")) {
                return new SlotImportEvent(Kind.BEGUN, words.text(after(words, "NAME")), ranges(words));
            }
            if (words.is(2, "FINISH")) {
                Kind kind = words.is(after(words, "STATE"), "SUCCESS") ? Kind.SUCCEEDED : Kind.FAILED;
                return of(kind, words.text(after(words, "NAME")));
            }
            return words.is(2, "CONF") && words.is(3, "ASM-TASK") ? ofTask(words.text(4)) : of(Kind.OTHER, "");
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            return of(Kind.OTHER, "");
        }
    }

    private static SlotImportEvent of(Kind kind, String name) {
        return new SlotImportEvent(kind, name, List.of());
    }

    private static int after(CommandWords words, String option) {
        int at = 3;
        while (!words.is(at, option)) {
            at += 2;
        }
        return at + 1;
    }

    private static List<SlotRange> ranges(CommandWords words) {
        List<SlotRange> ranges = new ArrayList<>();
        for (int i = after(words, "SLOTSRANGE");
                i < words.count() && words.text(i).matches("\\d+");
                i += 2) {
            ranges.add(new SlotRange(Math.toIntExact(words.number(i)), Math.toIntExact(words.number(i + 1))));
        }
        return List.copyOf(ranges);
    }

    private static SlotImportEvent ofTask(String task) {
        String[] parts = task.split(":", -1);
        if (!parts[3].equals("import")) {
            return of(parts[3].equals("migrate") ? Kind.LEAVING : Kind.OTHER, "");
        }
        if (parts[4].equals("completed") || FAILURES.contains(parts[4])) {
            return of(FAILURES.contains(parts[4]) ? Kind.FAILED : Kind.SUCCEEDED, parts[0]);
        }
        List<SlotRange> ranges = new ArrayList<>();
        for (String range : parts[5].strip().split(" ", -1)) {
            String[] ends = range.split("-", -1);
            ranges.add(new SlotRange(Integer.parseInt(ends[0]), Integer.parseInt(ends[ends.length - 1])));
        }
        return new SlotImportEvent(Kind.BEGUN, parts[0], List.copyOf(ranges));
    }

    /** Whether it ends the move with that name. */
    public boolean ends(String move) {
        return (kind == Kind.SUCCEEDED || kind == Kind.FAILED) && name.equals(move);
    }

    /** The command that removes all keys of the slots. */
    public CommandWords flush() {
        CommandBuilder line = new CommandBuilder("SFLUSH");
        slots.forEach(range -> line.add(range.first()).add(range.last()));
        return line.words();
    }
}
