package dev.lockstep.sync.internal.copy.keywise;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DumpBudgetTest {

    private static final long MILLI = 1_000_000;

    private final DumpBudget budget = new DumpBudget();

    @ParameterizedTest(name = "{0} bytes that take {1} µs, a turn each {2} ms")
    @CsvSource({"20000000, 85000, 5", "20000000, 85000, 1200", "100000, 400, 5", "100000, 400, 900", "100000, 5000, 20"
    })
    void keysThatAlwaysWaitGetNearlyTheirShareAtAnyDistance(long bytes, long micros, long turnMillis) {
        long end = 600_000 * MILLI;
        long work = 0;
        for (long now = 0; now < end; now += turnMillis * MILLI) {
            DumpBudget.Allowance allowance = budget.allowance(now);
            while (allowance.admits("1", bytes)) {
                budget.charge("1", micros * 1_000, now);
                work += micros * 1_000;
            }
        }
        assertThat((double) work / end).isBetween(0.03, 0.05);
    }

    @Test
    void eachPrimaryHasItsOwnAndNoKeyOvertakesAnother() {
        budget.charge("1", 1_000 * MILLI, 0);
        DumpBudget.Allowance allowance = budget.allowance(0);
        assertThat(allowance.admits("1", 1)).isFalse();
        assertThat(allowance.admits("2", 500_000_000)).isTrue();
        assertThat(allowance.admits("2", 1)).isFalse();
    }
}
