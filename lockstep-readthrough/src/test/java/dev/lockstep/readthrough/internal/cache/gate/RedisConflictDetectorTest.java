package dev.lockstep.readthrough.internal.cache.gate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.cache.protocol.GateDecision.ObservedShard;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.topology.SlotRange;
import java.util.List;
import org.junit.jupiter.api.Test;

class RedisConflictDetectorTest {

    private static final List<ObservedShard> OURS = List.of(new ObservedShard(SlotRange.ALL, "A", null));

    private int numbers;

    private GateState gate(String replicationId) {
        return GateState.INITIAL.withReplicationId(SlotRange.ALL, replicationId, "n" + numbers++);
    }

    @Test
    void whoHasToNameTheSameRedisAgainAndAgainHasARival() {
        RedisConflictDetector contest = new RedisConflictDetector();
        assertThat(contest.recordAndDetectConflict(gate("B"), gate("A"), OURS))
                .as("a failover")
                .isFalse();
        assertThat(contest.recordAndDetectConflict(GateState.INITIAL, gate("A"), OURS))
                .as("closed meanwhile")
                .isFalse();
        assertThat(contest.recordAndDetectConflict(gate("B"), gate("A"), OURS))
                .as("somebody was late")
                .isFalse();
        assertThat(contest.recordAndDetectConflict(gate("B"), gate("A"), OURS)).isTrue();
        assertThat(contest.recordAndDetectConflict(gate("B"), gate("A"), OURS))
                .as("told once")
                .isFalse();
    }

    @Test
    void aChangeThatWaitsForTheRowIsNoContest() {
        RedisConflictDetector contest = new RedisConflictDetector();
        GateState held = gate("B");
        for (int attempt = 0; attempt < 9; attempt++) {
            assertThat(contest.recordAndDetectConflict(held, gate("A"), OURS)).isFalse();
        }
    }

    @Test
    void aFailoverOfAShardWithManyRangesIsNoContest() {
        GateState before = gate("A");
        GateState after = before;
        for (int slot = 0; slot < 90; slot += 10) {
            before = before.withReplicationId(new SlotRange(slot, slot), "B", "moved" + slot);
            after = after.withReplicationId(new SlotRange(slot, slot), "C", "promoted");
        }
        assertThat(new RedisConflictDetector().recordAndDetectConflict(before, after, OURS))
                .isFalse();
    }

    @Test
    void slotsThatComeBackFromAnotherShardAreNoContest() {
        RedisConflictDetector contest = new RedisConflictDetector();
        List<ObservedShard> both = List.of(
                new ObservedShard(new SlotRange(0, 99), "A", null),
                new ObservedShard(new SlotRange(100, 16383), "B", null));
        for (int round = 0; round < 9; round++) {
            assertThat(contest.recordAndDetectConflict(gate("B"), gate("A"), both))
                    .isFalse();
            assertThat(contest.recordAndDetectConflict(gate("A"), gate("B"), both))
                    .isFalse();
        }
    }
}
