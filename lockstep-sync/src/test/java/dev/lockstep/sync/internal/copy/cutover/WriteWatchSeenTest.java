package dev.lockstep.sync.internal.copy.cutover;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class WriteWatchSeenTest {

    @Test
    void theDescriptionWarnsOnlyIfTheLastReadingFailed() {
        QuietPeriodTracker.State quiet = new QuietPeriodTracker(0, Duration.ofSeconds(1)).state();

        assertThat(new SourceWriteMonitor.Activity(quiet, List.of(), null, null).describe())
                .isEqualTo(quiet.describe());
        assertThat(new SourceWriteMonitor.Activity(quiet, List.of(), null, "no answer").describe())
                .contains("The last check for writes failed: no answer");
    }
}
