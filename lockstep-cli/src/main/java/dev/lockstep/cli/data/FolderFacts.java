package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.DurationConverter;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.SizeConverter;
import dev.lockstep.doctor.BackupReport;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.FileCheck;
import dev.lockstep.topology.internal.Plural;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The result of {@code verify FOLDER}, which checks a backup or a server's files, as text and as JSON.
 *
 * @param deep the comparison of the restored data with the live deployment; null without {@code --deep}
 * @param maxAge null without {@code --max-age}
 */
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
        @Nullable AgeCheck maxAge) {

    /**
     * The result of {@code --max-age}. It also fails for a stale backup.
     *
     * @param restores the time of the latest restore point; null if it cannot be restored
     * @param why the reason for the result
     */
    record AgeCheck(boolean ok, @Nullable String restores, String why) {

        static AgeCheck of(
                Optional<Instant> latestRestorable, Optional<String> staleReason, Duration maxAge, Instant now) {
            if (latestRestorable.isEmpty()) {
                return new AgeCheck(false, null, "the latest restore point is missing or cannot be restored");
            }
            Instant time = latestRestorable.get();
            if (BackupReport.isInFuture(time, now)) {
                return new AgeCheck(
                        false,
                        time.toString(),
                        "the latest restore point is ahead of this host's clock, so --max-age cannot be checked");
            }
            boolean ok = !time.plus(maxAge).isBefore(now);
            if (ok && staleReason.isPresent()) {
                return new AgeCheck(
                        false, time.toString(), "the latest restore point is usable, but stale: " + staleReason.get());
            }
            return new AgeCheck(
                    ok,
                    time.toString(),
                    "the latest restore point is usable " + (ok ? "and within" : "but older than") + " --max-age "
                            + DurationConverter.format(maxAge));
        }
    }

    static FolderFacts of(FileCheck check, @Nullable VerifyFacts deep, @Nullable AgeCheck maxAge) {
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
        output.line(verdict + ": read " + Plural.of(keys, "key") + " and " + Plural.of(commands, "command") + " ("
                + SizeConverter.format(bytes) + ")");
        damage.forEach(place -> output.line("  corrupt: " + place));
        if (latest != null) {
            output.line("  restore points: from " + oldest + " to " + latest);
        }
        gaps.forEach(gap -> output.line("  gap: from " + gap.from() + " to " + gap.to() + ", because " + gap.why()));
        moments.forEach(moment -> output.line("  consistent restore point: " + moment.name() + ", " + moment.time()));
        if (maxAge != null) {
            output.line((maxAge.ok ? "OK: " : "FAILED: ") + maxAge.why);
        }
        if (deep != null) {
            output.line("");
            output.line("Restored data compared with the live deployment (keys written since the backup are expected"
                    + " to differ):");
            deep.print(output);
        }
    }
}
