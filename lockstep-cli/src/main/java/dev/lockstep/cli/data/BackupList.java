package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.Table;
import dev.lockstep.cli.shared.TypedDuration;
import dev.lockstep.cli.shared.TypedSize;
import dev.lockstep.sync.BackupListing;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.LossCandidate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The result of {@code restore --list}, as text and as JSON. docs/json.md explains the fields. */
record BackupList(
        int schemaVersion,
        String deployment,
        @Nullable Long keepSeconds,
        List<Period> periods,
        List<BackupState.Gap> gaps,
        List<BackupState.Moment> moments,
        List<Incident> incidents,
        List<String> damage) {

    record Period(
            Instant from,
            Instant to,
            @Nullable Long firstKeys,
            @Nullable Long lastKeys,
            long bytes) {}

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
                        .map(one -> new Period(
                                one.from(),
                                one.to(),
                                nullIfUnknown(one.firstKeys()),
                                nullIfUnknown(one.lastKeys()),
                                one.bytes()))
                        .toList(),
                state.gaps(),
                state.moments(),
                listing.incidents().stream()
                        .map(one -> new Incident(
                                one.time(),
                                one.what(),
                                one.moment(),
                                nullIfUnknown(one.keys()),
                                one.pinned(),
                                one.momentTime(),
                                one.candidate()))
                        .toList(),
                state.damage());
    }

    private static @Nullable Long nullIfUnknown(long keys) {
        return keys < 0 ? null : keys;
    }

    private static String text(@Nullable Long keys) {
        return keys == null ? "?" : String.format(Locale.ROOT, "%,d", keys);
    }

    void print(Output output) {
        output.line("Backup of " + deployment
                + (keepSeconds == null
                        ? ""
                        : ", made with --keep " + TypedDuration.text(Duration.ofSeconds(keepSeconds)))
                + ". This list compares no checksums; verify does.");
        Table table = new Table("FROM", "TO", ">KEYS FROM", ">KEYS TO", ">SIZE", "THEN");
        for (Period period : periods) {
            String then = gaps.stream()
                    .filter(gap -> gap.from().equals(period.to))
                    .map(gap -> "a gap, because " + gap.why())
                    .findFirst()
                    .orElse("");
            table.row(
                    period.from.toString(),
                    period.to.toString(),
                    text(period.firstKeys),
                    text(period.lastKeys),
                    TypedSize.text(period.bytes),
                    then);
        }
        if (periods.isEmpty()) {
            output.line("It has no sound moment by the clock.");
        } else {
            table.lines().forEach(line -> output.line(line.toString()));
        }
        moments.forEach(moment -> output.line("Exact moment: " + moment.name() + ", " + moment.time()));
        String lastHeading = "";
        for (Incident one : incidents) {
            String heading = one.what + ", seen at " + one.time + ".";
            if (!heading.equals(lastHeading)) {
                output.line(heading);
            }
            lastHeading = heading;
            String label = switch (one.candidate) {
                case LAST -> "Before that";
                case EARLIEST -> "Earliest candidate";
                case LATEST -> "Latest candidate";
                case PEAK -> "Last peak before that (a later moment may be better)";
            };
            output.line("  " + label + ": " + one.moment + ", with " + text(one.keys) + " keys, at " + one.momentTime
                    + (one.pinned ? ". It is pinned until backup --release" : ""));
        }
        damage.forEach(place -> output.line("Damage: " + place));
    }
}
