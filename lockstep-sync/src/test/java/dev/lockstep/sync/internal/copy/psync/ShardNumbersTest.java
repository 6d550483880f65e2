package dev.lockstep.sync.internal.copy.psync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.List;
import org.junit.jupiter.api.Test;

class ShardNumbersTest {

    private static final String OLD = "a".repeat(40);
    private static final String NEW = "b".repeat(40);

    private static SlotRange slots(int first, int last) {
        return new SlotRange(first, last);
    }

    private static Shard shard(String name, SlotRange... slots) {
        return new Shard(name, List.of(slots), 1, null, List.of());
    }

    private static Shard withHistory(String name, String replicationId, String parent, SlotRange... slots) {
        ReplicationInfo info = ReplicationInfo.parse("role:master\nmaster_replid:" + replicationId + "\nmaster_replid2:"
                + parent + "\nmaster_repl_offset:100\nsecond_repl_offset:50\nrepl_backlog_active:1\n");
        Node primary = new Node(new NodeAddress("127.0.0.1", 1), "run", info, true, null, "redis 7.0.15", true);
        return new Shard(name, List.of(slots), 1, primary, List.of());
    }

    private static ShardRecord record(int shardNumber, String replicationId, SlotRange... slots) {
        return new ShardRecord(
                shardNumber, 7, ShardRecord.Phase.LIVE, replicationId, 10, 0, 0, 0, "", List.of(slots), List.of());
    }

    @Test
    void withoutRecordsEachHasItsSlots() {
        ShardNumbers numbers =
                ShardNumbers.of(List.of(shard("a", slots(0, 9)), shard("b", slots(10, 19))), List.of(), Member.ONLY);
        assertThat(numbers.mismatchReason()).isNull();
        assertThat(numbers.shards()).containsOnlyKeys(1, 2);
        assertThat(SlotRange.of(numbers.slots().get(2))).containsExactly(slots(10, 19));
    }

    @Test
    void aShardKeepsItsNumberByItsSlotsThoughSomeHaveGone() {
        ShardNumbers numbers = ShardNumbers.of(
                List.of(shard("a", slots(0, 3)), shard("b", slots(4, 19))),
                List.of(record(2, OLD, slots(0, 9)), record(5, OLD, slots(10, 19))),
                Member.ONLY);
        assertThat(numbers.mismatchReason()).isNull();
        assertThat(numbers.shards().get(2).name()).isEqualTo("a");
        assertThat(numbers.shards().get(5).name()).isEqualTo("b");
        assertThat(SlotRange.of(numbers.slots().get(2)))
                .as("what has been applied, not where the slots are")
                .containsExactly(slots(0, 9));
    }

    @Test
    void theHistoryOfItsStreamCountsMoreThanItsSlots() {
        ShardNumbers numbers = ShardNumbers.of(
                List.of(withHistory("a", NEW, OLD, slots(10, 19)), shard("b", slots(0, 9))),
                List.of(record(1, OLD, slots(0, 9)), record(2, "c".repeat(40), slots(10, 19))),
                Member.ONLY);
        assertThat(numbers.mismatchReason())
                .asString()
                .as("shard b has nothing in common with 2")
                .contains("10-19");
        numbers = ShardNumbers.of(
                List.of(withHistory("a", NEW, OLD, slots(10, 19)), shard("b", slots(0, 9))),
                List.of(record(1, OLD, slots(0, 9))),
                Member.ONLY);
        assertThat(numbers.shards().get(1).name()).isEqualTo("a");
    }

    @Test
    void aShardThatHasComeHasNoSlotsYet() {
        ShardNumbers numbers = ShardNumbers.of(
                List.of(shard("new", slots(4, 9)), withHistory("a", OLD, NEW, slots(0, 3))),
                List.of(record(1, OLD, slots(0, 9))),
                Member.ONLY);
        assertThat(numbers.mismatchReason()).isNull();
        assertThat(numbers.shards().get(2).name()).isEqualTo("new");
        assertThat(numbers.slots().get(2).isEmpty()).isTrue();
        assertThat(numbers.slots().get(1).cardinality()).isEqualTo(10);
    }

