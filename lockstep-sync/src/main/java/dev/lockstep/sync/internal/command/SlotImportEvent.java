package dev.lockstep.sync.internal.command;

import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * An event of an atomic slot migration, parsed from {@code CLUSTER SYNCSLOTS} or {@code TRIMSLOTS} in a shard's replication stream.
 * Immutable.
 *
 * @param name the migration's name if it begins or ends; otherwise empty
 * @param slots the migrating slots if it begins; otherwise empty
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
    public static boolean isEvent(RespCommand args) {
        return args.argEquals(0, "TRIMSLOTS")
                || (args.argEquals(0, "CLUSTER") && args.argCount() > 1 && args.argEquals(1, "SYNCSLOTS"));
    }

    /** Parses a command for which {@link #isEvent} is true. An unknown form yields {@link Kind#OTHER}. */
    public static SlotImportEvent parse(RespCommand args) {
        try {
            if (args.argEquals(0, "TRIMSLOTS")) {
                return of(Kind.LEAVING, "");
            }
            if (args.argEquals(2, "ESTABLISH")) {
                return new SlotImportEvent(Kind.BEGUN, args.text(indexOfOptionValue(args, "NAME")), parseRanges(args));
            }
            if (args.argEquals(2, "FINISH")) {
                Kind kind = args.argEquals(indexOfOptionValue(args, "STATE"), "SUCCESS") ? Kind.SUCCEEDED : Kind.FAILED;
                return of(kind, args.text(indexOfOptionValue(args, "NAME")));
            }
            return args.argEquals(2, "CONF") && args.argEquals(3, "ASM-TASK")
                    ? parseAsmTask(args.text(4))
                    : of(Kind.OTHER, "");
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            return of(Kind.OTHER, "");
        }
    }

    private static SlotImportEvent of(Kind kind, String name) {
        return new SlotImportEvent(kind, name, List.of());
    }

    private static int indexOfOptionValue(RespCommand args, String option) {
        int index = 3;
        while (!args.argEquals(index, option)) {
            index += 2;
        }
        return index + 1;
    }

    private static List<SlotRange> parseRanges(RespCommand args) {
        List<SlotRange> ranges = new ArrayList<>();
        for (int i = indexOfOptionValue(args, "SLOTSRANGE");
                i < args.argCount() && args.text(i).matches("\\d+");
                i += 2) {
            ranges.add(new SlotRange(Math.toIntExact(args.number(i)), Math.toIntExact(args.number(i + 1))));
        }
        return List.copyOf(ranges);
    }

    private static SlotImportEvent parseAsmTask(String task) {
        // name:source:destination:direction:state:ranges
        String[] parts = task.split(":", -1);
        if (!parts[3].equals("import")) {
            return of(parts[3].equals("migrate") ? Kind.LEAVING : Kind.OTHER, "");
        }
        if (parts[4].equals("completed") || FAILURES.contains(parts[4])) {
            return of(FAILURES.contains(parts[4]) ? Kind.FAILED : Kind.SUCCEEDED, parts[0]);
        }
        List<SlotRange> ranges = new ArrayList<>();
        for (String range : parts[5].strip().split(" ", -1)) {
            String[] bounds = range.split("-", -1);
            ranges.add(new SlotRange(Integer.parseInt(bounds[0]), Integer.parseInt(bounds[bounds.length - 1])));
        }
        return new SlotImportEvent(Kind.BEGUN, parts[0], List.copyOf(ranges));
    }

    public boolean endsMigration(String migrationName) {
        return (kind == Kind.SUCCEEDED || kind == Kind.FAILED) && name.equals(migrationName);
    }

    /** The command that removes all keys of the slots. */
    public RespCommand flushCommand() {
        CommandBuilder builder = new CommandBuilder("SFLUSH");
        slots.forEach(range -> builder.add(range.first()).add(range.last()));
        return builder.build();
    }
}
