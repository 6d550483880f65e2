package dev.lockstep.drill.internal.database;

import static dev.lockstep.drill.internal.database.CacheHistory.NEVER;
import static dev.lockstep.drill.internal.database.CacheUnderTest.Promise.SINCE_COMMIT;
import static dev.lockstep.drill.internal.database.CacheUnderTest.Promise.SINCE_NOTIFIED;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.Disagreement;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.internal.database.CacheHistory.ReplicaLoad;
import dev.lockstep.drill.internal.database.CacheUnderTest.Promise;
import java.util.List;
import org.junit.jupiter.api.Test;

class CacheCheckerTest {
    private static final long MILLI = 1_000_000;

    private static int found(CacheStory story, Promise promise, Disagreement what) {
        return CacheChecker.check(story.history(), promise, ReplicaReadExemption.NONE).stream()
                .filter(finding -> finding.what() == what)
                .mapToInt(finding -> finding.found().size())
                .sum();
    }

    private static int old(CacheStory story, Promise promise) {
        return found(story, promise, Disagreement.OLD_READ);
    }

    /** The address of pod 1 leads to a replica from 35 to 50 ms. */
    private static final ReplicaReadExemption STALE = new ReplicaReadExemption(List.of(
            new PodFault(DatabaseFault.STALE_ADDRESS, 1, 35 * MILLI, 50 * MILLI),
            new PodFault(DatabaseFault.STOP_POD, 2, 35 * MILLI, 50 * MILLI)));

    private static boolean isOld(Promise promise, ReplicaReadExemption excuse, ReplicaLoad replica, int pod, long at) {
        CacheStory story = new CacheStory().commit(2, 10, 20, 30).loadFromReplica(replica, pod, 1, at, at + 1);
        return !CacheChecker.check(story.history(), promise, excuse)
                .get(0)
                .found()
                .isEmpty();
    }

    @Test
    void aFollowedCacheMayBeOldUntilTheBoundHasPassedSinceTheCommit() {
        long due = 20 + LogFollowingAdapter.STALENESS_BOUND.toMillis();

        assertThat(isOld(Promise.AFTER_BOUND, ReplicaReadExemption.NONE, ReplicaLoad.NO, 1, due - 1))
                .isFalse();
        assertThat(isOld(Promise.AFTER_BOUND, ReplicaReadExemption.NONE, ReplicaLoad.NO, 1, due + 1))
                .isTrue();
    }

    @Test
    void nothingExcusesAReplicasAnswerAtNeverOlder() {
        assertThat(ReplicaLoad.values()).allMatch(replica -> isOld(SINCE_COMMIT, STALE, replica, 1, 40));
    }

    @Test
    void soonEqualMayReturnAReplicasAnswerThatItCountedWhileItCouldReachNothingElse() {
        assertThat(isOld(SINCE_NOTIFIED, STALE, ReplicaLoad.COUNTED, 1, 40)).isFalse();
        assertThat(isOld(SINCE_NOTIFIED, STALE, ReplicaLoad.UNCOUNTED, 1, 40)).isTrue();
        assertThat(isOld(SINCE_NOTIFIED, STALE, ReplicaLoad.NO, 1, 40))
                .as("kept, or passed on")
                .isTrue();
        assertThat(isOld(SINCE_NOTIFIED, STALE, ReplicaLoad.COUNTED, 2, 40))
                .as("another pod")
                .isTrue();
        assertThat(isOld(SINCE_NOTIFIED, STALE, ReplicaLoad.COUNTED, 1, 32))
                .as("before")
                .isTrue();
        assertThat(isOld(SINCE_NOTIFIED, STALE, ReplicaLoad.COUNTED, 1, 51))
                .as("afterwards")
                .isTrue();
    }

    @Test
    void theReadAtRestIsJudgedEvenIfAReplicaAnsweredIt() {
        CacheStory story = new CacheStory().commit(2, 10, 20, 30).rest(ReplicaLoad.COUNTED, 1, 2);

        assertThat(Promise.values()).allMatch(promise -> found(story, promise, Disagreement.LEFT_OLD) == 1);
    }

    @Test
    void aNearCacheThatIsSoonEqualHasItsLease() {
        CacheStory story =
                new CacheStory(CacheKind.NEAR.filterRows(ItemTable.ALL_ROWS).get(0)).commit(2, 10, 20, 30);

        assertThat(old(story.read(1, 79, 80), SINCE_NOTIFIED)).isZero();
        assertThat(old(story, SINCE_COMMIT)).isEqualTo(1);
        assertThat(old(story.read(1, 81, 82), SINCE_NOTIFIED)).isEqualTo(1);
    }

    @Test
    void aReadThatBeganAfterACommitMustSeeIt() {
        CacheStory story = new CacheStory().commit(2, 10, 20, 30);

        assertThat(old(story.read(1, 21, 22), SINCE_COMMIT)).isEqualTo(1);
        assertThat(old(story.read(2, 21, 22), SINCE_COMMIT)).isEqualTo(1);
    }

    @Test
    void aReadThatBeganBeforeACommitHadReturnedMaySeeEither() {
        CacheStory story = new CacheStory()
                .commit(2, 10, 20, 30)
                .read(1, 19, 40)
                .read(2, 11, 12)
                .read(1, 5, 6);

        assertThat(CacheChecker.check(story.history(), SINCE_COMMIT, ReplicaReadExemption.NONE))
                .extracting(finding -> finding.found().size())
                .containsExactly(0, 0, 0);
    }