    @Test
    void aShardThatIsGoneMayHaveDoneWhatNobodyHeardOf() {
        ShardNumbers numbers = ShardNumbers.of(
                List.of(shard("a", slots(0, 19))),
                List.of(record(1, OLD, slots(0, 9)), record(2, OLD, slots(10, 19))),
                Member.ONLY);
        assertThat(numbers.mismatchReason()).asString().contains("no longer part of the source");
        assertThat(numbers.shards()).containsOnlyKeys(1);
        ShardNumbers without = ShardNumbers.of(
                List.of(shard("a", slots(0, 19))), List.of(record(1, OLD, slots(0, 19)), record(2, OLD)), Member.ONLY);
        assertThat(without.mismatchReason()).as("all of it had been taken over").isNull();
        assertThat(without.shards()).containsOnlyKeys(1);
    }

    @Test
    void ofTwoThatClaimASlotTheOneThatHasItIsRight() {
        List<ShardRecord> both = List.of(record(1, OLD, slots(0, 9)), record(2, NEW, slots(9, 19)));
        ShardNumbers numbers =
                ShardNumbers.of(List.of(shard("a", slots(0, 8)), shard("b", slots(9, 19))), both, Member.ONLY);
        assertThat(numbers.slots().get(1).get(9)).isFalse();
        assertThat(numbers.slots().get(2).get(9)).isTrue();
        ShardNumbers gone = ShardNumbers.of(
                List.of(shard("a", slots(0, 8)), shard("b", slots(10, 19)), shard("c", slots(9, 9))),
                both,
                Member.ONLY);
        assertThat(gone.mismatchReason()).asString().contains("slot 9");
    }

    @Test
    void aMemberGivesOnlyItsOwnNumbersAndNoneThatARecordHas() {
        List<Shard> shards = List.of(shard("a", slots(0, 9)), shard("b"), shard("c", slots(20, 29)));
        Member member = new Member(1, 3);
        assertThat(ShardNumbers.fresh(shards, member).shards()).containsOnlyKeys(2, 5);
        assertThat(ShardNumbers.of(shards, List.of(record(2, OLD), record(5, NEW, slots(0, 9))), member)
                        .shards())
                .containsOnlyKeys(5, 8);
    }

    @Test
    void aDealFollowsTheRecordsAndLeavesNoSlotOut() {
        List<Shard> shards = List.of(shard("a", slots(0, 9)), shard("b", slots(10, 19)), shard("c", slots(20, 29)));
        assertThat(SlotPartitioner.partition(2, shards, List.of()))
                .containsExactly(List.of(slots(0, 9), slots(20, 16_383)), List.of(slots(10, 19)));
        assertThat(SlotPartitioner.partition(
                        2, shards, List.of(record(2, OLD, slots(0, 9)), record(1, NEW, slots(10, 19)))))
                .containsExactly(List.of(slots(10, 16_383)), List.of(slots(0, 9)));
        assertThat(SlotPartitioner.partition(4, shards, List.of()).get(3)).isEmpty();
    }

    @Test
    void recordsPassToOtherHandsOnlyIfEachCoversItsWholeShard() {
        List<Shard> shards = List.of(shard("a", slots(0, 9)), shard("b", slots(10, 19)));
        ShardRecord first = record(1, OLD, slots(0, 9));
        assertThat(SlotPartitioner.coverWholeShards(List.of(first, record(2, NEW, slots(10, 19))), shards))
                .isTrue();
        assertThat(SlotPartitioner.coverWholeShards(
                        List.of(record(1, OLD, slots(0, 10)), record(2, NEW, slots(11, 19))), shards))
                .isFalse();
        assertThat(SlotPartitioner.coverWholeShards(
                        List.of(first, record(2, NEW, slots(11, 19)), record(3, NEW, slots(10, 10))), shards))
                .isFalse();
    }
}
