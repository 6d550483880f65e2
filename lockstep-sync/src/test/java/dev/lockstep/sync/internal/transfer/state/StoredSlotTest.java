package dev.lockstep.sync.internal.transfer.state;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.state.CopyMetadata.Field;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** What an earlier release left in the hash of slot 0 of a target: a checkpoint, a canary with its record, and notes. */
class StoredSlotTest {

    @Test
    void itsRecordAndItsCheckpointAreRead() throws IOException {
        List<String> words = Files.readAllLines(Path.of("src/test/resources/stored/df8f11e3/slot.txt"));
        Map<String, String> hash = new HashMap<>();
        for (int i = 0; i < words.size(); i += 2) {
            hash.put(words.get(i), words.get(i + 1));
        }
        MetadataKeys own = MetadataKeys.named("shop");
        String field = TargetStore.checkpointField(1);

        assertThat(own.checkpointKey(0)).isEqualTo("lockstep:ck:shop:{1bz}");
        assertThat(hash).containsKeys(field + ":" + Field.LIVE, field + ":" + Field.EVICTED, Field.SOURCE.name());
        ShardRecord record = ShardRecord.parse(1, hash.get(field + ":sign:record"), own);
        assertThat(record.phase()).isEqualTo(ShardRecord.Phase.LIVE);
        assertThat(SlotCheckpoint.parse(hash.get(field).getBytes(US_ASCII), own))
                .isEqualTo(new SlotCheckpoint(record.copyId(), 44));
    }
}
