package dev.lockstep.client.internal.history;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Position;
import org.junit.jupiter.api.Test;

class UnknownHistoriesTest {
    @Test
    void aTokenWithALaterWriteNeedsALaterPositionOfThePrimary() {
        UnknownHistories histories = new UnknownHistories();
        PositionSamples samples = new PositionSamples();
        Position firstWrite = new Position("unknown", 10);
        Position laterWrite = new Position("unknown", 20);
        histories.add(firstWrite, 1);
        samples.add(2, new Position("primary", 100));

        histories.add(firstWrite, 3);
        assertThat(histories.substituteFor(firstWrite, samples)).isEqualTo(new Position("primary", 100));

        histories.add(laterWrite, 4);
        assertThat(histories.substituteFor(laterWrite, samples)).isNull();
        samples.add(5, new Position("primary", 200));
        assertThat(histories.substituteFor(laterWrite, samples)).isEqualTo(new Position("primary", 200));
    }
}
