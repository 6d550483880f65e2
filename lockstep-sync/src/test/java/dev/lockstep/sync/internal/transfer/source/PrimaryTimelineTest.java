package dev.lockstep.sync.internal.transfer.source;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.transfer.spool.ArrivalTimes;
import dev.lockstep.topology.Position;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class PrimaryTimelineTest {

    private long millis;
    private final PrimaryTimeline timeline = new PrimaryTimeline(() -> millis * 1_000_000);

    private void poll(long atMillis, long offset) {
        millis = atMillis;
        timeline.onPollSent();
        timeline.onReply(new Position("a".repeat(40), offset), atMillis);
    }

    @Test
    void aSteadyLagIsReportedSteadily() {
        for (int second = 1; second < 100; second++) {
            poll(second * 1_000L, second);
            if (second > 20) {
                assertThat(timeline.lagMillis(second - 21)).isEqualTo(20_000);
                timeline.release(second - 21);
            }
        }
    }

    @Test
    void anIdlePrimaryConfirmsItsOffsetAgain() {
        poll(1_000, 50);
        poll(9_000, 50);

        assertThat(timeline.lagMillis(49)).isEqualTo(8_000);
        assertThat(timeline.lastSampleUpTo(49)).isNull();
        assertThat(timeline.lagMillis(50)).isZero();
        assertThat(timeline.lastSampleUpTo(50).serverMillis()).isEqualTo(9_000);
    }

    @Test
    void aReplyThatIsDelayedWithTheStreamDoesNotHideTheLag() {
        timeline.onPollSent();
        millis = 900;
        assertThat(timeline.lagMillis(0)).isZero();
        millis = 5_000;
        assertThat(timeline.lagMillis(0)).isEqualTo(5_000);
        timeline.onReply(new Position("a".repeat(40), 10), 0);
        assertThat(timeline.lagMillis(0)).isEqualTo(5_000);
    }

    @Test
    void aStallOutlastsItsConnection() {
        poll(0, 10);
        timeline.onPollSent();
        millis = 15_000;
        timeline.onDisconnected();
        assertThat(timeline.lagMillis(10)).isEqualTo(15_000);

        poll(20_000, 30);
        assertThat(timeline.lagMillis(10)).isEqualTo(20_000);
        assertThat(timeline.lagMillis(30)).isZero();
    }

    @Test
    void neitherALostOffsetNorASlowLocalClockDatesAWriteTooEarly() {
        ArrivalTimes arrivals = new ArrivalTimes();
        arrivals.onConnected(0, 0, 29_900);
        poll(1_000, 5_000);
        poll(31_000, 3_000);
        arrivals.onReceived(4_000, 30_000);

        assertThat(timeline.partAt(2_000, arrivals).arrivalMillis()).hasValue(30_000);
        assertThat(timeline.partAt(4_000, arrivals).arrivalMillis()).hasValue(31_000);
    }

    @Test
    void writesThatAFailoverHasLostAreNoLag() {
        poll(1_000, 100);
        poll(5_000, 80);

        assertThat(timeline.lagMillis(80)).isZero();
        assertThat(timeline.lagMillis(70)).isEqualTo(4_000);
    }

    @Test
    void aDayOfLagIsDatedToTwoMinutes() {
        for (int second = 1; second <= 86_400; second++) {
            poll(second * 1_000L, second);
        }
        for (int second = 0; second < 86_400; second += 97) {
            assertThat((86_400 - second) * 1_000L - timeline.lagMillis(second)).isBetween(0L, 120_000L);
        }
    }

    @Test
    void aRelativeExpiryCountsFromThePrimarysTime() {
        ArrivalTimes arrivals = new ArrivalTimes();
        arrivals.onConnected(0, 0, 19_900);
        poll(1_000, 10);
        poll(2_000, 20);
        arrivals.onReceived(30, 20_000);

        assertThat(timeline.partAt(15, arrivals)).isEqualTo(new ArrivalTimes.Part(20, OptionalLong.of(2_000)));
        assertThat(timeline.partAt(25, arrivals)).isEqualTo(new ArrivalTimes.Part(30, OptionalLong.of(20_000)));
    }
}
