package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.Message;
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
import org.jspecify.annotations.Nullable;

/**
 * The numbering of a source's shards, and the slots of each. A copy stores one numbered progress record per shard in the target. After a
 * restart, it must find which current shard each record belongs to, although failovers and slot migrations may have happened meanwhile. If
 * several members share a copy, each uses its own subset of the numbers.
 *
 * @param shards the shards that have slots, or have had some, by their numbers
 * @param slots the slots whose writes each shard's replication stream carries
 * @param mismatchReason why the records are unusable, so that a new full copy is needed; null if they are usable
 */
record ShardNumbers(
        Map<Integer, Shard> shards,
        Map<Integer, BitSet> slots,
        @Nullable Message mismatchReason) {

    /** Numbers the shards as if the target had no records. */
    static ShardNumbers fresh(List<Shard> shards, Member member) {
        return fresh(shards, member, null);
    }

    /** The least number above this one that the member may give to a shard. */
    static int nextNumber(int number, Member member) {
        int next = number + 1;
        while (!member.owns(next)) {
            next++;
        }
        return next;
    }

    private static ShardNumbers fresh(List<Shard> shards, Member member, @Nullable Message reason) {
        int number = 0;
        Map<Integer, Shard> numbered = new TreeMap<>();
        Map<Integer, BitSet> slots = new HashMap<>();
        for (Shard shard : shards) {
            if (shard.slots().isEmpty()) {
                continue; // it has nothing yet
            }
            number = nextNumber(number, member);
            numbered.put(number, shard);
            slots.put(number, SlotRange.toSet(shard.slots()));
        }
        return new ShardNumbers(numbered, slots, reason);
    }

    /**
     * Matches shards to records by replication ID, and otherwise by the largest overlap of slots. A shard without a record is new, and gets
     * only the slots that no record lists. If a recorded shard with slots is gone, some of its writes may never have arrived, so the
     * records are unusable.
     */
    static ShardNumbers of(List<Shard> shards, List<ShardRecord> records, Member member) {
        if (records.isEmpty()) {
            return fresh(shards, member);
        }
        Map<ShardRecord, Shard> matched = new LinkedHashMap<>();
        for (ShardRecord record : records) {
            shards.stream()
                    .filter(shard -> !matched.containsValue(shard)
                            && ShardNodes.replicationIds(shard).contains(record.replicationId()))
                    .findFirst()
                    .ifPresent(shard -> matched.put(record, shard));
        }
        for (SharedSlots each : sharedSlots(shards, records)) {
            if (!matched.containsKey(each.record()) && !matched.containsValue(each.shard())) {
                matched.put(each.record(), each.shard());
            }
        }
        for (ShardRecord record : records) {
            if (!matched.containsKey(record) && !record.slots().isEmpty()) {
                return fresh(
                        shards, member, Message.of("sync.source.slots-gone", SlotRange.abbreviate(record.slots())));
            }
        }
        Map<Integer, Shard> numbered = new TreeMap<>();
        matched.forEach((record, shard) -> numbered.put(record.shardNumber(), shard));
        int next = nextNumber(0, member);
        for (Shard shard : shards) {
            if (!matched.containsValue(shard) && !shard.slots().isEmpty()) {
                while (numbered.containsKey(next) || isRecorded(next, records)) {
                    next = nextNumber(next, member);
                }
                numbered.put(next, shard);
            }
        }
        return assignSlots(shards, numbered, matched.keySet(), member);
    }

    private static boolean isRecorded(int number, List<ShardRecord> records) {
        return records.stream().anyMatch(record -> record.shardNumber() == number);
    }

    /** How many slots a shard and a record have in common. */
    private record SharedSlots(ShardRecord record, Shard shard, int slots) {}

    private static List<SharedSlots> sharedSlots(List<Shard> shards, List<ShardRecord> records) {
        List<SharedSlots> all = new ArrayList<>();
        for (ShardRecord record : records) {
            for (Shard shard : shards) {
                BitSet common = SlotRange.toSet(shard.slots());
                common.and(SlotRange.toSet(record.slots()));
                if (!common.isEmpty()) {
                    all.add(new SharedSlots(record, shard, common.cardinality()));
                }
            }
        }
        all.sort(Comparator.comparingInt(SharedSlots::slots).reversed());
        return all;
    }

    /**
     * Assigns each slot to the shard whose record lists it. After a migration, the records of both shards list the slot for a while. It
     * then goes to its current owner, which must be one of them. A slot in no record also goes to its owner.
     */
    private static ShardNumbers assignSlots(
            List<Shard> shards, Map<Integer, Shard> numbered, Set<ShardRecord> records, Member member) {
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
                return fresh(shards, member, Message.of("sync.source.slot-moved-unseen", slot));
            }
            Integer holder = claims.size() == 1 ? claims.getFirst() : owner;
            if (holder != null) {
                slots.getOrDefault(holder, new BitSet()).set(slot);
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
