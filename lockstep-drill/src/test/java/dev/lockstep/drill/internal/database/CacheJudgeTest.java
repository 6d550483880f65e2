package dev.lockstep.drill.internal.database;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.CacheResult;
import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseOutage;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.internal.database.CacheHistory.CommitOverhead;
import dev.lockstep.drill.internal.database.CacheHistory.Failure;
import dev.lockstep.drill.internal.database.CacheHistory.ReplicaLoad;
import dev.lockstep.drill.internal.database.CacheUnderTest.Promise;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class CacheJudgeTest {
    private static final long MILLI = 1_000_000;
    private static final long SECOND = 1_000 * MILLI;
    private static final FaultWindow KILL =
            new FaultWindow(FaultKind.LOSE_WRITES, "node-1", 0, 2 * SECOND, 4 * SECOND, 5 * SECOND);

    /** Ten seconds of reads, one every 5 ms, and one commit. */
    private static CacheStory story() {
        CacheStory story = new CacheStory().quietRows();
        for (long at = 0; at < 10_000; at += 5) {
            story.read(at < 50 ? 1 : 2, at, at + 1);
        }
        story.commit(2, 40, 45, 45).rest(2, 2);
        story.samples.add(CacheStory.sample(0, 0, 0));
        story.samples.add(CacheStory.sample(2 * SECOND, 400, 360));
        story.samples.add(CacheStory.sample(5 * SECOND, 1_000, 360));
        story.samples.add(CacheStory.sample(10 * SECOND, 2_000, 1_260));
        story.parts.add(new CommitOverhead(SECOND, 200 * MILLI)); // in a JVM that has only begun
        story.parts.add(new CommitOverhead(6 * SECOND, MILLI));
        story.parts.add(new CommitOverhead(3 * SECOND, 1_500 * MILLI));
        return story;
    }

    private static CacheResult judged(
            CacheStory story, int failovers, @Nullable String problem, DatabaseOutage... outages) {
        return judged(
                story,
                Promise.SINCE_COMMIT,
                new CacheJudge.Conditions(
                        List.of(KILL),
                        KILL.settledNanos(),
                        10 * SECOND,
                        failovers,
                        problem,
                        List.of(outages),
                        List.of(),
                        0));
    }

    private static CacheResult judgedWith(
            CacheStory story, Promise promise, List<PodFault> podFaults, int goneWriters) {
        return judged(
                story,
                promise,
                new CacheJudge.Conditions(
                        List.of(KILL), KILL.settledNanos(), 10 * SECOND, 1, null, List.of(), podFaults, goneWriters));
    }

    private static CacheResult judged(CacheStory story, Promise promise, CacheJudge.Conditions conditions) {
        CacheUnderTest subject = new CacheUnderTest("any", promise, false, List.of(), place -> {
            throw new IllegalStateException("Nobody connects");
        });
        return CacheJudge.judge(subject, story.history(), conditions);
    }

    private static Verdict.Kind verdict(CacheStory story, int failovers) {
        return judged(story, failovers, null).verdict().kind();
    }

    @Test
    void measuresTheCalmAfterTheLastFaultApart() {
        CacheResult result = judged(story(), 1, null);

        assertThat(result.verdict()).isEqualTo(new Verdict(Verdict.Kind.VALID, List.of()));
        assertThat(result.figures().hits()).isEqualTo(0.63);
        assertThat(result.figures().calmHits()).isEqualTo(0.9);
        assertThat(result.figures().part()).isEqualTo(new CacheResult.Part(MILLI, MILLI, 1_500 * MILLI));
        assertThat(result.figures().commits()).isEqualTo(1);
        assertThat(result.throughput().reads().get(0)).isEqualTo(50);
    }

    private static DatabaseOutage restart(long due, long back) {
        return new DatabaseOutage(DatabaseFault.RESTART, 5 * SECOND, 6 * SECOND, 6 * SECOND, due, Map.of("any", back));
    }

    @Test
    void callsMayFailWithTheDatabaseAndLateWritersChangeNoVerdict() {
        CacheStory story = story();
        story.failures.addAll(Collections.nCopies(100, new Failure(6 * SECOND, "SQLException: no", false)));

        for (long due : List.of(8 * SECOND, DatabaseOutage.NEVER)) {
            assertThat(judged(story, 1, null, restart(due, 9 * SECOND))
                            .verdict()
                            .kind())
                    .isEqualTo(Verdict.Kind.VALID);
        }
    }

    @Test
    void refusalsAreAFigure() {
        CacheStory story = story();
        story.failures.addAll(Collections.nCopies(11, new Failure(9 * SECOND, "SQLException: read-only", false)));

        CacheResult result = judged(story, 1, null, restart(8 * SECOND, 7 * SECOND));

        assertThat(result.verdict().kind()).isEqualTo(Verdict.Kind.VALID);
        assertThat(result.figures().refused()).isEqualTo(11);
    }

    @Test
    void aWriterThatDoesNotComeBackIsEnough() {
        assertThat(judgedWith(story(), Promise.SINCE_COMMIT, List.of(), 1).verdict())
                .isEqualTo(new Verdict(
                        Verdict.Kind.INVALID,
                        List.of(
                                "1 writer did not recover from a fault, while every baseline writer (without a cache) recovered and"
                                        + " completed 30 transactions")));
    }

    @Test
    void anExcusedReadIsCountedApart() {
        CacheStory story = story().loadFromReplica(ReplicaLoad.COUNTED, 1, 1, 100, 101)
                .loadFromReplica(ReplicaLoad.UNCOUNTED, 2, 2, 100, 101);
        PodFault staleAddress = new PodFault(DatabaseFault.STALE_ADDRESS, 1, 90 * MILLI, 110 * MILLI);

        CacheResult result = judgedWith(story, Promise.SINCE_NOTIFIED, List.of(staleAddress), 0);

        assertThat(result.verdict().kind()).isEqualTo(Verdict.Kind.VALID);
        assertThat(result.figures())
                .extracting(
                        CacheResult.Figures::fromReplica, CacheResult.Figures::excused, CacheResult.Figures::allowed)
                .containsExactly(2L, 1L, 0L);
        assertThat(judgedWith(story, Promise.SINCE_NOTIFIED, List.of(), 0)
                        .verdict()
                        .kind())
                .isEqualTo(Verdict.Kind.INVALID);
    }

    @Test
    void oneOldReadIsEnough() {
        CacheResult result = judged(story().read(1, 100, 101), 0, "not whole");

        assertThat(result.verdict())
                .isEqualTo(new Verdict(Verdict.Kind.INVALID, List.of("stale reads: 1 of 2,001 checked")));
        assertThat(result.violations()).isEqualTo(1);
    }

    @Test
    void notSeeingAFailoverIsNotPassing() {
        assertThat(verdict(story(), 0)).isEqualTo(Verdict.Kind.UNKNOWN);
    }

    @Test
    void serversThatDidNotRecoverProveNothing() {
        assertThat(judged(story(), 1, "not whole").verdict())
                .isEqualTo(new Verdict(Verdict.Kind.UNKNOWN, List.of("not whole")));
    }

    @Test
    void aCacheThatRefusesKeepsNoPromise() {
        CacheStory story = story();
        for (int i = 0; i < 30; i++) {
            story.failures.add(new Failure(3 * SECOND, "SQLException: no", false));
        }

        assertThat(judged(story, 1, null).verdict().reasons())
                .containsExactly("30 of 2,031 calls failed, too many to check reliably for stale reads");
    }

    @Test
    void aCacheThatNeverAnswersKeepsNoPromise() {
        CacheStory story = story();
        story.samples.clear();
        story.samples.add(CacheStory.sample(0, 0, 0));
        story.samples.add(CacheStory.sample(SECOND, 1_000, 100));

        assertThat(judged(story, 1, null).verdict().reasons())
                .containsExactly("Redis served only 10.0% of the reads, too few to check reliably for stale reads");
    }

    @Test
    void aRowThatCannotBeReadAtTheEndIsNotKnown() {
        CacheStory story = new CacheStory();
        story().history()
                .reads()
                .forEach(read -> story.read(read.version(), read.invokedNanos() / MILLI, read.returnedNanos() / MILLI));

        assertThat(judged(story.commit(2, 40, 45, 45), 1, null).verdict().reasons())
                .containsExactly("40 rows could not be read for the final check");
    }
}