    @Test
    void commitsThatReturnInAnotherOrderThanTheyWereMadeCountByTheirVersion() {
        CacheStory story = new CacheStory().commit(3, 10, 20, 20).commit(2, 5, 25, 25);

        assertThat(old(story.read(3, 30, 31), SINCE_COMMIT)).isZero();
        assertThat(old(story.read(2, 30, 31), SINCE_COMMIT)).isEqualTo(1);
    }

    @Test
    void aCommitWhoseOutcomeNobodyKnowsNeedNotBeSeenButMay() {
        CacheStory story =
                new CacheStory().commit(2, 10, NEVER, NEVER).read(1, 50, 51).read(2, 52, 53);

        assertThat(CacheChecker.check(story.history(), SINCE_COMMIT, ReplicaReadExemption.NONE))
                .extracting(finding -> finding.found().size())
                .containsExactly(0, 0, 0);
    }

    @Test
    void aCacheThatIsSoonEqualOwesWhatItWasTold() {
        CacheStory story = new CacheStory().commit(2, 10, 20, 30);

        assertThat(old(story.read(1, 25, 26), SINCE_NOTIFIED)).isZero();
        assertThat(old(story, SINCE_COMMIT)).isEqualTo(1);
        assertThat(old(story.read(1, 31, 32), SINCE_NOTIFIED)).isEqualTo(1);
    }

    @Test
    void aWriterWhoDiedBeforeHeToldLeavesWhatWasThere() {
        CacheStory story =
                new CacheStory().commit(2, 10, 20, 30).commit(3, 40, 50, NEVER).read(2, 60, 61);

        assertThat(old(story, SINCE_NOTIFIED)).isZero();
        assertThat(found(story.rest(2, 3), SINCE_NOTIFIED, Disagreement.LEFT_OLD))
                .isZero();
        assertThat(found(story.rest(1, 3), SINCE_NOTIFIED, Disagreement.LEFT_OLD))
                .isEqualTo(1);
        assertThat(found(story.rest(2, 3), SINCE_COMMIT, Disagreement.LEFT_OLD)).isEqualTo(1);
        assertThat(found(story.rest(3, 3), SINCE_COMMIT, Disagreement.LEFT_OLD)).isZero();
    }

    @Test
    void whatAFailoverLosesIsOwedAgainOnceItsLapseHasEnded() {
        CacheStory story =
                new CacheStory().commit(2, 10, 20, 20).commit(3, 30, 40, 40).lapse(25, 9_000);

        assertThat(old(story.read(2, 8_999, 9_000), SINCE_NOTIFIED)).isZero();
        assertThat(old(story, SINCE_COMMIT))
                .as("a cache that is never older is owed nothing less")
                .isEqualTo(1);
        assertThat(old(story.read(1, 45, 46).read(2, 9_051, 9_052), SINCE_NOTIFIED))
                .as("what was told before, and what was said again")
                .isEqualTo(2);
    }

    @Test
    void aSecondFailoverMayLoseWhatWasRepeatedAfterTheFirst() {
        CacheStory story = new CacheStory().commit(2, 30, 40, 40).lapse(25, 1_000);

        assertThat(old(story.lapse(2_000, 3_000).read(1, 2_500, 2_501), SINCE_NOTIFIED))
                .isEqualTo(1);
        assertThat(old(story.lapse(900, 3_000), SINCE_NOTIFIED)).isZero();
    }

    @Test
    void theNextOneWhoTellsMakesUpForHim() {
        CacheStory story =
                new CacheStory().commit(2, 10, 20, NEVER).commit(3, 40, 50, 60).read(2, 70, 71);

        assertThat(old(story, SINCE_NOTIFIED)).isEqualTo(1);
    }

    @Test
    void theDatabaseKnowsAtTheEndWhetherACommitOfUnknownOutcomeWasOne() {
        CacheStory story = new CacheStory().commit(2, 10, NEVER, NEVER).rest(1, 2);

        assertThat(found(story, SINCE_COMMIT, Disagreement.LEFT_OLD)).isEqualTo(1);
    }

    @Test
    void whatWasRolledBackIsFoundByItsWriter() {
        CacheStory story = new CacheStory().commit(2, 10, 20, 20);

        for (RowVersion never : List.of(new RowVersion(2, 99), new RowVersion(3, 3), RowVersion.NONE)) {
            CacheStory seen = new CacheStory().commit(2, 10, 20, 20).read(never, 30, 31);
            assertThat(found(seen, SINCE_COMMIT, Disagreement.NEVER_COMMITTED))
                    .as("%s", never)
                    .isEqualTo(1);
        }
        assertThat(found(story.read(2, 8, 9), SINCE_NOTIFIED, Disagreement.NEVER_COMMITTED))
                .as("seen before its commit had begun")
                .isEqualTo(1);
    }

    @Test
    void theEvidenceNamesBothVersionsAndTheirTimes() {
        CacheStory story = new CacheStory().commit(2, 10, 20, 30).read(1, 100, 110);

        assertThat(CacheChecker.check(story.history(), SINCE_COMMIT, ReplicaReadExemption.NONE)
                        .get(0)
                        .found())
                .extracting(Disagreement.Occurrence::evidence)
                .containsExactly("Row 0: a read between 0.100 s and 0.110 s returned version 1 (transaction 0),"
                        + " although version 2 (transaction 2) had been committed at 0.020 s");
    }
}
