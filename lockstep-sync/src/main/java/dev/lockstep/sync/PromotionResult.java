package dev.lockstep.sync;

import dev.lockstep.topology.SlotRange;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of a {@link Promotion}. Immutable.
 *
 * @param source the addresses of the copy's source, for messages
 * @param promotedAt the time of the target's cut-over mark; null if the application must not use the target yet
 * @param shards what the target has of the source. A key-by-key copy has one entry for each of its processes
 * @param keysAwaitingRepair how many keys the copy was going to read again. They may be missing or incomplete
 * @param unappliedBytes how much the copy has received, but not applied, as far as a running process or a given spool shows
 * @param refusals what stands in the way of the promotion, each with the option that overrides it
 */
public record PromotionResult(
        String source,
        @Nullable Instant promotedAt,
        List<Shard> shards,
        long keysAwaitingRepair,
        long unappliedBytes,
        List<String> refusals,
        List<String> warnings) {

    public PromotionResult {
        shards = List.copyOf(shards);
        refusals = List.copyOf(refusals);
        warnings = List.copyOf(warnings);
    }

    /** Whether the application may use the target. */
    public boolean isPromoted() {
        return promotedAt != null;
    }

    /**
     * What the target has of one source shard.
     *
     * @param slots all slots if the source is not a cluster
     * @param syncedUntil the target has every write before this time, by the clock of the copy's machine; null if that is not known
     * @param problem why any key may be missing or outdated; empty if the copy is complete
     */
    public record Shard(List<SlotRange> slots, @Nullable Instant syncedUntil, String problem) {

        public Shard {
            slots = List.copyOf(slots);
        }

        public boolean isComplete() {
            return problem.isEmpty();
        }
    }
}
