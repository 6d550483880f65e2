package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.backup.archive.StaleMarkerFile;
import dev.lockstep.topology.Message;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What other processes learn of a backup from its folder. */
class BackupStateTest {

    @Test
    void theStoredReasonForAClosedSourceCanBeTranslated(@TempDir Path folder) throws IOException {
        Message reason = Message.of("sync.stale.closed");
        StaleMarkerFile.write(folder, reason.toString());

        assertThat(BackupState.staleReasonMessage(folder).map(read -> read.format(Locale.CHINA)))
                .contains(reason.format(Locale.CHINA))
                .get()
                .isNotEqualTo(reason.toString());
    }
}
