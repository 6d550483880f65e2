package dev.lockstep.topology.internal.decide;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class IsolationDetectorTest {

    private static final long SECOND = 1_000_000_000L;
    private static final Duration DOWN_AFTER = Duration.ofSeconds(30);

    private final IsolationDetector detector = new IsolationDetector(new NodeAddress("primary", 6379), 0);

    @Test
    void sentinelsAloneOrReplicasAloneConfirmThePrimary() {
        for (long second = 0; second < 100; second++) {
            assertThat(detector.update(second * SECOND, null, DOWN_AFTER, second * SECOND))
                    .isFalse();
        }
        for (long second = 100; second < 200; second++) {
            assertThat(detector.update(null, Duration.ofSeconds(2), Duration.ofMillis(500), second * SECOND))
                    .isFalse();
        }
    }

    @Test
    void isolationBeginsWhenAFailoverBecomesPossibleAndEndsWithAnyConfirmation() {
        for (long second = 0; second < 40; second++) {
            assertThat(detector.update(null, Duration.ofSeconds(second), DOWN_AFTER, second * SECOND))
                    .isEqualTo(second >= 30);
        }
        assertThat(detector.update(null, Duration.ZERO, DOWN_AFTER, 40 * SECOND))
                .isFalse();
    }

    @Test
    void oneLateAnswerAfterAPauseOfThisProcessIsNoIsolation() {
        assertThat(detector.update(null, null, DOWN_AFTER, 100 * SECOND)).isFalse();
        assertThat(detector.update(null, null, DOWN_AFTER, 101 * SECOND)).isTrue();
    }
}
