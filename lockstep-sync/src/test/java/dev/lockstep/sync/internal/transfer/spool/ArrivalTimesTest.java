package dev.lockstep.sync.internal.transfer.spool;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ArrivalTimesTest {

    private final ArrivalTimes times = new ArrivalTimes();

    @Test
    void whatArrivesAtOnceWasSentThen() {
        times.onConnected(100, 100, 10_000);
        times.onReceived(150, 10_100);
        times.onReceived(160, 10_120);
        times.onReceived(300, 10_400);
        assertThat(times.partAt(155).arrivalMillis()).hasValue(10_100);
        assertThat(times.partAt(300).arrivalMillis()).hasValue(10_400);
        assertThat(times.partAt(301).arrivalMillis()).as("it has not arrived").isEmpty();
    }

    @Test
    void whatHadWaitedMayHaveBeenSentAtAnyTime() {
        times.onConnected(100, 200, 10_000);
        times.onReceived(200, 10_100);
        times.onReceived(250, 10_200);
        assertThat(times.partAt(200).arrivalMillis())
                .as("written before the connection was made")
                .isEmpty();
        assertThat(times.partAt(250).arrivalMillis()).hasValue(10_200);
        times.onReceived(300, 12_000);
        times.onReceived(310, 12_010);
        times.onReceived(350, 12_100);
        assertThat(times.partAt(300).arrivalMillis())
                .as("the first after a silence")
                .isEmpty();
        assertThat(times.partAt(310).arrivalMillis()).isEmpty();
        assertThat(times.partAt(350).arrivalMillis()).hasValue(12_100);
    }

    @Test
    void beforeTheFirstPartNothingIsKnown() {
        times.onConnected(0, 0, 10_000);
        times.onReceived(100, 10_100);
        times.onReceived(200, 10_200);
        times.onReceived(300, 10_300);
        times.release(250);
        assertThat(times.partAt(150).arrivalMillis()).isEmpty();
        assertThat(times.partAt(250).arrivalMillis()).hasValue(10_300);
        assertThat(new ArrivalTimes().partAt(1).arrivalMillis())
                .as("of another process")
                .isEmpty();
    }
}
