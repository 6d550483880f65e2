package dev.lockstep.drill.internal.database;

import static dev.lockstep.drill.DrillSettings.Topology.SENTINEL;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.CacheResult;
import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseOutage;
import dev.lockstep.drill.DatabaseReport;
import dev.lockstep.drill.DatabaseResult;
import dev.lockstep.drill.Disagreement;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.NodeLane;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.Verdict;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DatabaseReportTest {
    private static final long SECOND = 1_000_000_000;

    private static CacheResult cache(CacheUnderTest subject, CacheStory story, List<FaultWindow> faults) {
        return CacheJudge.judge(
                subject,
                story.history(),
                new CacheJudge.Conditions(faults, 5 * SECOND, 10 * SECOND, 1, null, List.of(), List.of(), 0));
    }

    /** The first caches are good, and the last one has an old value for ever. */
    static DatabaseResult madeUp() {
        List<FaultWindow> faults =
                List.of(new FaultWindow(FaultKind.LOSE_WRITES, "node-1", 0, 2 * SECOND, 4 * SECOND, 5 * SECOND));
        List<CacheResult> caches = new ArrayList<>();
        for (CacheUnderTest subject : CacheUnderTest.all()) {
            CacheStory story = new CacheStory().quietRows().commit(2, 40, 45, 45);
            boolean forgets = caches.size() == 3;
            for (long at = 0; at < 10_000; at += 5) {
                story.read(at < 50 || forgets ? 1 : 2, at, at + 1);
            }
            caches.add(cache(subject, story.rest(forgets ? 1 : 2, 2), faults));
        }
        return new DatabaseResult(
                DatabaseDrillSettings.random(SENTINEL, 7),
                10 * SECOND,
                List.of("Redis 7", "PostgreSQL 14 <&>"),
                DatabaseWorkload.description(),
                1,
                faults,
                List.of(new NodeLane("node-1", List.of(new NodeLane.Span(NodeLane.State.PRIMARY, 0, 10 * SECOND)))),
                caches,
                List.of(),
                List.of());
    }

    @Test
    void saysWhatEachCacheDidAndTheVerdictOfThoseOfLockstep() {
        DatabaseResult result = madeUp();

        assertThat(result.verdict()).isEqualTo(new Verdict(Verdict.Kind.VALID, List.of()));
        assertThat(result.headline())
                .isEqualTo("Lockstep's caches met their consistency guarantees: 4,000 reads across 1 fault and 1"
                        + " failover.");
        assertThat(result.controls())
                .isEqualTo(
                        "evict after commit: no stale data. delayed double delete: 1,990 stale reads, 1 key left stale.");
        assertThat(result.text())
                .contains("verdict", "VALID", "INVALID", "delayed double delete: keys left stale: 1 of 40 checked");
    }

    @Test
    void theTextExplainsTheFirstOldReadsOfLockstepsCaches() {
        CacheStory story = new CacheStory().quietRows().commit(2, 40, 45, 45).lapse(2_000, 5_000);
        for (long at = 6_000; at < 6_010; at++) {
            story.read("ann", "1/0 bob loaded it from a replica", at, at + 1);
        }
        List<CacheResult> caches = CacheUnderTest.all().stream()
                .map(subject -> cache(subject, story, List.of()))
                .toList();
        DatabaseDrillSettings settings = DatabaseDrillSettings.random(SENTINEL, 7);
        String text = new DatabaseResult(
                        settings,
                        10 * SECOND,
                        List.of(),
                        List.of(),
                        1,
                        List.of(),
                        List.of(),
                        caches,
                        List.of(),
                        List.of())
                .text();

        assertThat(text.lines().filter(line -> line.startsWith("    Row 0"))).hasSize(10);
        assertThat(text)
                .contains(
                        "    Row 0: a read between 6.000 s and 6.001 s returned version 1 (transaction 0),"
                                + " although version 2 (transaction 2)"
                                + " had been committed at 0.045 s."
                                + " The stale value was read by ann, after bob loaded it from a replica\n",
                        ". Replay of the invalidations lost in the last failover had finished by 5.000 s\n");
    }

    @Test
    void showsLateWritersAndTheFaultsOfPodsBesideAValidVerdict() {
        DatabaseResult calm = madeUp();
        DatabaseOutage late = new DatabaseOutage(
                DatabaseFault.RESTART,
                SECOND,
                2 * SECOND,
                2 * SECOND,
                4 * SECOND,
                Map.of(CacheUnderTest.NEVER_OLDER, 5 * SECOND));
        DatabaseResult result = new DatabaseResult(
                calm.settings(),
                calm.lengthNanos(),
                calm.servers(),
                calm.load(),
                calm.failovers(),
                calm.faults(),
                calm.nodes(),
                calm.caches(),
                List.of(late),
                List.of(new PodFault(DatabaseFault.STOP_POD, 2, SECOND, 3 * SECOND)));

        assertThat(result.verdict().kind()).isEqualTo(Verdict.Kind.VALID);
        assertThat(result.headline())
                .endsWith("Writers recovered from 1 database fault; recovery was slow after 1 of them.");
        assertThat(List.of(result.text(), DatabaseReport.html(result)))
                .allSatisfy(text -> assertThat(text)
                        .contains(
                                "application process 2: paused from 1.000 s to 3.000 s",
                                "extra writer recovery time vs. no cache",
                                "stale, but exempt"));
    }

    @Test
    void isOnePageThatNeedsNothingElse() {
        String page = DatabaseReport.html(madeUp());

        assertThat(page)
                .contains(
                        "lockstep drill --workload database --seed 7 --duration 30s",
                        "and 1,982 more",
                        "PostgreSQL 14 &lt;&amp;&gt;",
                        Disagreement.OLD_READ.meaning(),
                        "40 rows per cache")
                .doesNotContain("{{", "http://", "https://", "<&>");
    }
}
