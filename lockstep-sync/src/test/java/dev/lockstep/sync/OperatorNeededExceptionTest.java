package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.SourceLostDataException;
import org.junit.jupiter.api.Test;

/** Failures as the API throws them. */
class OperatorNeededExceptionTest {

    @Test
    void aLossOfDataIsAFlagAndNoCause() {
        SyncException loss = SyncException.from(new SourceLostDataException("lost"));
        assertThat(loss).hasMessage("lost").hasNoCause();
        assertThat(loss.sourceLostData()).isTrue();
        assertThat(new SyncException("lost", loss).sourceLostData()).isTrue();
        assertThat(SyncException.from(new OperatorNeededException("other")).sourceLostData())
                .isFalse();
    }
}
