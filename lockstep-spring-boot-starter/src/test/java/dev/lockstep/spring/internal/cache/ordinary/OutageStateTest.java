package dev.lockstep.spring.internal.cache.ordinary;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.spring.internal.cache.ordinary.OutageState.Action;
import dev.lockstep.spring.internal.cache.ordinary.OutageState.Cause;
import dev.lockstep.spring.internal.cache.ordinary.OutageState.Operation;
import dev.lockstep.spring.internal.cache.ordinary.OutageState.Phase;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OutageStateTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # cause        | phase     | the key            | read         | fill         | update
            NONE           | ENDED     | clean              | SEND_BRIEFLY | SEND_BRIEFLY | SEND
            NONE           | ENDED     | clearing           | SKIP         | SEND_BRIEFLY | SEND_BRIEFLY
            NO_PRIMARY     | WAITING   | clean              | SEND_BRIEFLY | SEND_BRIEFLY | SEND
            NO_PRIMARY     | WAITING   | clean, replica     | SEND_BRIEFLY | SEND_BRIEFLY | SEND
            NO_PRIMARY     | WAITING   | dirty, replica     | SKIP         | SKIP         | SKIP
            NO_PRIMARY     | WAITING   | clearing, replica  | SKIP         | SEND_BRIEFLY | SEND_BRIEFLY
            NO_PRIMARY     | REPAIRING | dirty              | SKIP         | SEND_BRIEFLY | SEND
            UNREACHABLE    | WAITING   | clean              | SKIP         | SKIP         | SKIP
            UNREACHABLE    | WAITING   | clean, replica     | SEND_BRIEFLY | SKIP         | SKIP
            UNREACHABLE    | WAITING   | dirty, replica     | SKIP         | SKIP         | SKIP
            UNREACHABLE    | WAITING   | clearing, replica  | SKIP         | SKIP         | SKIP
            UNREACHABLE    | REPAIRING | clean              | SKIP         | SEND_BRIEFLY | SEND
            UNREACHABLE    | REPAIRING | dirty, clearing    | SKIP         | SEND_BRIEFLY | SEND_BRIEFLY
            UNREACHABLE    | ENDED     | clean, replica     | SEND_BRIEFLY | SEND_BRIEFLY | SEND
            REFUSING       | WAITING   | clean              | SEND_BRIEFLY | SKIP         | SKIP
            REFUSING       | WAITING   | dirty              | SKIP         | SKIP         | SKIP
            REFUSING_LATER | WAITING   | clean              | SEND_BRIEFLY | SKIP         | SKIP
            REFUSING_LATER | REPAIRING | clean              | SEND_BRIEFLY | SEND_BRIEFLY | SEND
            """)
    void decides(Cause cause, Phase phase, String key, Action read, Action fill, Action update) {
        OutageState state = new OutageState(cause, phase);

        assertThat(Stream.of(Operation.READ, Operation.FILL, Operation.UPDATE))
                .map(operation -> state.decide(
                        operation, key.contains("dirty"), key.contains("clearing"), key.contains("replica")))
                .containsExactly(read, fill, update);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # cause        | after no answer | after a refusal
            NO_PRIMARY     | UNREACHABLE     | REFUSING
            UNREACHABLE    | UNREACHABLE     | REFUSING_LATER
            REFUSING       | UNREACHABLE     | REFUSING
            REFUSING_LATER | UNREACHABLE     | REFUSING_LATER
            """)
    void aFailureChangesOnlyTheCause(Cause cause, Cause afterNoAnswer, Cause afterRefusal) {
        for (Phase phase : Phase.values()) {
            OutageState state = new OutageState(cause, phase);

            assertThat(state.afterNoAnswer()).isEqualTo(new OutageState(afterNoAnswer, phase));
            assertThat(state.afterRefusal()).isEqualTo(new OutageState(afterRefusal, phase));
        }
    }
}
