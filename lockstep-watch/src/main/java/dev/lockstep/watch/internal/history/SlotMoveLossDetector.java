package dev.lockstep.watch.internal.history;

import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.watch.internal.model.Loss;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Detects cluster slots that were reassigned without their keys, as after a manual repair. It reports a loss if the old owner's keys have
 * dropped, and the new owners have gained far fewer.
 */
final class SlotMoveLossDetector {

    /** A move is evaluated after this delay: key counts and slots are polled separately, and each may be seconds late. */
    static final long SETTLE_MILLIS = 12_000;

    /**
     * A pending evaluation of slots that have left a shard.
     *
     * @param from the shard before the first slot left
     * @param sample the last INFO sample of its primary at that time
     * @param peakKeys its highest key count shortly before
     * @param existingShards the shards at that time. All keys of a newer shard count as gained
     */
    private record Move(
            Shard from, DataSample sample, long peakKeys, Set<String> existingShards, long lastMovedAtMillis) {}

    private final Map<String, Shard> lastShards = new HashMap<>();
    private final Map<String, Move> moves = new HashMap<>();

    /** Compares the shards with the previous call, and returns the losses of moves that have settled. */
    List<Loss> update(List<Shard> currentShards, Function<String, ShardData> data, long nowMillis) {
        if (moves.isEmpty()
                && currentShards.size() == lastShards.size()
                && currentShards.stream()
                        .allMatch(shard -> lastShards.containsKey(shard.name())
                                && lastShards.get(shard.name()).slots().equals(shard.slots()))) {
            return List.of();
        }
        Map<String, Shard> currentByName =
                currentShards.stream().collect(Collectors.toMap(Shard::name, shard -> shard));
        lastShards.forEach((name, before) -> {
            Shard shard = currentByName.get(name);
            DataSample sample = data.apply(name).lastSampleWithKeys();
            if (sample != null
                    && (shard == null || !shard.slots().equals(before.slots()))
                    && !departedSlots(before, shard).isEmpty()) {
                long peakKeys = data.apply(name).peakKeys(nowMillis - SETTLE_MILLIS, nowMillis);
                moves.merge(
                        name,
                        new Move(before, sample, peakKeys, Set.copyOf(lastShards.keySet()), nowMillis),
                        (first, _) ->
                                new Move(first.from, first.sample, first.peakKeys, first.existingShards, nowMillis));
            }
        });
        lastShards.clear();
        lastShards.putAll(currentByName);
        List<Loss> losses = new ArrayList<>();
        for (Move move : List.copyOf(moves.values())) {
            if (Math.abs(nowMillis - move.lastMovedAtMillis) >= SETTLE_MILLIS) {
                moves.remove(move.from.name());
                detectLoss(move, currentShards, data, nowMillis).ifPresent(losses::add);
            }
        }
        return Collections.unmodifiableList(losses);
    }

    private Optional<Loss> detectLoss(
            Move move, List<Shard> currentShards, Function<String, ShardData> data, long nowMillis) {
        String name = move.from.name();
        BitSet slots = departedSlots(move.from, lastShards.get(name));
        // Assume that the keys were spread evenly over the slots.
        long expectedMovedKeys = move.peakKeys
                * slots.cardinality()
                / SlotRange.toSet(move.from.slots()).cardinality();
        long keysAfter = lastShards.containsKey(name)
                ? Objects.requireNonNull(data.apply(name).lastSampleWithKeys()).keys()
                : 0;
        long gained = 0;
        for (Shard newOwner : currentShards) {
            if (SlotRange.toSet(newOwner.slots()).intersects(slots)) {
                DataSample sample = data.apply(newOwner.name()).lastSampleWithKeys();
                if (sample == null) {
                    return Optional.empty(); // without a key count, nothing can be concluded
                }
                // Measure the gain from the last hour's minimum: a server that imports whole slots has their keys long
                // before it owns them.
                gained += sample.keys()
                        - (move.existingShards.contains(newOwner.name())
                                ? data.apply(newOwner.name())
                                        .minKeysPerStep(Range.HOUR, 0, nowMillis)
                                        .min()
                                        .orElse(0)
                                : 0);
            }
        }
        long missing = Math.min(expectedMovedKeys, move.peakKeys - keysAfter);
        // Report a loss if at least half of the expected keys have left, and less than a quarter of those have
        // arrived. The number of lost writes is unknown, and so 0.
        return missing >= ShardLossDetector.MIN_SIGNIFICANT_KEYS
                        && missing >= expectedMovedKeys / 2
                        && gained < missing / 4
                ? Optional.of(new Loss(
                        Loss.truncateToSecond(move.lastMovedAtMillis),
                        name,
                        move.from.label(),
                        move.sample.server(),
                        Loss.SLOTS,
                        move.peakKeys,
                        keysAfter,
                        0,
                        Loss.truncateToSecond(Math.min(move.sample.at(), move.lastMovedAtMillis - SETTLE_MILLIS)),
                        move.from.labelMessage()))
                : Optional.empty();
    }

    private static BitSet departedSlots(Shard before, @Nullable Shard after) {
        BitSet slots = SlotRange.toSet(before.slots());
        slots.andNot(SlotRange.toSet(after == null ? List.of() : after.slots()));
        return slots;
    }
}
