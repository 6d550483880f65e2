package dev.lockstep.format.internal.rdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.file.FuzzTarget;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.sync.internal.backup.load.OfflineChecks;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Snapshots that once ended a reader with something other than a refusal. */
class FuzzFindingsTest {

    @Test
    void aBrokenListOfTimedFieldsIsNamed(@TempDir Path folder) throws Exception {
        byte[] value = new RdbBytes().eight(1).string("short").bytes();
        byte[] snapshot = RdbBytes.of("REDIS0012")
                .value(RdbType.HASH_LISTPACK_EX, "cart", value)
                .end();

        try (VerifiedServerData data = FuzzTarget.read(folder.resolve("dump.rdb"), snapshot)) {
            assertThat(OfflineChecks.refusal(data)).contains("dump.rdb", "'cart'", "listpack");
        }
    }

    @Test
    void noRoomIsMadeForALengthThatCompressedBytesCannotGive() throws Exception {
        byte[] snapshot = RdbBytes.of("REDIS0010")
                .octets(245, 0xc3)
                .length(2)
                .length(Integer.MAX_VALUE)
                .octets(0, 'x')
                .end();
        RdbSplitter splitter = new RdbSplitter(SnapshotBytes.of(snapshot, 0, snapshot.length));
        splitter.next();

        assertThatThrownBy(() -> splitter.value().decodeString(Integer.MAX_VALUE))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContainingAll("declared length of 2,147,483,647 bytes", "function library");
    }
}
