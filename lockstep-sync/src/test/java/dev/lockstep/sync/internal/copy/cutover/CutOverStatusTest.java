package dev.lockstep.sync.internal.copy.cutover;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.VerifyResult;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class CutOverStatusTest {

    private static final Difference KEY = new Difference(
            3,
            " a=b\\x00 钥匙",
            List.of(
                    new Difference.Finding(Difference.Kind.VALUE, "x"),
                    new Difference.Finding(Difference.Kind.EXPIRY, "")));
    private static final VerifyResult FOUND =
            new VerifyResult(9, 1, 2, List.of(KEY), List.of(KEY, KEY), List.of("f"), List.of(), Duration.ofMillis(5));

    private static CutOverStatus done(Duration paused, Duration held) {
        return CutOverStatus.accepted("id")
                .withResult(new OrderedCutOver("redis://a", new CutOver(true, paused, held, false, List.of()), FOUND));
    }

    @Test
    void aReportIsReadAsItWasWritten() {
        for (CutOverStatus report : List.of(
                CutOverStatus.accepted("id"),
                CutOverStatus.accepted("id").withLine("one").withStopPrompt().withFailure("why"),
                done(Duration.ofMillis(7), Duration.ofMinutes(1)))) {
            assertThat(CutOverStatus.fromProperties(report.toProperties())).isEqualTo(report);
        }
    }

    @Test
    void onlyTheLastLinesAreKeptAndTheyKeepTheirNumbers() {
        CutOverStatus report = CutOverStatus.accepted("id");
        for (int i = 0; i < 60; i++) {
            report = report.withLine("line " + i);
        }
        assertThat(report.linesBetween(0, 12)).containsExactly("line 10", "line 11");
        assertThat(report.linesBetween(58, 70)).containsExactly("line 58", "line 59");
        assertThat(report.linesBetween(0, 5)).isEmpty();
        assertThat(report.linesBetween(61, 60)).isEmpty();
    }

    @Test
    void aSenderThatLearnsLateOfTheEndPromisesOnlyWhatIsLeftOfThePause() {
        CutOverStatus report = done(Duration.ofSeconds(1), Duration.ofSeconds(10));
        assertThat(CutOverRequestSender.adjustForAge(report, Duration.ofSeconds(4)))
                .isEqualTo(done(Duration.ofSeconds(5), Duration.ofSeconds(6)));
        assertThat(CutOverRequestSender.adjustForAge(report, Duration.ofSeconds(10))
                        .failure())
                .contains("its write pause has since expired");
        CutOverStatus unpaused = done(Duration.ofSeconds(1), Duration.ZERO);
        assertThat(CutOverRequestSender.adjustForAge(unpaused, Duration.ofSeconds(40)))
                .isEqualTo(unpaused);
    }
}
