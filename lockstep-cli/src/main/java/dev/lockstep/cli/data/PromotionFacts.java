package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.sync.PromotionResult;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.Plural;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The result of {@code cut-over --source-lost}, as text and as JSON. See {@link PromotionResult}. */
record PromotionFacts(
        int schemaVersion,
        String from,
        String to,
        boolean promoted,
        @Nullable Instant promotedAt,
        List<Shard> shards,
        long keysAwaitingRepair,
        long unappliedBytes,
        List<String> refusals,
        List<String> warnings) {

    record Shard(String slots, boolean complete, @Nullable Instant syncedUntil, String problem) {

        private String describe(Instant now) {
            String label =
                    slots.equals(SlotRange.ALL.brief()) ? "All slots: " : "Slots " + SlotRange.abbreviate(slots) + ": ";
            if (!complete) {
                return (slots.isEmpty() ? "New source shard: " : label) + "incomplete, because " + problem + ".";
            }
            return label
                    + (syncedUntil == null
                            ? "the full copy is complete, but the time of the last replicated write is unknown."
                            : "the target has every write before " + withAge(syncedUntil, now) + ".");
        }
    }

    static PromotionFacts of(Deployment to, PromotionResult result) {
        return new PromotionFacts(
                1,
                result.source(),
                to.toString(),
                result.isPromoted(),
                result.promotedAt(),
                result.shards().stream()
                        .map(shard -> new Shard(
                                SlotRange.text(shard.slots()),
                                shard.isComplete(),
                                shard.syncedUntil(),
                                shard.problem()))
                        .toList(),
                result.keysAwaitingRepair(),
                result.unappliedBytes(),
                result.refusals(),
                result.warnings());
    }

    private static String withAge(Instant time, Instant now) {
        return time + " ("
                + SyncText.formatSeconds(Math.max(0, Duration.between(time, now).toSeconds())) + " ago)";
    }

    ExitCode exitCode() {
        return refusals.isEmpty() ? ExitCode.OK : ExitCode.FAILURE;
    }

    /** @param keyPrefix the prefix of the copy's own keys in the target */
    void print(Output output, String keyPrefix, Instant now) {
        output.line("Sync from " + from + ":");
        shards.forEach(shard -> output.line("  " + shard.describe(now)));
        output.line(String.format(Locale.ROOT, "  Keys waiting to be copied again: %,d.", keysAwaitingRepair)
                + (keysAwaitingRepair == 0
                        ? ""
                        : " These keys may be missing or incomplete in the target. To list them, run SMEMBERS '"
                                + keyPrefix + ":doubts' on the target."));
        if (unappliedBytes > 0) {
            output.line("  Writes received from the source but not applied to the target: "
                    + Plural.of(unappliedBytes, "byte") + ".");
        }
        output.line("");
        warnings.forEach(warning -> output.line("Warning: " + warning + "."));
        refusals.forEach(refusal -> output.line("Refused: " + refusal + "."));
        if (promotedAt != null) {
            output.line("The target was promoted at " + withAge(promotedAt, now) + ". Point the application to "
                    + CutOverFacts.withoutLogin(to) + " now.");
            output.line("If the source comes back, it will still accept writes, so block the application from"
                    + " connecting to it.");
        } else {
            output.line(
                    refusals.isEmpty()
                            ? "No blocking problems found. The target has not been promoted yet."
                            : "The target was not promoted.");
        }
    }
}
