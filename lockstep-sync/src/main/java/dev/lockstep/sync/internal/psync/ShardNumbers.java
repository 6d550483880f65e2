package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.server.Shards;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Matches the source's shards to the target's records, and assigns their slots: a pure decision.
 *
 * @param shards the shards that have slots, or have had some, by their numbers
 * @param slots the slots that each shard's stream covers
 * @param unknown why the records are useless, so that a new full copy is needed; null if they are usable
 */
record ShardNumbers(
        Map<Integer, Shard> shards,
        Map<Integer, BitSet> slots,
        @Nullable String unknown) {

    /** Numbers the shards as if the target had no records. */
    static ShardNumbers fresh(List<Shard> shards) {
        return fresh(shards, null);
    }

    private static ShardNumbers fresh(List<Shard> shards, @Nullable String why) {
        Map<Integer, Shard> numbered = new TreeMap<>();
        Map<Integer, BitSet> slots = new HashMap<>();
        for (Shard shard : shards) {
            if (shard.slots().isEmpty()) {
                continue; // it has nothing yet
            }
            int number = numbered.size() + 1;
            numbered.put(number, shard);
            slots.put(number, SlotRange.toSet(shard.slots()));
        }
        return new ShardNumbers(numbered, slots, why);
    }

    /**
     * Recognises each shard by the history of its stream, else by its slots. A shard without a record is new, and has no slots as
     * far as the streams have been applied. A recorded shard that is gone may have had writes that never arrived.
     */
    static ShardNumbers of(List<Shard> shards, List<ShardRecord> records) {
        if (records.isEmpty()) {
            return fresh(shards);
        }
        Map<ShardRecord, Shard> known = new LinkedHashMap<>();
        for (ShardRecord record : records) {
            shards.stream()
                    .filter(shard -> !known.containsValue(shard)
                            && Shards.histories(shard).contains(record.history()))
                    .findFirst()
                    .ifPresent(shard -> known.put(record, shard));
        }
        for (Likeness each : likenesses(shards, records)) {
            if (!known.containsKey(each.record()) && !known.containsValue(each.shard())) {
                known.put(each.record(), each.shard());
            }
        }
        for (ShardRecord record : records) {
            if (!known.containsKey(record) && !record.slots().isEmpty()) {
                return fresh(shards, "the source has forgotten the shard that had the slots " + text(record.slots()));
            }
        }
        Map<Integer, Shard> numbered = new TreeMap<>();
        known.forEach((record, shard) -> numbered.put(record.shardNumber(), shard));
        int next = 1;
        for (Shard shard : shards) {
            if (!known.containsValue(shard) && !shard.slots().isEmpty()) {
                while (numbered.containsKey(next)) {
                    next++;
                }
                numbered.put(next, shard);
            }
        }
        return claimed(shards, numbered, known.keySet());
    }

    /** How many slots a shard and a record have in common. */
    private record Likeness(ShardRecord record, Shard shard, int slots) {}

    private static List<Likeness> likenesses(List<Shard> shards, List<ShardRecord> records) {
        List<Likeness> all = new ArrayList<>();
        for (ShardRecord record : records) {
            for (Shard shard : shards) {
                BitSet common = SlotRange.toSet(shard.slots());
                common.and(SlotRange.toSet(record.slots()));
                if (!common.isEmpty()) {
                    all.add(new Likeness(record, shard, common.cardinality()));
                }
            }
        }
        all.sort(Comparator.comparingInt(Likeness::slots).reversed());
        return all;
    }

    private static String text(List<SlotRange> slots) {
        return slots.stream().map(range -> range.first() + "-" + range.last()).collect(Collectors.joining(", "));
    }

    /**
     * Assigns each slot. A lane that takes over a slot records it first. The former holder's record lists it too for a while, but
     * only as long as the slot stays with the new holder.
     */
    private static ShardNumbers claimed(List<Shard> shards, Map<Integer, Shard> numbered, Set<ShardRecord> records) {
        Map<Integer, BitSet> slots = new HashMap<>();
        numbered.keySet().forEach(number -> slots.put(number, new BitSet()));
        for (int slot = 0; slot < KeySlot.COUNT; slot++) {
            List<Integer> claims = new ArrayList<>();
            for (ShardRecord record : records) {
                if (contains(record.slots(), slot)) {
                    claims.add(record.shardNumber());
                }
            }
            Integer owner = owner(numbered, slot);
            if (claims.size() > 1 && (owner == null || !claims.contains(owner))) {
                return fresh(shards, "slot " + slot + " moved between shards while sync was not watching");
            }
            Integer its = claims.size() == 1 ? claims.get(0) : owner;
            if (its != null) {
                slots.getOrDefault(its, new BitSet()).set(slot);
            }
        }
        return new ShardNumbers(numbered, slots, null);
    }

    private static boolean contains(List<SlotRange> ranges, int slot) {
        return ranges.stream().anyMatch(range -> range.first() <= slot && slot <= range.last());
    }

    private static @Nullable Integer owner(Map<Integer, Shard> numbered, int slot) {
        for (Map.Entry<Integer, Shard> each : numbered.entrySet()) {
            if (contains(each.getValue().slots(), slot)) {
                return each.getKey();
            }
        }
        return null;
    }
}
