package dev.lockstep.sync.internal.verify.recheck;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.verify.recheck.TargetLag.Offsets;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Up to when the target has every write, with times in milliseconds. */
class TargetLagTest {

    private static final long MILLI = 1_000_000;
    private static final long UNKNOWN = Long.MIN_VALUE / MILLI;

    private final TargetLag lag = new TargetLag(Duration.ofSeconds(10));

    private long at(long millis, long source, Offsets target) {
        return lag.update(millis * MILLI, Map.of("id", source), target, millis * MILLI) / MILLI;
    }

    private static Offsets replica(long offset) {
        return new Offsets(Map.of("id", offset), true);
    }

    private static Offsets stored(long offset) {
        return new Offsets(Map.of("id", offset), false);
    }

    @Test
    void aReplicaHasWhatItsOffsetSays() {
        assertThat(at(0, 100, replica(50))).isEqualTo(UNKNOWN);
        assertThat(at(1_000, 200, replica(90))).isEqualTo(UNKNOWN);
        assertThat(at(2_000, 300, replica(150))).isZero();
        assertThat(at(2_100, 300, replica(300))).isEqualTo(2_100);
    }

    @Test
    void theLagOfAStoredOffsetIsAssumedUntilTheNextIsDue() {
        at(0, 100, stored(50));
        assertThat(at(800, 200, stored(100))).isZero();
        assertThat(at(1_500, 300, stored(100))).isEqualTo(700);
        assertThat(at(3_000, 400, stored(100))).isEqualTo(1_200);
    }

    @Test
    void withoutOffsetsOrProgressTheLagIsAssumed() {
        assertThat(at(1_000, 100, Offsets.NONE)).isEqualTo(500);
        assertThat(at(2_000, 100, stored(50))).isEqualTo(UNKNOWN);
        assertThat(at(5_100, 100, stored(50))).isEqualTo(4_600);
    }
}
