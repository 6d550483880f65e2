package dev.lockstep.sync.internal.backup.recorder;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class BackupWarningsTest {

    private static final Duration PATIENCE = Duration.ofSeconds(300);

    private final List<String> heard = new ArrayList<>();
    private final BackupWarnings warnings = new BackupWarnings(heard::add);

    private static Instant at(int second) {
        return Instant.ofEpochSecond(second);
    }

    private void warnEachSecond(int from, int to) {
        for (int second = from; second <= to; second++) {
            warnings.add("disk full", at(second));
        }
    }

    @Test
    void theSameWarningComesOnceAMinute() {
        warnEachSecond(0, 60);
        warnings.add("no replica", at(60));
        warnEachSecond(61, 70);

        assertThat(heard).containsExactly("disk full", "no replica", "disk full");
    }

    @Test
    void aTroubleLastsWhileItsWarningsComeAndEndsAfterTwoQuietMinutes() {
        assertThat(warnings.havePersistedFor(PATIENCE, at(0))).isFalse();

        warnEachSecond(0, 300);
        assertThat(warnings.havePersistedFor(PATIENCE, at(300))).isFalse();
        assertThat(warnings.havePersistedFor(PATIENCE, at(301))).isTrue();
        assertThat(warnings.havePersistedFor(PATIENCE, at(420))).isFalse();

        warnEachSecond(420, 430);
        assertThat(warnings.havePersistedFor(PATIENCE, at(430))).isFalse();
    }
}
