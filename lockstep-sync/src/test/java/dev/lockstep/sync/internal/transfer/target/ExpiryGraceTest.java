package dev.lockstep.sync.internal.transfer.target;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import org.junit.jupiter.api.Test;

class ExpiryGraceTest {

    @Test
    void graceIsTakenBack() {
        assertThat(ExpiryGrace.withoutGrace(ExpiryGrace.withGrace(1_800_000_000_000L)))
                .isEqualTo(1_800_000_000_000L);
        assertThat(ExpiryGrace.withoutGrace(1_800_000_000_000L)).isEqualTo(1_800_000_000_000L);
        assertThatThrownBy(() -> ExpiryGrace.withGrace(ExpiryGrace.GRACE_MILLIS))
                .isInstanceOf(OperatorNeededException.class);
    }

    @Test
    void aTimeThatMeansNeverStaysAsItIs() {
        long never = 1_800_000_000_000L + (1L << 53) - 1;

        assertThat(ExpiryGrace.withGrace(never)).isEqualTo(never);
        assertThat(ExpiryGrace.withoutGrace(never)).isEqualTo(never);
    }
}
