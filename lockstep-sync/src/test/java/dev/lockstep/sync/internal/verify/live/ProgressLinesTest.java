package dev.lockstep.sync.internal.verify.live;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.verify.run.ComparisonRound;
import dev.lockstep.sync.verify.VerifyProgress;
import dev.lockstep.sync.verify.VerifyProgress.Phase;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ProgressLinesTest {

    private final List<String> reported = new ArrayList<>();
    private long seconds;
    private final ProgressLines lines =
            new ProgressLines(reported::add, () -> Duration.ofSeconds(seconds).toNanos());

    @Test
    void aLineComesEveryFiveSeconds() {
        for (seconds = 0; seconds < 15; seconds++) {
            Phase phase = seconds < 8 ? Phase.COMPARE : Phase.EXTRA;
            lines.onProgress(new VerifyProgress(phase, 0, 1_000 * seconds, 20_000, 0, 0, 0, Duration.ZERO));
        }
        lines.onRound(new ComparisonRound(1_200));
        assertThat(reported)
                .containsExactly(
                        "Compared 5,000 of about 20,000 keys ...",
                        "Looking for keys that only the target has: 10,000 of about 20,000 checked ...",
                        "Comparing the keys that have changed: 1,200 of 1,200 left in this round ...");
    }

    @Test
    void aShortStepPrintsNothing() {
        seconds = 60;
        lines.resetInterval();
        lines.onRound(new ComparisonRound(1));
        assertThat(reported).isEmpty();
    }
}
