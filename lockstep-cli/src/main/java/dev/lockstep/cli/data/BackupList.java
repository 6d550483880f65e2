package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.DurationConverter;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.SizeConverter;
import dev.lockstep.cli.shared.Table;
import dev.lockstep.sync.BackupListing;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.LossCandidate;
import dev.lockstep.topology.internal.Plural;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The result of {@code restore --list}, as text and as JSON.
 *
 * @param keepSeconds the backup's retention; null if unknown
 * @param moments the named restore points that are consistent across shards
 */
record BackupList(
        int schemaVersion,
        String deployment,
        @Nullable Long keepSeconds,
        List<Period> periods,
        List<BackupState.Gap> gaps,
        List<BackupState.Moment> moments,
        List<Incident> incidents,
        List<String> damage) {

    /** A time range that can be restored, with the key counts at its ends; null if unknown. */
    record Period(
            Instant from,
            Instant to,
            @Nullable Long firstKeys,
            @Nullable Long lastKeys,
            long bytes) {}

    /**
     * A loss of keys that the backup detected at the source, with one restore point from before the loss.
     *
     * @param time when the loss was detected
     * @param what a description of the loss
     * @param moment the restore point's name
     * @param keys the number of keys at the restore point; null if unknown
     * @param pinned whether the restore point is exempt from expiry
     * @param candidate how the restore point was chosen, since one loss may have several
     */
    record Incident(
            Instant time,
            String what,
            String moment,
            @Nullable Long keys,
            boolean pinned,
            Instant momentTime,
            LossCandidate candidate) {}

    static BackupList of(BackupListing listing) {
        BackupState state = listing.state();
        return new BackupList(
                1,
                state.deployment(),
                listing.keep().map(Duration::toSeconds).orElse(null),
                listing.periods().stream()
                        .map(item -> new Period(
                                item.from(),
                                item.to(),
                                nullIfUnknown(item.firstKeys()),
                                nullIfUnknown(item.lastKeys()),
                                item.bytes()))
                        .toList(),
                state.gaps(),
                state.moments(),
                listing.incidents().stream()
                        .map(item -> new Incident(
                                item.time(),
                                item.what(),
                                item.moment(),
                                nullIfUnknown(item.keys()),
                                item.pinned(),
                                item.momentTime(),
                                item.candidate()))
                        .toList(),
                state.damage());
    }

    private static @Nullable Long nullIfUnknown(long keys) {
        return keys < 0 ? null : keys;
    }

    private static String formatKeyCount(@Nullable Long keys) {
        return keys == null ? "?" : String.format(Locale.ROOT, "%,d", keys);
    }

    void print(Output output, Path folder) {
        output.line("Backup of " + deployment
                + (keepSeconds == null
                        ? ""
                        : ", retention " + DurationConverter.format(Duration.ofSeconds(keepSeconds))));
        Table table = new Table("FROM", "TO", ">KEYS AT START", ">KEYS AT END", ">SIZE", "FOLLOWED BY");
        for (Period period : periods) {
            String gapNote = gaps.stream()
                    .filter(gap -> gap.from().equals(period.to))
                    .map(gap -> "a gap, because " + gap.why())
                    .findFirst()
                    .orElse("");
            table.row(
                    period.from.toString(),
                    period.to.toString(),
                    formatKeyCount(period.firstKeys),
                    formatKeyCount(period.lastKeys),
                    SizeConverter.format(period.bytes),
                    gapNote);
        }
        if (periods.isEmpty()) {
            output.line("This backup has no restorable time range.");
        } else {
            table.lines().forEach(line -> output.line(line.toString()));
        }
        moments.forEach(moment -> output.line("Consistent restore point: " + moment.name() + ", " + moment.time()));
        String lastHeading = "";
        for (Incident item : incidents) {
            String heading = item.what + ", detected at " + item.time + ".";
            if (!heading.equals(lastHeading)) {
                output.line(heading);
            }
            lastHeading = heading;
            String label = switch (item.candidate) {
                case LAST -> "Restore point before the loss";
                case EARLIEST -> "Earliest candidate restore point";
                case LATEST -> "Latest candidate restore point";
                case PEAK -> "Restore point before the key count began to fall (possibly long before the loss)";
            };
            output.line("  " + label + ": " + item.moment + ", "
                    + (item.keys == null ? "key count unknown" : Plural.of(item.keys, "key")) + ", at "
                    + item.momentTime + (item.pinned ? " (kept until you unpin it with backup --release)" : ""));
        }
        damage.forEach(place -> output.line("Corrupt: " + place));
        output.line("This listing does not verify checksums. To verify them, run:");
        output.line(
                "  " + Output.commandName() + " verify '" + folder.toString().replace("'", "'\\''") + "'");
    }
}
