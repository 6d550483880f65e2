package dev.lockstep.sync.internal.copy.cutover;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class QuietPeriodTrackerTest {

    private static final long MILLI = 1_000_000;

    /** Reads every 100 ms. The application calls SET at its interval, and a timer calls HSET at the given times. */
    private static QuietPeriodTracker watched(int millis, int interval, String timer) {
        QuietPeriodTracker quiet = new QuietPeriodTracker(0, Duration.ZERO);
        for (int now = 100; now <= millis; now += 100) {
            Set<String> commands = new HashSet<>();
            if (now % interval == 0) {
                commands.add("set");
            }
            if (Stream.of(timer.split(" ", -1)).anyMatch(String.valueOf(now)::equals)) {
                commands.add("hset");
            }
            if (commands.isEmpty()) {
                quiet.onQuietSample(now * MILLI);
            } else {
                quiet.onWriteSample(now * MILLI, commands);
            }
        }
        return quiet;
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource({
        // what, watched for, the application's interval, a timer's calls, the quiet that is needed
        "a busy application,              5000,   100,   '',                   1500",
        "a write in a second,             20000,  1000,  '',                   3600",
        "a write in two seconds,          60000,  2000,  '',                   7600",
        "the same but seen only twice,    5000,   2000,  '',                   10000",
        "no write at all,                 5000,   99999, '',                   10000",
        "a write in a minute,             600000, 60000, '',                   89900",
        "a timer behind a busy one,       5000,   100,   2500 4500,            2500",
        "a timer that is overdue,         9000,   100,   2500 4500,            1500",
        "a rare command without a rhythm, 20000,  100,   2000 9000 11000 19900, 1500",
        "a very slow timer,               60000,  100,   20000 40000 60000,    1500",
    })
    void theQuietOutlastsTheGapsThatWereSeen(String what, int millis, int interval, String timer, long needed) {
        assertThat(watched(millis, interval, timer).state().required()).isEqualTo(Duration.ofMillis(needed));
    }

    @Test
    void onlyAReadingProvesTheQuiet() {
        QuietPeriodTracker quiet = watched(5_000, 100, "");
        quiet.onWriteSample(9_000 * MILLI, Set.of("set")); // a reading that took 4 s
        assertThat(quiet.state().remaining()).isEqualTo(Duration.ofMillis(1_500));
        quiet.onQuietSample(10_500 * MILLI);
        assertThat(quiet.state().remaining()).isZero();
        assertThat(quiet.state().describe())
                .isEqualTo("No writes on the source for 1.5 s. In the preceding 9.0 s, the longest gap between"
                        + " writes was 0.0 s.");
    }

    @Test
    void theQuietLastsAtLeastAsLongAsTheUserAsks() {
        assertThat(new QuietPeriodTracker(0, Duration.ofMinutes(1)).state().required())
                .isEqualTo(Duration.ofMinutes(1));
    }
}
