package dev.lockstep.topology.internal.probe;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Deployment;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClientPollScheduleTest {

    @ParameterizedTest
    @CsvSource({"false, true, 1", "false, false, 10", "true, false, 1"})
    void aClientThatNobodyUsesAsksAndWakesSeldomUnlessItHasAHeartbeat(boolean heartbeat, boolean inUse, int seconds) {
        Deployment usual = Deployment.parse("redis://localhost");
        Deployment deployment =
                heartbeat ? usual.toBuilder().heartbeat(Duration.ofSeconds(1)).build() : usual;
        ClientPollSchedule pace = new ClientPollSchedule(deployment, heartbeat, () -> false, () -> inUse, 0);
        long interval = Duration.ofSeconds(seconds).toNanos();

        assertThat(pace.healthyIntervalNanos(deployment)).isEqualTo(interval);
        assertThat(pace.runCycle(now -> Long.MAX_VALUE, false, 0)).isEqualTo(interval);
    }
}
