package dev.lockstep.sync.internal.transfer.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Deployment;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class RoundTripEstimatorTest {

    private long nanos;
    private final RoundTripEstimator trips = new RoundTripEstimator(() -> nanos);

    private long after(int requests, long millis) {
        for (int i = 0; i < requests; i++) {
            trips.onSent();
            nanos += TimeUnit.MILLISECONDS.toNanos(millis);
            trips.onReply();
        }
        return trips.estimate().millis();
    }

    @Test
    void aFewSlowRepliesAreNoDistance() {
        assertThat(after(1, 150)).isEqualTo(150);
        assertThat(after(1, 0)).isZero();
        assertThat(after(7, 200)).isZero();
        assertThat(after(1, 300)).as("the route has changed").isEqualTo(200);
        assertThat(after(8, 9_000)).isEqualTo(1_000);
    }

    @Test
    void theTimeoutsOfTheUserHold() {
        Deployment allowed = RoundTripTime.withWanTimeouts(Deployment.parse("redis://127.0.0.1?socketTimeout=250ms"));
        assertThat(allowed.socketTimeout()).isEqualTo(Duration.ofMillis(250));
        assertThat(allowed.connectTimeout()).isEqualTo(Duration.ofSeconds(4));
    }
}
