package dev.lockstep.watch.internal.monitor;

import static dev.lockstep.watch.Watching.codes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.CopyState.Comparison;
import dev.lockstep.watch.internal.io.HttpReply;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.WatchState;
import dev.lockstep.watch.internal.model.WatchState.CopyView;
import dev.lockstep.watch.internal.web.WatchMeters;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class CopyRulesTest {

    private CopyRules rules = new CopyRules("standby", Duration.ofSeconds(10));
    private List<Issue> issues = List.of();
    private long now = 10_000_000;

    private static CopyState state(Long lagMillis, String problem, Comparison comparison) {
        return new CopyState(1, "from", "to", "live", null, 1L, null, 1L, lagMillis, problem, comparison, null, null);
    }

    private static CopyState compared(long second, String verdict, long different) {
        return state(0L, null, new Comparison(Instant.ofEpochSecond(second), verdict, 9, different, "NOPERM"));
    }

    private List<String> once(CopyState state) {
        issues = rules.evaluate(state, issues, now);
        return codes(issues);
    }

    private List<String> lasting(CopyState state) {
        once(state);
        now += CopyRules.DEBOUNCE_MILLIS;
        return once(state);
    }

    @Test
    void comparisonsThatKeepFailingAreAFindingUntilOneHasAVerdict() {
        assertThat(lasting(compared(1, "failed", 0))).isEmpty();
        assertThat(lasting(compared(2, "equal", 0))).isEmpty();
        assertThat(lasting(compared(3, "failed", 0))).isEmpty();
        assertThat(lasting(compared(4, "failed", 0))).containsExactly("copy-unverified");
        assertThat(issues.get(0).seen()).contains("NOPERM");
        rules = new CopyRules("standby", Duration.ofSeconds(10)); // watch restarts
        assertThat(once(compared(4, "failed", 0))).containsExactly("copy-unverified");
        assertThat(once(compared(5, "unsettled", 0))).isEmpty();
    }

    @Test
    void aFailedComparisonDoesNotSayThatNothingDiffers() {
        assertThat(lasting(compared(1, "different", 3))).containsExactly("copy-differs");
        CopyState failed = compared(2, "failed", 0);
        assertThat(lasting(failed)).containsExactly("copy-differs");
        CopyView view = new CopyView("standby", "url", "error", true, issues, List.of(), failed, List.of());
        WatchState all = new WatchState(
                1, "", Instant.EPOCH, "error", true, List.of(), List.of(view), List.of(), List.of(), List.of());
        assertThat(HttpReply.metrics(registry -> WatchMeters.bind(all, 0, registry))
                        .body())
                .asString()
                .doesNotContain("lockstep_verify_different");
        assertThat(once(compared(3, "equal", 0))).isEmpty();
    }

    @Test
    void aCopyIsBehindUntilItHasCaughtUp() {
        assertThat(lasting(state(11_000L, null, null))).containsExactly("copy-behind");
        assertThat(once(state(12_000L, "the target is away", null))).containsExactly("copy-behind");
        assertThat(lasting(state(null, null, null))).as("in a new full copy").containsExactly("copy-behind");
        assertThat(once(state(0L, null, null))).isEmpty();
    }

    @Test
    void aHinderedCopyIsNotAlsoReportedAsBehind() {
        assertThat(lasting(state(60_000L, "the target is away", null))).containsExactly("copy-hindered");
    }

    @Test
    void aClockThatIsSetBackDelaysNoFinding() {
        once(state(11_000L, null, null));
        now -= 3_600_000;
        assertThat(lasting(state(11_000L, null, null))).containsExactly("copy-behind");
    }
}
