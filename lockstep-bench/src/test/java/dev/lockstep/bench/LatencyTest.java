package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntUnaryOperator;
import org.junit.jupiter.api.Test;

/** How {@link Latency} counts, on a fake clock. */
class LatencyTest {

    @Test
    void aStallCountsForEveryCallThatItDelays() {
        double[] micros = round(9, call -> call == 2 ? 4_600 : 100);

        assertThat(micros).containsExactly(100, 100, 4_600, 3_700, 2_800, 1_900, 1_000, 100, 100);
    }

    @Test
    void oneStalledCallInTwoThousandShowsInThePercentiles() {
        double[] steady = round(1_000, call -> 100);
        double[] stalled = round(1_000, call -> call == 300 ? 90_100 : 100);

        assertThat(table(List.of(steady, stalled), List.of(steady, steady)))
                .contains(
                        "| Lockstep | 100 |  | 72,100 |  | 88,300 |  |\n",
                        "| Other | 100 | **1.00** (1.00–1.00) | 100 | **721.00** (1.00–811.00) | 100 | **883.00** (1.00–892.00) |\n",
                        "Each client made 2,000 calls, so 2 were slower",
                        "Every client kept up");
    }

    @Test
    void aClientThatIsSlowerThanTheRateIsNamed() {
        double[] steady = round(1_000, call -> 100);
        double[] slow = round(1_000, call -> 1_100);

        assertThat(table(List.of(steady, steady), List.of(steady, slow)))
                .contains("**Other did not keep up** in 1 of 2 rounds.")
                .doesNotContain("Lockstep did not", "Every client");
    }

    /** One thread at 1,000 calls per second. Its sleeps end early, as those of {@code parkNanos} may. */
    private static double[] round(int calls, IntUnaryOperator microsOfCall) {
        AtomicLong now = new AtomicLong();
        FixedRate schedule = new FixedRate(1_000, calls, now::get, nanos -> now.addAndGet(Math.min(nanos, 400_000)));
        schedule.work(call -> now.addAndGet(1_000L * microsOfCall.applyAsInt(call)));
        return schedule.latenciesMicros();
    }

    private static String table(List<double[]> ours, List<double[]> others) {
        Map<String, List<double[]>> rounds = new LinkedHashMap<>();
        rounds.put("Lockstep", ours);
        rounds.put("Other", others);
        return new LatencyTable(1_000, rounds).markdown();
    }
}
