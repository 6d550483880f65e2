package dev.lockstep.drill.internal.faults;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import org.junit.jupiter.api.Test;

class SlotPlacementTest {
    private final int[] first = new int[SlotPlacement.SLOTS];

    private SlotPlacement two() {
        for (int slot = 8_000; slot < first.length; slot++) {
            first[slot] = 1;
        }
        return SlotPlacement.of(first, 2);
    }

    private static SlotPlacement.Move move(int from, int to, long began) {
        return new SlotPlacement.Move(Set.of(7, 8), from, to, began, Long.MAX_VALUE);
    }

    @Test
    void leavesEverythingWithTheOnlyShard() {
        assertThat(SlotPlacement.single().certainlyOwns(0, 16_383, 0, 100)).isTrue();
        assertThat(SlotPlacement.single().shardCount()).isEqualTo(1);
    }

    @Test
    void countsASlotOnItsWayToBothShards() {
        SlotPlacement placement = two();
        SlotPlacement.Move move = move(0, 1, 10);
        placement.recordMoveStarted(move);
        placement.recordMoveCompleted(move, 20);

        assertThat(placement.certainlyOwns(0, 7, 0, 9)).isTrue();
        assertThat(placement.certainlyOwns(0, 7, 0, 10)).isFalse();
        assertThat(placement.mayOwn(0, 7, 20, 30)).isTrue();
        assertThat(placement.mayOwn(0, 7, 21, 30)).isFalse();
        assertThat(placement.mayOwn(1, 7, 0, 9)).isFalse();
        assertThat(placement.certainlyOwns(1, 7, 21, 30)).isTrue();
        assertThat(placement.certainlyOwns(0, 6, 0, 30)).isTrue();
    }

    @Test
    void countsASlotToBothShardsWhileItsMoveIsNotOver() {
        SlotPlacement placement = two();
        placement.recordMoveStarted(move(0, 1, 10));

        assertThat(placement.mayOwn(0, 7, 1_000, 1_000)).isTrue();
        assertThat(placement.mayOwn(1, 7, 1_000, 1_000)).isTrue();
        assertThat(placement.ownedBy(0).get(7)).isFalse();
        assertThat(placement.ownedBy(1).get(7)).isFalse();
        assertThat(placement.ownedBy(0).get(6)).isTrue();
    }

    @Test
    void knowsASlotThatCameBack() {
        SlotPlacement placement = two();
        SlotPlacement.Move there = move(0, 1, 10);
        placement.recordMoveStarted(there);
        placement.recordMoveCompleted(there, 20);
        SlotPlacement.Move back = move(1, 0, 30);
        placement.recordMoveStarted(back);
        placement.recordMoveCompleted(back, 40);

        assertThat(placement.certainlyOwns(1, 7, 21, 29)).isTrue();
        assertThat(placement.certainlyOwns(0, 7, 41, 50)).isTrue();
        assertThat(placement.ownedBy(0).get(7)).isTrue();
        assertThat(placement.lastArrivalNanos(0, 7, 50)).isEqualTo(40);
        assertThat(placement.lastArrivalNanos(1, 7, 50)).isEqualTo(20);
        assertThat(placement.lastArrivalNanos(0, 7, 29)).isEqualTo(Long.MIN_VALUE);
    }

    @Test
    void doesNotLearnOfMovesAfterItsSnapshot() {
        SlotPlacement placement = two();
        SlotPlacement before = placement.snapshot();
        placement.recordMoveStarted(move(0, 1, 10));

        assertThat(before.certainlyOwns(0, 7, 0, 100)).isTrue();
    }
}
