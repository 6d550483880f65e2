package dev.lockstep.sync.internal.transfer.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotImport;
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
            List.of(new SlotRange(0, 5), new SlotRange(9, 9)),
            List.of());

    @Test
    void aRecordIsReadAsItWasWritten() {
        assertThat(ShardRecord.parse(2, RECORD.toString(), MetadataKeys.UNNAMED))
                .isEqualTo(RECORD);
        assertThat(ShardRecord.parse(
                                2, RECORD.withPhase(ShardRecord.Phase.DIVERGED).toString(), MetadataKeys.UNNAMED)
                        .phase())
                .isEqualTo(ShardRecord.Phase.DIVERGED);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "x", "generation=1 phase=COPY", "generation=one phase=COPY history=a offset=1"})
    void whatIsNoRecordIsNotGuessed(String text) {
        assertThatThrownBy(() -> ShardRecord.parse(1, text, MetadataKeys.UNNAMED))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContainingAll("shard record number 1", "Cannot parse", MetadataKeys.PREFIX);
    }

    @Test
    void theEarlierOfTwoRecordsSaysFromWhereOnToGoOn() {
        ShardRecord latest = RECORD.withPhase(ShardRecord.Phase.LIVE).withSnapshotPosition(0);
        ShardRecord earlier = latest.withPosition("former", 1000, 1);
        assertThat(latest.resumePointGiven(latest)).isEqualTo(latest);
        assertThat(earlier.resumePointGiven(latest)).isEqualTo(earlier);
        assertThat(latest.resumePointGiven(earlier))
                .as("written by somebody who did not come to write the other")
                .isEqualTo(earlier);
        assertThat(latest.withPhase(ShardRecord.Phase.BEHIND)
                        .resumePointGiven(latest)
                        .phase())
                .isEqualTo(ShardRecord.Phase.BEHIND);
        assertThat(latest.resumePointGiven(latest.withPhase(ShardRecord.Phase.BEHIND))
                        .phase())
                .isEqualTo(ShardRecord.Phase.BEHIND);
        assertThat(RECORD.withSnapshotPosition(5).resumePointGiven(RECORD).snapshotPosition())
                .isEqualTo(5);
    }

    @Test
    void whatTheStreamDoesNotBringBackIsCopiedAnew() {
        ShardRecord latest = RECORD.withPhase(ShardRecord.Phase.LIVE);
        ShardRecord earlier = latest.withPosition("abc", 1000, 3);
        assertThat(earlier.withRepairCounted().resumePointGiven(latest)).isEqualTo(earlier.withRepairCounted());
        assertThatThrownBy(() -> earlier.resumePointGiven(latest.withRepairCounted()))
                .isInstanceOf(DivergenceException.class);
        assertThatThrownBy(() -> earlier.resumePointGiven(latest.withSlots(List.of())))
                .isInstanceOf(DivergenceException.class);
        assertThat(latest.resumePointGiven(latest.withSlots(List.of())).slots())
                .as("nothing was applied since")
                .isEmpty();
    }

    @Test
    void aCheckpointIsReadAsItWasWritten() {
        SlotCheckpoint checkpoint = new SlotCheckpoint(5, 123_456_789_012L);
        assertThat(SlotCheckpoint.parse(checkpoint.toString().getBytes(StandardCharsets.UTF_8), MetadataKeys.UNNAMED))
                .isEqualTo(checkpoint);
        assertThat(SlotCheckpoint.parse(null, MetadataKeys.UNNAMED)).isNull();
        assertThatThrownBy(() -> SlotCheckpoint.parse(new byte[] {'x'}, MetadataKeys.UNNAMED))
                .hasMessageContaining("ID:OFFSET");
        assertThat(MetadataKeys.isMetadataKey(
                        ByteBuffer.wrap(MetadataKeys.UNNAMED.checkpointKey(7).getBytes(StandardCharsets.UTF_8))))
                .isTrue();
        assertThat(MetadataKeys.isMetadataKey(ByteBuffer.wrap("lockstep".getBytes(StandardCharsets.UTF_8))))
                .isFalse();
    }

    @Test
    void runningImportsAreAnOptionalField() {
        String stored = RECORD + " imports=one:node:7-7,9-20;two::30-40";

        ShardRecord read = ShardRecord.parse(RECORD.shardNumber(), stored, MetadataKeys.UNNAMED);

        assertThat(read.imports())
                .containsExactly(
                        new SlotImport("one", "node", List.of(new SlotRange(7, 7), new SlotRange(9, 20))),
                        new SlotImport("two", "", List.of(new SlotRange(30, 40))));
        assertThat(read).hasToString(stored);
        assertThat(RECORD.toString()).doesNotContain("imports");
    }
}
