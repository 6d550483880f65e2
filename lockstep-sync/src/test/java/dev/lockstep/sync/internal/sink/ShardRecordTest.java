package dev.lockstep.sync.internal.sink;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.topology.SlotRange;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a target stores, written as text and read again. */
class ShardRecordTest {

    private static final ShardRecord RECORD = new ShardRecord(
            2,
            77,
            ShardRecord.Phase.COPY,
            "abc",
            1234,
            3,
            99,
            5,
            "f00",
            List.of(new SlotRange(0, 5), new SlotRange(9, 9)));

    @Test
    void aRecordIsReadAsItWasWritten() {
        assertThat(ShardRecord.parse(2, RECORD.toString(), OwnKeys.UNNAMED)).isEqualTo(RECORD);
        assertThat(ShardRecord.parse(2, RECORD.in(ShardRecord.Phase.DIVERGED).toString(), OwnKeys.UNNAMED)
                        .phase())
                .isEqualTo(ShardRecord.Phase.DIVERGED);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "x", "generation=1 phase=COPY", "generation=one phase=COPY history=a offset=1"})
    void whatIsNoRecordIsNotGuessed(String text) {
        assertThatThrownBy(() -> ShardRecord.parse(1, text, OwnKeys.UNNAMED))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContainingAll("source shard 1", "cannot be read", OwnKeys.PREFIX);
    }

    @Test
    void theEarlierOfTwoRecordsSaysFromWhereOnToGoOn() {
        ShardRecord latest = RECORD.in(ShardRecord.Phase.LIVE).copiedTo(0);
        ShardRecord earlier = latest.at("former", 1000, 1);
        assertThat(latest.earliestWith(latest)).isEqualTo(latest);
        assertThat(earlier.earliestWith(latest)).isEqualTo(earlier);
        assertThat(latest.earliestWith(earlier))
                .as("written by somebody who did not come to write the other")
                .isEqualTo(earlier);
        assertThat(latest.in(ShardRecord.Phase.BEHIND).earliestWith(latest).phase())
                .isEqualTo(ShardRecord.Phase.BEHIND);
        assertThat(latest.earliestWith(latest.in(ShardRecord.Phase.BEHIND)).phase())
                .isEqualTo(ShardRecord.Phase.BEHIND);
        assertThat(RECORD.copiedTo(5).earliestWith(RECORD).copiedTo()).isEqualTo(5);
    }

    @Test
    void whatTheStreamDoesNotBringBackIsCopiedAnew() {
        ShardRecord latest = RECORD.in(ShardRecord.Phase.LIVE);
        ShardRecord earlier = latest.at("abc", 1000, 3);
        assertThat(earlier.repaired().earliestWith(latest)).isEqualTo(earlier.repaired());
        assertThatThrownBy(() -> earlier.earliestWith(latest.repaired())).isInstanceOf(DivergenceException.class);
        assertThatThrownBy(() -> earlier.earliestWith(latest.owning(List.of())))
                .isInstanceOf(DivergenceException.class);
        assertThat(latest.earliestWith(latest.owning(List.of())).slots())
                .as("nothing was applied since")
                .isEmpty();
    }

    @Test
    void aCheckpointIsReadAsItWasWritten() {
        SlotCheckpoint checkpoint = new SlotCheckpoint(5, 123_456_789_012L);
        assertThat(SlotCheckpoint.parse(checkpoint.toString().getBytes(StandardCharsets.UTF_8), OwnKeys.UNNAMED))
                .isEqualTo(checkpoint);
        assertThat(SlotCheckpoint.parse(null, OwnKeys.UNNAMED)).isNull();
        assertThatThrownBy(() -> SlotCheckpoint.parse(new byte[] {'x'}, OwnKeys.UNNAMED))
                .hasMessageContaining("COPY:OFFSET");
        assertThat(OwnKeys.has(ByteBuffer.wrap(OwnKeys.UNNAMED.checkpoints(7).getBytes(StandardCharsets.UTF_8))))
                .isTrue();
        assertThat(OwnKeys.has(ByteBuffer.wrap("lockstep".getBytes(StandardCharsets.UTF_8))))
                .isFalse();
    }
}
