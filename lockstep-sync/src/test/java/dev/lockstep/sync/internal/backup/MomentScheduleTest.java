package dev.lockstep.sync.internal.backup;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MomentScheduleTest {

    private final MomentSchedule schedule = new MomentSchedule();
    private long now = 1_798_429_067_123L;

    /** Returns at which millisecond of a second the answer arrives. */
    private long ask(long took) {
        now += schedule.millisToWait(now) + took;
        schedule.answeredIn(took);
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
}
