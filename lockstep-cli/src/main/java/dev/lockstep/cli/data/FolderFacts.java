package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.TypedDuration;
import dev.lockstep.cli.shared.TypedSize;
import dev.lockstep.doctor.BackupReport;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.FileCheck;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The result of {@code verify FOLDER}, as text and as JSON. docs/json.md explains the fields. */
record FolderFacts(
        int schemaVersion,
        String verdict,
        long bytes,
        long keys,
        long commands,
        @Nullable String oldest,
        @Nullable String latest,
        List<BackupState.Moment> moments,
        List<BackupState.Gap> gaps,
        List<String> damage,
        List<String> warnings,
        @Nullable VerifyFacts deep,
        @Nullable Age maxAge) {

    /** The answer to {@code --max-age}. */
    record Age(boolean ok, @Nullable String restores, String why) {

        static Age of(Optional<Instant> restores, Optional<String> staleReason, Duration maxAge, Instant now) {
            if (restores.isEmpty()) {
                return new Age(false, null, "the latest moment cannot be restored");
            }
            Instant time = restores.get();
            if (BackupReport.isInFuture(time, now)) {
                return new Age(false, time.toString(), "the latest moment is in the future, so its age is not known");
            }
            boolean ok = !time.plus(maxAge).isBefore(now);
            if (ok && staleReason.isPresent()) {
                return new Age(
                        false,
                        time.toString(),
                        "the latest moment can be restored, but is stale: " + staleReason.get());
            }
            return new Age(
                    ok,
                    time.toString(),
                    "the latest moment can be restored, " + (ok ? "and is not" : "but is") + " older than "
                            + TypedDuration.text(maxAge));
        }
    }

    static FolderFacts of(FileCheck check, @Nullable VerifyFacts deep, @Nullable Age maxAge) {
        Optional<BackupState> backup = check.backup();
        return new FolderFacts(
                1,
                check.verdict().name(),
                check.bytes(),
                check.keys(),
                check.commands(),
                backup.flatMap(BackupState::oldest).map(Instant::toString).orElse(null),
                backup.flatMap(BackupState::latest).map(Instant::toString).orElse(null),
                backup.map(BackupState::moments).orElse(List.of()),
                backup.map(BackupState::gaps).orElse(List.of()),
                check.damage(),
                check.warnings(),
                deep,
                maxAge);
    }

    void print(Output output) {
        output.line(String.format(
                Locale.ROOT,
                "%s: read %,d keys and %,d commands (%s)",
                verdict,
                keys,
                commands,
                TypedSize.text(bytes)));
        damage.forEach(place -> output.line("  damage: " + place));
        if (latest != null) {
            output.line("  moments: from " + oldest + " to " + latest);
        }
        gaps.forEach(gap -> output.line("  gap: from " + gap.from() + " to " + gap.to() + ", because " + gap.why()));
        moments.forEach(moment -> output.line("  exact moment: " + moment.name() + ", " + moment.time()));
        if (maxAge != null) {
            output.line((maxAge.ok ? "OK: " : "FAILED: ") + maxAge.why);
        }
        if (deep != null) {
            output.line("");
            output.line("The restored data beside the living deployment. What was written since then differs too:");
            deep.print(output);
        }
    }
}
