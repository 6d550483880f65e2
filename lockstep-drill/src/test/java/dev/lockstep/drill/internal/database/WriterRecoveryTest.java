package dev.lockstep.drill.internal.database;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class WriterRecoveryTest {
    private static final WriterRecovery COMEBACK = new WriterRecovery(List.of(5L, 9L, 7L), List.of(10L, 20L));

    @Test
    void aWriterIsBackAfterTwoTransactions() {
        assertThat(COMEBACK.countUnrecovered(List.of(7L, 10L, 7L))).isEqualTo(2);
        assertThat(COMEBACK.countUnrecovered(List.of(7L, 11L, 90L))).isZero();
    }

    @Test
    void theSlowestWriterWithoutACacheDecidesWhenPatienceEnds() {
        assertThat(COMEBACK.hasTimedOut(List.of(900L, 49L))).isFalse();
        assertThat(COMEBACK.hasTimedOut(List.of(40L, 50L))).isTrue();
    }
}
