package dev.lockstep.readthrough.internal.gate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.protocol.GateDecision.SeenShard;
import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.topology.SlotRange;
import java.util.List;
import org.junit.jupiter.api.Test;

class RivalRedisCheckTest {

    private static final List<SeenShard> OURS = List.of(new SeenShard(SlotRange.ALL, "A", null));

    private int numbers;

    private GateState gate(String history) {
        return GateState.NEW.named(SlotRange.ALL, history, "n" + numbers++);
    }

    @Test
    void whoHasToNameTheSameRedisAgainAndAgainHasARival() {
        RivalRedisCheck contest = new RivalRedisCheck();
        assertThat(contest.isOneTooMany(gate("B"), gate("A"), OURS))
                .as("a failover")
                .isFalse();
        assertThat(contest.isOneTooMany(GateState.NEW, gate("A"), OURS))
                .as("closed meanwhile")
                .isFalse();
        assertThat(contest.isOneTooMany(gate("B"), gate("A"), OURS))
                .as("somebody was late")
                .isFalse();
        assertThat(contest.isOneTooMany(gate("B"), gate("A"), OURS)).isTrue();
        assertThat(contest.isOneTooMany(gate("B"), gate("A"), OURS))
                .as("told once")
                .isFalse();
    }

    @Test
    void aChangeThatWaitsForTheRowIsNoContest() {
        RivalRedisCheck contest = new RivalRedisCheck();
        GateState held = gate("B");
        for (int attempt = 0; attempt < 9; attempt++) {
            assertThat(contest.isOneTooMany(held, gate("A"), OURS)).isFalse();
        }
    }

    @Test
    void aFailoverOfAShardWithManyRangesIsNoContest() {
        GateState before = gate("A");
        GateState after = before;
        for (int slot = 0; slot < 90; slot += 10) {
            before = before.named(new SlotRange(slot, slot), "B", "moved" + slot);
            after = after.named(new SlotRange(slot, slot), "C", "promoted");
        }
        assertThat(new RivalRedisCheck().isOneTooMany(before, after, OURS)).isFalse();
    }

    @Test
    void slotsThatComeBackFromAnotherShardAreNoContest() {
        RivalRedisCheck contest = new RivalRedisCheck();
        List<SeenShard> both = List.of(
                new SeenShard(new SlotRange(0, 99), "A", null), new SeenShard(new SlotRange(100, 16383), "B", null));
        for (int round = 0; round < 9; round++) {
            assertThat(contest.isOneTooMany(gate("B"), gate("A"), both)).isFalse();
            assertThat(contest.isOneTooMany(gate("A"), gate("B"), both)).isFalse();
        }
    }
}
