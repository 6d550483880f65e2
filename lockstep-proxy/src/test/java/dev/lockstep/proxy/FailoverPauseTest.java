package dev.lockstep.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SentinelView;
import java.util.List;
import java.util.function.BiFunction;
import org.junit.jupiter.api.Test;

class FailoverPauseTest {
    private static final NodeAddress PRIMARY = new NodeAddress("primary", 1);
    private static final NodeAddress OTHER = new NodeAddress("other", 1);
    private static final String FAILING_OVER = "master,failover_in_progress";

    private final FailoverPause pause = new FailoverPause();

    private boolean pauses(NodeAddress named, long epoch, String flags, long nowNanos) {
        SentinelView view =
                new SentinelView(new NodeAddress("sentinel", 1), true, null, named, epoch, flags, 2, 2, true, null);
        return pause.update(List.of(view), PRIMARY::equals, nowNanos);
    }

    @Test
    void aFailoverPausesRequestsForABoundedTime() {
        assertThat(pauses(PRIMARY, 1, "master", 0)).isFalse();
        assertThat(pauses(PRIMARY, 1, FAILING_OVER, 0)).isTrue();
        assertThat(pauses(OTHER, 2, "master", 1)).isTrue();
        assertThat(pauses(OTHER, 2, "master", FailoverPause.MAX_PAUSE_NANOS)).isFalse();
    }

    @Test
    void theFailoverThatPromotedThePrimaryDoesNotCount() {
        assertThat(pauses(OTHER, 1, "master", 0)).isFalse();
        assertThat(pauses(OTHER, 1, FAILING_OVER, 0)).isFalse();
        assertThat(pauses(PRIMARY, 2, FAILING_OVER, 0)).isFalse();
    }

    @Test
    void aStuckFailoverDoesNotHideThatOfAnotherSentinel() {
        BiFunction<Integer, String, SentinelView> view = (port, flags) ->
                new SentinelView(new NodeAddress("sentinel", port), true, null, PRIMARY, 1, flags, 2, 2, true, null);
        pause.update(List.of(view.apply(1, "master"), view.apply(2, "master")), PRIMARY::equals, 0);
        pause.update(List.of(view.apply(1, FAILING_OVER), view.apply(2, "master")), PRIMARY::equals, 0);

        assertThat(pause.update(
                        List.of(view.apply(1, FAILING_OVER), view.apply(2, FAILING_OVER)),
                        PRIMARY::equals,
                        2 * FailoverPause.MAX_PAUSE_NANOS))
                .isTrue();
    }
}
