package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/** Divides the slots of a source among the members of a copy so that each shard has one reader. Pure functions. */
public final class SlotPartitioner {

    private SlotPartitioner() {}

    /**
     * Returns the slots of each member, by member index. Shards are numbered, and a member gets the slots of the shards whose numbers it
     * {@link Member#owns owns}. Member 0 also gets the slots that no shard has.
     *
     * @param records the shards' progress records from the target; either empty, or such that {@link #coverWholeShards} is true
     */
    public static List<List<SlotRange>> partition(int memberCount, List<Shard> shards, List<ShardRecord> records) {
        ShardNumbers numbers = ShardNumbers.of(shards, records, Member.ONLY);
        List<List<SlotRange>> slotsByMember = new ArrayList<>();
        BitSet unassigned = SlotSets.all();
        for (int index = memberCount - 1; index > 0; index--) {
            Member member = new Member(index, memberCount);
            BitSet memberSlots = new BitSet();
            numbers.slots().forEach((number, slots) -> {
                if (member.owns(number)) {
                    memberSlots.or(slots);
                }
            });
            unassigned.andNot(memberSlots);
            slotsByMember.add(0, SlotRange.of(memberSlots));
        }
        slotsByMember.add(0, SlotRange.of(unassigned));
        return slotsByMember;
    }

    /** Whether each record belongs to a shard of its own, and covers exactly the slots that this shard has now. */
    public static boolean coverWholeShards(List<ShardRecord> records, List<Shard> shards) {
        ShardNumbers numbers = ShardNumbers.of(shards, records, Member.ONLY);
        return numbers.mismatchReason() == null
                && records.stream().allMatch(record -> {
                    Shard shard = numbers.shards().get(record.shardNumber());
                    return shard != null && SlotRange.toSet(shard.slots()).equals(SlotRange.toSet(record.slots()));
                });
    }

    /** The shards as a member sees them: each with only the slots that are assigned to that member. */
    static List<Shard> restrictTo(BitSet memberSlots, List<Shard> shards) {
        return shards.stream()
                .map(shard -> {
                    BitSet slots = SlotRange.toSet(shard.slots());
                    slots.and(memberSlots);
                    return new Shard(
                            shard.name(), SlotRange.of(slots), shard.epoch(), shard.primary(), shard.replicas());
                })
                .toList();
    }
}
