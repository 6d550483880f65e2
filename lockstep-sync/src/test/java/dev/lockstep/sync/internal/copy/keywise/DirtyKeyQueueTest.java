package dev.lockstep.sync.internal.copy.keywise;

import static dev.lockstep.format.internal.command.Resp.ascii;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.DatabaseKey;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The order and the bound of marks, and when the requests that wait for them complete. */
class DirtyKeyQueueTest {

    private final AtomicLong now = new AtomicLong(1_000_000_000);
    private final DirtyKeyQueue marks = new DirtyKeyQueue(2_000, new LongAdder(), 1, now::get);
    private final RoundSchedule plan = new RoundSchedule();
    private final Set<CompletableFuture<Void>> requests = new HashSet<>();
    private final CatchUpRequests inStepRequests =
            new CatchUpRequests(requests, plan, marks, request -> request.complete(null));

    private static DatabaseKey key(String name) {
        return DatabaseKey.of(0, ascii(name));
    }

    private List<DatabaseKey> take() {
        return marks.take(100).stream().map(DirtyKeyQueue.DirtyKey::key).toList();
    }

    private CompletableFuture<Void> request() {
        CompletableFuture<Void> request = new CompletableFuture<>();
        requests.add(request);
        inStepRequests.start(inStepRequests.unstarted());
        return request;
    }

    private void round(boolean whole) {
        plan.onRoundStart();
        plan.onRoundEnd(whole, now.get());
        inStepRequests.completeFulfilled();
    }

    @Test
    void aRestingKeyKeepsItsFirstMarkAndARequestWaitsForIt() {
        round(true);
        Stream.of("large", "b", "large").map(DirtyKeyQueueTest::key).forEach(marks::add);
        CompletableFuture<Void> request = request();
        marks.defer(marks.take(1).get(0), 1_000_000);
        now.addAndGet(500);
        marks.add(key("large"));
        assertThat(marks.take(1)).extracting(DirtyKeyQueue.DirtyKey::key).containsExactly(key("b"));
        marks.defer(marks.take(1).get(0), 1_000_000);
        marks.finishBatch();
        inStepRequests.completeFulfilled();
        assertThat(request).isNotDone();
        assertThat(marks.backlog()).isEqualTo(new DirtyKeyQueue.Backlog(14, 6, 500));
        assertThat(marks.contains(key("large"))).isTrue();

        assertThat(marks.takeDeferred(10, (key, bytes) -> bytes < 1_000_000)).isEmpty();
        assertThat(marks.takeDeferred(10, (key, bytes) -> true)).hasSize(1);
        marks.finishBatch();
        inStepRequests.completeFulfilled();
        assertThat(request).isCompleted();
        assertThat(marks.backlog()).isEqualTo(new DirtyKeyQueue.Backlog(14, 0, 0));
    }

    @Test
    void theLagCountsMarksThatWereTakenOrDroppedUntilTheTargetHasTheirKeys() {
        marks.add(key("a"));
        take();
        now.addAndGet(500);
        assertThat(marks.backlog()).isEqualTo(new DirtyKeyQueue.Backlog(2, 2, 500));
        marks.finishBatch();

        marks.add(key("b"));
        marks.dropAll();
        marks.onCaughtUp();
        now.addAndGet(700);
        assertThat(marks.backlog()).isEqualTo(new DirtyKeyQueue.Backlog(4, 2, 700));
        marks.takeGap();
        marks.onCaughtUp();
        assertThat(marks.backlog()).isEqualTo(new DirtyKeyQueue.Backlog(4, 0, 0));
    }

    @Test
    void aReportTurnsASuspicionIntoAChange() {
        marks.addSuspected(key("a"));
        assertThat(marks.backlog().pendingBytes()).isZero();
        marks.add(key("a"));
        marks.addSuspected(key("a"));
        assertThat(marks.backlog().pendingBytes()).isEqualTo(2);
        assertThat(marks.take(10)).extracting(DirtyKeyQueue.DirtyKey::suspected).containsExactly(false);
    }

    @Test
    void aRequestWaitsForAPostponedKeyButNotForLaterMarks() {
        round(true);
        marks.add(key("moving"));
        CompletableFuture<Void> request = request();
        inStepRequests.completeFulfilled();
        marks.postpone(key("moving"), marks.take(1).get(0));
        inStepRequests.completeFulfilled();
        assertThat(request).isNotDone();

        now.addAndGet(100_000_000);
        assertThat(take()).containsExactly(key("moving"));
        marks.add(key("later"));
        inStepRequests.completeFulfilled();
        assertThat(request).isCompleted();
    }

    @Test
    void tooManyMarksAreAGapThatOnlyALaterWholeRoundCloses() {
        round(true);
        marks.add(key("first"));
        CompletableFuture<Void> request = request();
        plan.onRoundStart();
        IntStream.range(0, 9).forEach(i -> marks.add(key("key" + i)));
        assertThat(take()).isEmpty();
        inStepRequests.completeFulfilled();
        assertThat(request).isNotDone();

        assertThat(marks.takeGap()).isTrue();
        plan.onGap();
        plan.onRoundEnd(true, now.get());
        round(false);
        assertThat(request).isNotDone();
        assertThat(plan.isDue(now.get(), Long.MAX_VALUE)).isTrue();
        round(true);
        assertThat(request).isCompleted();
        assertThat(plan.isDue(now.get(), Long.MAX_VALUE)).isFalse();
    }

    @Test
    void aWorkerMayUseTheRoomOfOthersUntilTheyNeedIt() {
        LongAdder bytes = new LongAdder();
        DirtyKeyQueue busy = new DirtyKeyQueue(10_000, bytes, 0.5, () -> 0);
        DirtyKeyQueue other = new DirtyKeyQueue(10_000, bytes, 0.5, () -> 0);
        for (int i = 0; i < 40; i++) {
            busy.add(DatabaseKey.of(0, new byte[] {(byte) i}));
        }
        assertThat(busy.takeGap()).isFalse();

        for (int i = 0; i < 20; i++) {
            other.add(DatabaseKey.of(0, new byte[] {(byte) i}));
        }
        busy.add(DatabaseKey.of(0, new byte[0]));

        assertThat(busy.takeGap()).isTrue();
        assertThat(other.takeGap()).isFalse();
        assertThat(other.take(100)).hasSize(20);
        assertThat(bytes.sum()).isZero();
    }

    @Test
    void keysCanBeTakenAfterAnotherWorkerHasExceededTheSharedLimit() {
        LongAdder sharedBytes = new LongAdder();
        DirtyKeyQueue busy = new DirtyKeyQueue(2_000, sharedBytes, 0.5, now::get);
        DirtyKeyQueue other = new DirtyKeyQueue(2_000, sharedBytes, 0.5, now::get);
        IntStream.range(0, 9).forEach(i -> busy.add(key("a" + i)));
        IntStream.range(0, 4).forEach(i -> other.add(key("b" + i)));

        assertThat(busy.take(100)).hasSize(9);
        assertThat(busy.takeGap()).isFalse();
    }
}
