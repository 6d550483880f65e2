package dev.lockstep.spring.internal.connection;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.spring.internal.connection.ConnectionSelector.PipelineState;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ConnectionSelectorTest {

    @ParameterizedTest
    @CsvSource(textBlock = """
            # transaction, pipeline, after SELECT, exclusive connection is open, uses it
            false, NONE,      false, true,  false
            false, IDLE,      false, true,  false
            false, IN_FLIGHT, false, true,  false
            false, PINNED,    false, true,  true
            false, PINNED,    false, false, false
            false, NONE,      true,  true,  true
            false, IDLE,      true,  false, true
            true,  IN_FLIGHT, false, true,  true
            true,  PINNED,    false, false, true
            true,  NONE,      false, false, true
            """)
    void usesExclusive(boolean transaction, PipelineState pipeline, boolean selected, boolean open, boolean expected) {
        assertThat(ConnectionSelector.usesExclusive(transaction, pipeline, selected, open))
                .isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            # pipeline, native API exposed, may have calls in flight
            NONE,      true,  false
            IDLE,      false, false
            IDLE,      true,  true
            IN_FLIGHT, false, true
            PINNED,    false, false
            """)
    void mayHaveCallsInFlight(PipelineState pipeline, boolean nativeApiExposed, boolean expected) {
        assertThat(pipeline.mayHaveCallsInFlight(nativeApiExposed)).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            # cluster, has key, had transaction, native API exposed, next
            false, true,  false, false, IDLE
            false, true,  true,  false, PINNED
            false, false, true,  false, PINNED
            false, true,  true,  true,  IDLE
            true,  true,  true,  false, IN_FLIGHT
            true,  false, true,  false, IDLE
            """)
    void afterAwaitingCalls(
            boolean cluster, boolean hasKey, boolean hadTransaction, boolean nativeApiExposed, PipelineState next) {
        assertThat(PipelineState.afterAwaitingCalls(cluster, hasKey, hadTransaction, nativeApiExposed))
                .isEqualTo(next);
    }
}
