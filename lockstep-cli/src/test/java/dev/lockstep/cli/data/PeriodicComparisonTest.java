package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.sync.verify.VerifyResult.Verdict;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What one periodic comparison takes over from the one before. */
class PeriodicComparisonTest {

    private static Verdict verdict(List<Difference> unsettled, List<Difference> earlier) {
        VerifyResult result =
                new VerifyResult(9, 0, unsettled.size(), List.of(), unsettled, List.of(), List.of(), Duration.ZERO);
        return PeriodicComparison.withEarlierDifferences(result, earlier).verdict();
    }

    @Test
    void aKeyDiffersUntilItIsShownEqual() {
        List<Difference> stock = List.of(new Difference(0, "stock", List.of()));

        assertThat(verdict(stock, stock)).isEqualTo(Verdict.DIFFERENT);
        assertThat(verdict(List.of(new Difference(1, "stock", List.of())), stock))
                .isEqualTo(Verdict.UNSETTLED);
        assertThat(verdict(List.of(), stock)).isEqualTo(Verdict.EQUAL);
    }
}
