package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class DrillTotalsTest {

    private static String totals(String json) {
        return DrillTotals.markdown(new ByteArrayInputStream(json.getBytes(StandardCharsets.UTF_8)));
    }

    private static String drill(int seed, String verdict, int staleReads) {
        return """
                {"verdict": "%2$s", "command": "lockstep drill --seed %1$d", "failovers": 1, "servers": ["Redis 7.0.15"],
                 "faults": [{"kind": "kill-primary"}],
                 "clients": [{"name": "Lockstep", "verdict": "%2$s", "violations": {"own write not read": %3$d},
                              "calls": 600, "callsFailed": 2, "unconfirmed": -1}]}
                """.formatted(seed, verdict, staleReads);
    }

    @Test
    void theTotalsNameEveryDrillThatWasNotValid() {
        assertThat(totals(drill(1, "VALID", 0) + drill(2, "INVALID", 7) + drill(3, "UNKNOWN", 0)))
                .contains(
                        "**1 of 3 drills were VALID.**",
                        "`lockstep drill --seed 2` was INVALID.",
                        "`lockstep drill --seed 3` was UNKNOWN.",
                        "| Drills with a violated guarantee | 1 |",
                        "| Own write not read | 7 |",
                        "| Calls | 1,800 |",
                        "`kill-primary` 3.");
    }

    /** Behind an endpoint, a drill checks only the promises that hold there. */
    @Test
    void aPromiseCountsAlthoughTheFirstDrillDidNotCheckIt() {
        String later = drill(2, "INVALID", 7).replace("own write not read", "confirmed write lost");

        assertThat(totals(drill(1, "VALID", 0) + later)).contains("| Confirmed write lost | 7 |");
    }

    @Test
    void aPromiseThatNoDrillJudgedDoesNotCountAsKept() {
        String unjudged = drill(1, "VALID", 0).replace("\"calls\"", "\"judged\": {}, \"calls\"");

        assertThat(totals(unjudged)).contains("| Own write not read | not checked |");
    }

    private static String databaseDrill(long backMillis) {
        return """
                {"verdict": "VALID", "failovers": 1, "servers": ["Redis 7.0.15"], "podFaults": [{"kind": "stop-pod"}],
                 "databaseFaults": [{"kind": "restart", "alone": true, "backWithoutCacheMillis": 5000, "dueMillis": 7000,
                                     "backMillis": {"never older": %d}}],
                 "caches": [{"name": "never older", "verdict": "VALID", "disagreements": {}, "reads": 9, "commits": 1, "calmHits": 0.5,
                             "readsFromReplica": 0, "oldReadsExcused": 0, "nearHits": 1, "refreshes": 1, "transactionsRefused": 3}]}
                """.formatted(backMillis);
    }

    @Test
    void writersAreHeldAgainstTheirTwoSeconds() {
        assertThat(totals(databaseDrill(7_000) + databaseDrill(7_400)))
                .contains(
                        "| Recoveries that missed the 2 s target | 1 |",
                        "after a single fault (ms) | 2,400 |",
                        "| Transactions rejected after the 2 s recovery target | 6 |",
                        "`stop-pod` 2.");
        assertThat(totals(databaseDrill(-1)))
                .contains("missed the 2 s target | 1 |", "after a single fault (ms) | not recovered |");
    }

    @Test
    void switchoversOfRedisAndOfTheDatabaseAddUp() {
        String drill = databaseDrill(7_000)
                .replace("restart", "switchover")
                .replace("\"podFaults\"", "\"faults\": [{\"kind\": \"switchover\"}], \"podFaults\"");

        assertThat(totals(drill)).contains("`switchover` 2.");
    }

    @Test
    void aMissingFieldDoesNotCountAsZero() {
        assertThatThrownBy(() -> totals(drill(1, "VALID", 0).replace("callsFailed", "renamed")))
                .hasMessageContaining("callsFailed");
    }
}
