package dev.lockstep.watch.internal.monitor;

import static dev.lockstep.watch.Watching.codes;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.watch.Access;
import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.CopyState.Comparison;
import dev.lockstep.watch.StatusServer;
import dev.lockstep.watch.internal.io.HttpReply;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.WatchState;
import dev.lockstep.watch.internal.model.WatchState.CopyView;
import dev.lockstep.watch.internal.model.WatchState.MemberView;
import dev.lockstep.watch.internal.web.WatchMeters;
import java.net.URI;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What watch makes of three addresses that have one name. */
class CopyMembersTest {

    private volatile List<CopyState> states = List.of(live(0, 100), live(1, 700), live(2, 0));
    private final List<StatusServer> servers = IntStream.range(0, 3)
            .mapToObj(place -> StatusServer.ofCopy(Access.of("0", null), () -> states.get(place), registry -> {}))
            .toList();
    private final List<URI> urls = servers.stream().map(StatusServer::uri).toList();
    private CopyMonitor copy = follow(urls);
    private long now;

    @AfterEach
    void stop() {
        servers.forEach(StatusServer::close);
    }

    private static CopyMonitor follow(List<URI> urls) {
        return new CopyMonitor("large", urls, () -> null, Duration.ofSeconds(10), List.of());
    }

    private static CopyState live(int index, long lagMillis) {
        return state(index + "/3", lagMillis, null, null);
    }

    private static CopyState state(String member, long lagMillis, String problem, Comparison comparison) {
        return new CopyState(
                1, "from", "to", "live", null, 10L, null, 5L, lagMillis, problem, comparison, member, null);
    }

    private static CopyState compared(int index, String verdict, long different) {
        Comparison comparison = new Comparison(Instant.ofEpochSecond(9 - index), verdict, 100, different, verdict);
        return state(index + "/3", 0, null, comparison);
    }

    private CopyView once() {
        copy.poll(Runnable::run, Clock.fixed(Instant.ofEpochMilli(now), ZoneOffset.UTC));
        return copy.view();
    }

    private CopyView lasting() {
        once();
        now += CopyRules.DEBOUNCE_MILLIS;
        return once();
    }

    private String meters() {
        WatchState all = new WatchState(
                1, "", Instant.EPOCH, "ok", true, List.of(), List.of(copy.view()), List.of(), List.of(), List.of());
        return new String(
                HttpReply.metrics(registry -> WatchMeters.bind(all, 0, registry))
                        .body(),
                UTF_8);
    }

    /** At once, although a finding must last first. */
    private void isNotInStep(String... statuses) {
        CopyView view = once();
        assertThat(view.members()).extracting(MemberView::status).containsExactly(statuses);
        assertThat(view.reached()).isFalse();
        assertThat(view.state().phase()).isEqualTo("connecting");
        assertThat(view.state().lagMillis()).isNull();
        assertThat(meters()).contains("lockstep_sync_up{name=\"large\"} 0").doesNotContain("lockstep_sync_lag");
    }

    @Test
    void theRatesAddUpAndTheWorstLagCounts() {
        CopyView view = lasting();
        assertThat(view.reached()).isTrue();
        assertThat(view.findings()).isEmpty();
        assertThat(view.state())
                .isEqualTo(new CopyState(1, "from", "to", "live", null, 30L, null, 15L, 700L, null, null, null, null));
        assertThat(meters()).contains("lockstep_sync_member_up{member=\"2\",name=\"large\"} 1");
    }

    @Test
    void oneMemberInItsFullCopyDecidesThePhase() {
        CopyState copying =
                new CopyState(1, "from", "to", "full-copy", 9L, null, 60L, null, null, null, null, "1/3", null);
        states = List.of(live(0, 0), copying, live(2, 0));
        assertThat(once().state())
                .isEqualTo(
                        new CopyState(1, "from", "to", "full-copy", 9L, 20L, 60L, null, null, null, null, null, null));
    }

    @Test
    void aSilentMemberIsNamedAndKeepsItsProblem() {
        states = List.of(live(0, 0), state("1/3", 0, "the disk is full", null), live(2, 0));
        assertThat(lasting().findings().get(0).seen()).endsWith("is stalled: member process 1/3: the disk is full");
        servers.get(1).close();
        isNotInStep("answers", "silent", "answers");
        assertThat(codes(lasting().findings())).containsExactly("copy-unreachable", "copy-hindered");
        assertThat(once().findings().get(0).seen())
                .startsWith("member process 1/3 of sync job large is unreachable at " + urls.get(1));
        assertThat(meters()).contains("lockstep_sync_member_up{member=\"1\",name=\"large\"} 0");
    }

    @Test
    void aMemberThatNeverAnsweredIsNamedToo() {
        servers.get(0).close();
        isNotInStep("silent", "answers", "answers");
        assertThat(lasting().findings())
                .singleElement()
                .extracting(Issue::seen)
                .asString()
                .startsWith("member process 0/3 of");
    }

    @Test
    void oneMemberIsNotTheCopy() {
        copy = follow(urls.subList(1, 2));
        isNotInStep("missing", "answers", "missing");
        assertThat(lasting().findings().get(0).seen())
                .isEqualTo("member process 0/3 of sync job large is missing\nmember process 2/3 of sync job large is"
                        + " missing");
    }

    @Test
    void aNumberThatIsThereTwiceIsAFindingUntilItIsMended() {
        states = List.of(live(0, 0), live(2, 0), live(2, 0));
        isNotInStep("answers", "missing", "twice", "twice");
        assertThat(lasting().findings().get(0).seen())
                .contains("member process 2/3 of sync job large is running more than once; one instance is" + " at "
                        + urls.get(1));
        states = List.of(live(0, 0), live(2, 0), live(1, 0));
        assertThat(once().findings()).isEmpty();
    }

    @Test
    void aSyncWithAnotherNumberOfMembersDoesNotFit() {
        states = List.of(state("0/4", 0, null, null), live(1, 0), live(2, 0));
        isNotInStep("missing", "answers", "answers", "foreign");
        CopyState whole = state(null, 0, null, null);
        states = List.of(whole, whole, whole);
        isNotInStep("foreign", "foreign", "foreign");
        assertThat(codes(lasting().findings())).containsExactly("copy-members");
    }

    @Test
    void theCopyIsEqualOnlyIfEveryMemberHasFoundThat() {
        states = List.of(compared(0, "equal", 0), compared(1, "equal", 0), live(2, 0));
        assertThat(once().state().comparison()).isNull();
        states = List.of(compared(0, "equal", 0), compared(1, "equal", 0), compared(2, "equal", 0));
        assertThat(once().state().comparison())
                .isEqualTo(new Comparison(Instant.ofEpochSecond(7), "equal", 300, 0, "equal"));
        states = List.of(compared(0, "equal", 0), compared(1, "failed", 0), compared(2, "equal", 0));
        assertThat(CopyRules.isFailedComparison(once().state().comparison())).isTrue();
        states = List.of(compared(0, "failed", 0), compared(1, "different", 2), live(2, 0));
        assertThat(codes(lasting().findings())).containsExactly("copy-differs");
    }
}
