package dev.lockstep.sync.internal.backup.recorder;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class MomentScheduleTest {

    private final MomentSchedule schedule = new MomentSchedule();
    private long now = 1_798_429_067_123L;

    /** Returns at which millisecond of a second the answer arrives. */
    private long ask(long roundTrip) {
        return ask(roundTrip, roundTrip);
    }

    private long ask(long took, long roundTrip) {
        now += schedule.millisToWait(now) + took;
        schedule.recordLatency(took, new RoundTripTime(roundTrip));
        return now % 1_000;
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 40, 70, 150, 600})
    void answersArriveJustBeforeEachSecondOverAnyNetwork(long roundTrip) {
        for (int i = 0; i < 5; i++) {
            ask(roundTrip);
        }

        assertThat(ask(roundTrip)).isBetween(900L, 960L);
        long before = now;
        ask(roundTrip);
        assertThat(now - before).isEqualTo(1_000);
    }

    @Test
    void aFewSlowAnswersDoNotMakeTheNextQuestionEarly() {
        for (int i = 0; i < 4; i++) {
            ask(300);
        }

        assertThat(ask(0)).isEqualTo(910);
    }

    @Test
    void anAnswerThatCameTooEarlyIsAskedForAgainInTheSameSecond() {
        for (int i = 0; i < 5; i++) {
            ask(300);
        }
        assertThat(ask(0)).isLessThan(900);
        long second = now / 1_000;

        assertThat(ask(0)).isEqualTo(910);
        assertThat(now / 1_000).isEqualTo(second);
    }

    @ParameterizedTest
    @ValueSource(longs = {57, 300})
    void aBusyMachineDoesNotMakeTheQuestionEarly(long took) {
        ask(3, 1);
        for (int i = 0; i < 50; i++) {
            assertThat(Math.floorMod(ask(took, 10) - took, 1_000))
                    .as("when the question is sent")
                    .isEqualTo(910);
        }
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "a failover to a far primary, 1, 150, 150, 5",
        "slots that move in a far cluster, 150, 300, 150, 5",
        "a cluster that has grown, 1, 150, 1, 60"
    })
    void aLastingDelayMakesTheQuestionEarly(String cause, long before, long took, long roundTrip, int answers) {
        ask(before);
        for (int i = 0; i < answers; i++) {
            ask(took, roundTrip);
        }
        assertThat(ask(took, roundTrip)).isEqualTo(955);
    }
}
