package dev.lockstep.sync.internal.keywise;

import static dev.lockstep.sync.internal.command.Resp.ascii;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.key.DatabaseKey;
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
class MarksTest {

    private final AtomicLong now = new AtomicLong(1_000_000_000);
    private final Marks marks = new Marks(2_000, now::get);
    private final RoundPlan plan = new RoundPlan();
    private final Set<CompletableFuture<Void>> requests = new HashSet<>();
    private final InStepRequests inStepRequests =
            new InStepRequests(requests, plan, marks, request -> request.complete(null));

    private static DatabaseKey key(String name) {
        return DatabaseKey.of(0, ascii(name));
    }

    private List<DatabaseKey> take() {
        return marks.take(100).stream().map(Marks.Mark::key).toList();
    }

    private CompletableFuture<Void> request() {
        CompletableFuture<Void> request = new CompletableFuture<>();
        requests.add(request);
        inStepRequests.begin(inStepRequests.fresh());
        return request;
    }

    private void round(boolean whole) {
        plan.begin();
        plan.end(whole, now.get());
        inStepRequests.complete();
    }

    @Test
    void aRestingKeyKeepsItsFirstMarkAndARequestWaitsForIt() {
        round(true);
        Stream.of("large", "b", "large").map(MarksTest::key).forEach(marks::add);
        CompletableFuture<Void> request = request();
        marks.rest(marks.take(1).get(0), 1_000_000);
        now.addAndGet(500);
        marks.add(key("large"));
        assertThat(marks.take(1)).extracting(Marks.Mark::key).containsExactly(key("b"));
        marks.rest(marks.take(1).get(0), 1_000_000);
        marks.finish();
        inStepRequests.complete();
        assertThat(request).isNotDone();
        assertThat(marks.backlog()).isEqualTo(new Marks.Backlog(14, 6, 500));
        assertThat(marks.has(key("large"))).isTrue();

        assertThat(marks.takeRested(10, (key, bytes) -> bytes < 1_000_000)).isEmpty();
        assertThat(marks.takeRested(10, (key, bytes) -> true)).hasSize(1);
        marks.finish();
        inStepRequests.complete();
        assertThat(request).isCompleted();
        assertThat(marks.backlog()).isEqualTo(new Marks.Backlog(14, 0, 0));
    }

    @Test
    void theLagCountsMarksThatWereTakenOrDroppedUntilTheTargetHasTheirKeys() {
        marks.add(key("a"));
        take();
        now.addAndGet(500);
        assertThat(marks.backlog()).isEqualTo(new Marks.Backlog(2, 2, 500));
        marks.finish();

        marks.add(key("b"));
        marks.dropAll();
        marks.caughtUp();
        now.addAndGet(700);
        assertThat(marks.backlog()).isEqualTo(new Marks.Backlog(4, 2, 700));
        marks.takeGap();
        marks.caughtUp();
        assertThat(marks.backlog()).isEqualTo(new Marks.Backlog(4, 0, 0));
    }

    @Test
    void aReportTurnsASuspicionIntoAChange() {
        marks.suspect(key("a"));
        assertThat(marks.backlog().waiting()).isZero();
        marks.add(key("a"));
        marks.suspect(key("a"));
        assertThat(marks.backlog().waiting()).isEqualTo(2);
        assertThat(marks.take(10)).extracting(Marks.Mark::suspected).containsExactly(false);
    }

    @Test
    void aRequestWaitsForAPostponedKeyButNotForLaterMarks() {
        round(true);
        marks.add(key("moving"));
        CompletableFuture<Void> request = request();
        inStepRequests.complete();
        marks.postpone(key("moving"), marks.take(1).get(0));
        inStepRequests.complete();
        assertThat(request).isNotDone();

        now.addAndGet(100_000_000);
        assertThat(take()).containsExactly(key("moving"));
        marks.add(key("later"));
        inStepRequests.complete();
        assertThat(request).isCompleted();
    }

    @Test
    void tooManyMarksAreAGapThatOnlyALaterWholeRoundCloses() {
        round(true);
        marks.add(key("first"));
        CompletableFuture<Void> request = request();
        plan.begin();
        IntStream.range(0, 9).forEach(i -> marks.add(key("key" + i)));
        assertThat(take()).isEmpty();
        inStepRequests.complete();
        assertThat(request).isNotDone();

        assertThat(marks.takeGap()).isTrue();
        plan.noteGap();
        plan.end(true, now.get());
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
        Marks busy = new Marks(10_000, bytes, 0.5, () -> 0);
        Marks other = new Marks(10_000, bytes, 0.5, () -> 0);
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
}
