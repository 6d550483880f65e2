package dev.lockstep.sync.internal.copy.psync;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.copy.psync.LiveDecision.Stage;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.topology.Message;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StallDetectorTest {

    private final StallDetector stall = new StallDetector(1_000, 0);

    private String why(int second, Stage stage, boolean prompt, boolean settled, long waiting, int crossingSeconds) {
        Latencies near = new Latencies(RoundTripTime.ZERO, RoundTripTime.ZERO);
        LiveDecision.StreamStatus stream = new LiveDecision.StreamStatus(true, 0, prompt, settled, false, near);
        return stall.stallReason(
                        new StallDetector.State(
                                stage, stream, waiting, SECONDS.toNanos(crossingSeconds), Message.EMPTY),
                        SECONDS.toNanos(second))
                .toString();
    }

    @ParameterizedTest
    @CsvSource({
        // second, stage, prompt, slots settled, waiting bytes, seconds across slots, words
        "9,  DELAYING,  false, true,  2000, 0, ''",
        "10, DELAYING,  false, true,  999,  0, ''",
        "10, DELAYING,  false, true,  2000, 0, the source receives writes faster",
        "10, DELAYING,  false, true,  2000, 6, cross-slot",
        "10, DELAYING,  true,  false, 0,    0, waiting for a slot migration on the source shard",
        "10, DELAYING,  false, false, 2000, 0, waiting for a slot migration on the source shard",
        "10, DELAYING,  true,  true,  0,    0, behind the source primary",
        "59, RESTORING, true,  true,  0,    0, ''",
        "60, RESTORING, true,  true,  0,    0, scanning the target",
        "60, RESTORING, true,  false, 0,    0, waiting for a slot migration on the source shard",
        "60, REPAIRING, true,  true,  0,    0, re-reading keys",
        "60, LIVE,      false, true,  2000, 0, ''",
    })
    void theReason(int second, Stage stage, boolean prompt, boolean settled, long waiting, int crossing, String words) {
        String why = why(second, stage, prompt, settled, waiting, crossing);
        assertThat(why).contains(words);
        assertThat(why.isEmpty()).isEqualTo(words.isEmpty());
    }

    @Test
    void aReasonStaysUntilTheCopyGainsOrIsLive() {
        assertThat(why(10, Stage.DELAYING, false, true, 5_000, 0)).isNotEmpty();
        assertThat(why(11, Stage.DELAYING, false, true, 10, 0)).isNotEmpty();
        assertThat(why(20, Stage.DELAYING, false, true, 4_000, 0)).isEmpty();
        assertThat(why(30, Stage.DELAYING, false, true, 4_500, 0)).isNotEmpty();
        assertThat(why(31, Stage.LIVE, true, true, 0, 0)).isEmpty();
        assertThat(why(32, Stage.DELAYING, false, true, 9_000, 0)).isEmpty();
    }
}
