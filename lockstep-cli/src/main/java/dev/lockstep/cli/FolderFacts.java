package dev.lockstep.cli;

import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.FileCheck;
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
        List<Moment> moments,
        List<Gap> gaps,
        List<String> damage,
        List<String> warnings,
        @Nullable VerifyFacts deep) {

    record Moment(String name, String time) {}

    record Gap(String from, String to, String why) {}

    static FolderFacts of(FileCheck check, @Nullable VerifyFacts deep) {
        Optional<BackupState> backup = check.backup();
        return new FolderFacts(
                1,
                check.verdict().name(),
                check.bytes(),
                check.keys(),
                check.commands(),
                backup.flatMap(BackupState::oldest).map(Instant::toString).orElse(null),
                backup.flatMap(BackupState::latest).map(Instant::toString).orElse(null),
                backup.stream()
                        .flatMap(state -> state.moments().stream())
                        .map(moment -> new Moment(moment.name(), moment.time().toString()))
                        .toList(),
                backup.stream()
                        .flatMap(state -> state.gaps().stream())
                        .map(gap -> new Gap(gap.from().toString(), gap.to().toString(), gap.why()))
                        .toList(),
                check.damage(),
                check.warnings(),
                deep);
    }

    void print(Output output) {
        output.line(String.format(
                Locale.ROOT, "%s: read %,d keys and %,d commands (%s)", verdict, keys, commands, Sizes.text(bytes)));
        damage.forEach(place -> output.line("  damage: " + place));
        if (latest != null) {
            output.line("  moments: from " + oldest + " to " + latest);
        }
        gaps.forEach(gap -> output.line("  gap: from " + gap.from + " to " + gap.to + ", because " + gap.why));
        moments.forEach(moment -> output.line("  exact moment: " + moment.name + ", " + moment.time));
        if (deep != null) {
            output.line("");
            output.line("The restored data beside the living deployment. What was written since then differs too:");
            deep.print(output);
        }
    }
}
