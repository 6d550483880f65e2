package dev.lockstep.client.internal.primary;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LossOutcomeTest {

    @ParameterizedTest(name = "{0}, written {1}, ended {2}: {3}")
    @CsvSource(textBlock = """
            # kind,           written, ended, outcome,          fences
            READ,             false,   false, SEND_AGAIN,       false
            READ,             false,   true,  FORGET,           false
            READ,             true,    false, SEND_AGAIN,       false
            READ,             true,    true,  FORGET,           false
            REPEATABLE_WRITE, false,   false, SEND_AGAIN,       false
            REPEATABLE_WRITE, false,   true,  FORGET,           false
            REPEATABLE_WRITE, true,    false, FENCE_AND_REPEAT, true
            REPEATABLE_WRITE, true,    true,  FENCE_ONLY,       true
            OTHER_WRITE,      false,   false, SEND_AGAIN,       false
            OTHER_WRITE,      false,   true,  FORGET,           false
            OTHER_WRITE,      true,    false, FENCE_AND_FAIL,   true
            OTHER_WRITE,      true,    true,  FENCE_ONLY,       true
            """)
    void everyCase(LossOutcome.Kind kind, boolean written, boolean ended, LossOutcome outcome, boolean fences) {
        assertThat(LossOutcome.of(kind, written, ended)).isEqualTo(outcome);
        assertThat(outcome.needsFence()).isEqualTo(fences);
    }
}
