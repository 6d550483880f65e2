package dev.lockstep.sync.internal.copy.keywise;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.DatabaseKey;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import org.junit.jupiter.api.Test;

class SyncedTimeTrackerTest {

    private final DirtyKeyQueue dirtyKeys = new DirtyKeyQueue(1 << 20, new LongAdder(), 1, () -> 0);
    private final List<Long> times = new ArrayList<>();
    private final SyncedTimeTracker tracker = new SyncedTimeTracker(dirtyKeys, times::add);

    private void change(int key) {
        dirtyKeys.add(DatabaseKey.of(0, new byte[] {(byte) key}));
    }

    @Test
    void aPingCountsOnceItIsAnsweredAndTheKeysBeforeItAreCopied() {
        tracker.onRoundCompleted(10);
        tracker.onFeedsAnswered(20);
        tracker.advance(true);
        assertThat(times).containsExactly(10L);

        change(1);
        tracker.onFeedsAnswered(30);
        tracker.advance(true);
        change(2);
        tracker.advance(true);
        assertThat(times).containsExactly(10L);

        dirtyKeys.take(1);
        tracker.advance(true);
        assertThat(times).containsExactly(10L, 20L);
    }

    @Test
    void onlyRoundsCountIfTheFeedsMayMissChanges() {
        tracker.onRoundCompleted(10);
        tracker.onFeedsAnswered(20);
        tracker.onFeedsAnswered(30);

        tracker.advance(false);

        assertThat(times).containsExactly(10L);
    }
}
