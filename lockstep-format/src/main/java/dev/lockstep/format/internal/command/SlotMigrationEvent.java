package dev.lockstep.format.internal.command;

import dev.lockstep.format.internal.key.SlotImport;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A marker of an atomic slot migration in a shard's replication stream. Immutable.
 *
 * @param migration has only a name at the end of an import on Valkey, and is empty for {@code PROGRESS} and {@code TRIM}
 */
public record SlotMigrationEvent(Kind kind, SlotImport migration) {

    /* The markers are these commands. In Redis' task, the direction is import or migrate.
     * Valkey: CLUSTER SYNCSLOTS ESTABLISH SOURCE id NAME name SLOTSRANGE first last …
     *         CLUSTER SYNCSLOTS FINISH STATE SUCCESS|FAILED NAME name MESSAGE text
     * Redis:  CLUSTER SYNCSLOTS CONF ASM-TASK name:source:destination:direction:state:first-last …
     *         TRIMSLOTS RANGES count first last … */

    /** Only Redis marks exports and trims. */
    public enum Kind {
        IMPORT_STARTED,
        IMPORT_SUCCEEDED,
        IMPORT_FAILED,
        EXPORT_STARTED,
        EXPORT_SUCCEEDED,
        EXPORT_FAILED,
        /** The shard drops the keys of slots that it does not own. */
        TRIM,
        /** The progress of an import, or an unknown form. */
        PROGRESS
    }

    private static final int TASK_INDEX = 4;
    private static final int DIRECTION_FIELD = 3;
    private static final int STATE_FIELD = 4;

    /** Returns null if the command is no marker. */
    public static @Nullable SlotMigrationEvent of(RespCommand args) {
        if (args.argEquals(0, "TRIMSLOTS")) {
            return named(Kind.TRIM, "");
        }
        if (!args.argEquals(0, "CLUSTER") || args.argCount() < 2 || !args.argEquals(1, "SYNCSLOTS")) {
            return null;
        }
        try {
            if (args.argEquals(2, "ESTABLISH")) {
                String name = args.text(valueIndex(args, "NAME"));
                String sourceId = args.text(valueIndex(args, "SOURCE"));
                return new SlotMigrationEvent(Kind.IMPORT_STARTED, new SlotImport(name, sourceId, parseRanges(args)));
            }
            if (args.argEquals(2, "FINISH")) {
                boolean succeeded = args.argEquals(valueIndex(args, "STATE"), "SUCCESS");
                return named(
                        succeeded ? Kind.IMPORT_SUCCEEDED : Kind.IMPORT_FAILED, args.text(valueIndex(args, "NAME")));
            }
            return args.argEquals(2, "CONF") && args.argEquals(3, "ASM-TASK")
                    ? parseTask(args.text(TASK_INDEX))
                    : named(Kind.PROGRESS, "");
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            return named(Kind.PROGRESS, "");
        }
    }

    private static SlotMigrationEvent named(Kind kind, String name) {
        return new SlotMigrationEvent(kind, new SlotImport(name, "", List.of()));
    }

    private static int valueIndex(RespCommand args, String option) {
        int index = 3;
        while (!args.argEquals(index, option)) {
            index += 2;
        }
        return index + 1;
    }

    private static List<SlotRange> parseRanges(RespCommand args) {
        List<SlotRange> ranges = new ArrayList<>();
        for (int i = valueIndex(args, "SLOTSRANGE");
                i < args.argCount() && args.text(i).matches("\\d+");
                i += 2) {
            ranges.add(new SlotRange(Math.toIntExact(args.number(i)), Math.toIntExact(args.number(i + 1))));
        }
        return List.copyOf(ranges);
    }

    private static SlotMigrationEvent parseTask(String task) {
        String[] parts = task.split(":", -1);
        boolean isImport = parts[DIRECTION_FIELD].equals("import");
        Kind kind = switch (parts[STATE_FIELD]) {
            case "completed" -> isImport ? Kind.IMPORT_SUCCEEDED : Kind.EXPORT_SUCCEEDED;
            case "failed", "canceled" -> isImport ? Kind.IMPORT_FAILED : Kind.EXPORT_FAILED;
            default -> isImport ? Kind.IMPORT_STARTED : Kind.EXPORT_STARTED;
        };
        return new SlotMigrationEvent(kind, SlotImport.ofRedisTask(task));
    }

    /** Predicts the length of the marker that Redis will write when this export succeeds: its start marker with another state. */
    public static int successMarkerBytes(RespCommand exportStart) {
        String[] parts = exportStart.text(TASK_INDEX).split(":", -1);
        parts[STATE_FIELD] = "completed";
        return "*5\r\n".length()
                + Stream.of("CLUSTER", "SYNCSLOTS", "CONF", "ASM-TASK", String.join(":", parts))
                        .mapToInt(arg -> ("$" + arg.length() + "\r\n" + arg + "\r\n").length())
                        .sum();
    }

    public boolean startsOrEndsImport() {
        return kind == Kind.IMPORT_STARTED || kind == Kind.IMPORT_SUCCEEDED || kind == Kind.IMPORT_FAILED;
    }
}
