package dev.lockstep.watch.internal.history;

import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.watch.internal.model.Loss;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Finds slots that have gone to other shards without their keys, as after a repair by hand, or of a cluster whose shard is dead. */
final class SlotMoves {

    /** The keys and the slots are asked for at different moments, and each may be seconds late. */
    static final long SETTLES_MILLIS = 12_000;

    /**
     * Slots that have left a shard.
     *
     * @param from the shard as it was before the first of them left
     * @param keys the most that it had shortly before
     * @param others the shards that there were. All keys of a later one count as gained
     */
    private record Move(Shard from, Census counted, long keys, Set<String> others, long until) {}

    private final Map<String, Shard> last = new HashMap<>();
    private final Map<String, Move> moves = new HashMap<>();

    /** Takes the present shards, and returns the losses of moves that have ended. */
    List<Loss> follow(List<Shard> present, Function<String, ShardData> data, long now) {
        if (moves.isEmpty()
                && present.size() == last.size()
                && present.stream()
                        .allMatch(shard -> last.containsKey(shard.name())
                                && last.get(shard.name()).slots().equals(shard.slots()))) {
            return List.of();
        }
        Map<String, Shard> named = present.stream().collect(Collectors.toMap(Shard::name, shard -> shard));
        last.forEach((name, before) -> {
            Shard shard = named.get(name);
            Census counted = data.apply(name).counted();
            if (counted != null
                    && (shard == null || !shard.slots().equals(before.slots()))
                    && !left(before, shard).isEmpty()) {
                long keys = data.apply(name).mostKeys(now - SETTLES_MILLIS, now);
                moves.merge(
                        name,
                        new Move(before, counted, keys, Set.copyOf(last.keySet()), now),
                        (first, next) -> new Move(first.from, first.counted, first.keys, first.others, now));
            }
        });
        last.clear();
        last.putAll(named);
        List<Loss> losses = new ArrayList<>();
        for (Move move : List.copyOf(moves.values())) {
            if (Math.abs(now - move.until) >= SETTLES_MILLIS) {
                moves.remove(move.from.name());
                lost(move, present, data, now).ifPresent(losses::add);
            }
        }
        return losses;
    }

    private Optional<Loss> lost(Move move, List<Shard> present, Function<String, ShardData> data, long now) {
        String name = move.from.name();
        BitSet slots = left(move.from, last.get(name));
        long share = move.keys
                * slots.cardinality()
                / SlotRange.toSet(move.from.slots()).cardinality();
        long after = last.containsKey(name)
                ? Objects.requireNonNull(data.apply(name).counted()).keys()
                : 0;
        long gained = 0;
        for (Shard heir : present) {
            if (SlotRange.toSet(heir.slots()).intersects(slots)) {
                Census counted = data.apply(heir.name()).counted();
                if (counted == null) {
                    return Optional.empty(); // the page lists it as not checked
                }
                // A server that imports whole slots has their keys long before it owns them.
                gained += counted.keys()
                        - (move.others.contains(heir.name())
                                ? data.apply(heir.name())
                                        .keys(Range.HOUR, 0, now)
                                        .min()
                                        .orElse(0)
                                : 0);
            }
        }
        long missing = Math.min(share, move.keys - after);
        return missing >= LossCheck.FEW && missing >= share / 2 && gained < missing / 4
                ? Optional.of(new Loss(
                        Loss.second(move.until),
                        name,
                        move.from.label(),
                        move.counted.server(),
                        Loss.SLOTS,
                        move.keys,
                        after,
                        0,
                        Loss.second(Math.min(move.counted.at(), move.until - SETTLES_MILLIS))))
                : Optional.empty();
    }

    private static BitSet left(Shard before, @Nullable Shard now) {
        BitSet slots = SlotRange.toSet(before.slots());
        slots.andNot(SlotRange.toSet(now == null ? List.of() : now.slots()));
        return slots;
    }
}
