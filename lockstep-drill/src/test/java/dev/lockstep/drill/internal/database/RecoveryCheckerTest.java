package dev.lockstep.drill.internal.database;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseOutage;
import dev.lockstep.drill.internal.database.RecoveryChecker.InjectedFault;
import dev.lockstep.drill.internal.database.RecoveryChecker.Span;
import dev.lockstep.drill.internal.database.RecoveryChecker.WriterTimeline;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The database restarts from 1 s to 2 s, and the drill ends at 20 s. Times are milliseconds. */
class RecoveryCheckerTest {
    private static final long MILLI = 1_000_000;
    private static final long END = 20_000;
    private static final WriterTimeline PROMPT = stalled(1_000, 2_500);

    /** A writer whose transactions take 100 ms, but for one. */
    private static WriterTimeline stalled(long from, long to) {
        List<Span> all = new ArrayList<>();
        long at = 0;
        while (at < END) {
            long next = at == from ? to : at + 100;
            all.add(new Span(at * MILLI, next > END ? CacheHistory.NEVER : next * MILLI));
            at = next;
        }
        return new WriterTimeline(all);
    }

    private static Span redis(long from, long to) {
        return new Span(from * MILLI, to * MILLI);
    }

    private static DatabaseOutage outage(WriterTimeline plain, WriterTimeline cached, Span... redis) {
        return RecoveryChecker.check(
                        List.of(new InjectedFault(DatabaseFault.RESTART, 1_000 * MILLI, 2_000 * MILLI)),
                        List.of(redis),
                        List.of(plain),
                        Map.of("cache", List.of(PROMPT, cached)),
                        END * MILLI)
                .get(0);
    }

    private static boolean isLate(WriterTimeline cached, Span... redis) {
        return outage(PROMPT, cached, redis).isLate("cache");
    }

    @Test
    void theLastWriterHasTwoSecondsMoreThanThoseWithoutACache() {
        assertThat(isLate(stalled(1_000, 4_500))).isFalse();
        assertThat(isLate(stalled(1_000, 4_600))).isTrue();
    }

    @Test
    void aWriterThatCommitsAndThenStallsIsNotBack() {
        assertThat(isLate(stalled(2_100, 4_700))).isTrue();
        assertThat(isLate(stalled(6_000, 9_000))).isTrue();
        assertThat(isLate(stalled(6_000, END + 1))).isTrue();
    }

    @Test
    void aFaultOfRedisExcusesOnlyItsOwnTime() {
        assertThat(isLate(stalled(1_000, 8_500), redis(3_000, 7_000))).isFalse();
        assertThat(isLate(stalled(1_000, 9_500), redis(3_000, 7_000))).isTrue();
        assertThat(isLate(stalled(1_000, 7_000), redis(5_000, 7_000))).isTrue();
        assertThat(isLate(stalled(9_000, 13_000), redis(9_000, 12_000))).isFalse();
    }

    @Test
    void nothingIsDueIfTheWritersWithoutACacheAreNotBack() {
        assertThat(outage(stalled(1_000, END + 1), PROMPT).dueNanos()).isEqualTo(DatabaseOutage.NEVER);
    }
}
