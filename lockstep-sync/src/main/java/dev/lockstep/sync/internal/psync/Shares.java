package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/** Divides the slots of a source among members so that each shard has one reader: pure functions. */
public final class Shares {

    private Shares() {}

    /**
     * The slots of each member: those of the shards whose numbers it {@link Member#owns owns}. Member 0 also gets those without a shard.
     *
     * @param records none, or records that {@link #coverWholeShards}
     */
    public static List<List<SlotRange>> deal(int count, List<Shard> shards, List<ShardRecord> records) {
        ShardNumbers numbers = ShardNumbers.of(shards, records, Member.ONLY);
        List<List<SlotRange>> shares = new ArrayList<>();
        BitSet left = SlotSets.all();
        for (int index = count - 1; index > 0; index--) {
            Member member = new Member(index, count);
            BitSet share = new BitSet();
            numbers.slots().forEach((number, slots) -> {
                if (member.owns(number)) {
                    share.or(slots);
                }
            });
            left.andNot(share);
            shares.add(0, SlotRange.of(share));
        }
        shares.add(0, SlotRange.of(left));
        return shares;
    }

    /** Whether each record belongs to a shard of its own, and covers exactly the slots that this shard has now. */
    public static boolean coverWholeShards(List<ShardRecord> records, List<Shard> shards) {
        ShardNumbers numbers = ShardNumbers.of(shards, records, Member.ONLY);
        return numbers.unknown() == null
                && records.stream().allMatch(record -> {
                    Shard shard = numbers.shards().get(record.shardNumber());
                    return shard != null && SlotRange.toSet(shard.slots()).equals(SlotRange.toSet(record.slots()));
                });
    }

    /** The shards as a member sees them: each with only those of its slots that are in the share. */
    static List<Shard> within(BitSet share, List<Shard> shards) {
        return shards.stream()
                .map(shard -> {
                    BitSet slots = SlotRange.toSet(shard.slots());
                    slots.and(share);
                    return new Shard(
                            shard.name(), SlotRange.of(slots), shard.epoch(), shard.primary(), shard.replicas());
                })
                .toList();
    }
}
