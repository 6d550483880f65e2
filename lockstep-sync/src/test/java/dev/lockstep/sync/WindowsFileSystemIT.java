package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.jimfs.Configuration;
import com.google.common.jimfs.Jimfs;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.FileSystem;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** sync, backup and restore on a file system that has Windows' names, has no POSIX modes, and cannot open a directory. */
class WindowsFileSystemIT {
    private static final Duration BOUND = Duration.ofSeconds(60);

    private final FileSystem windows = Jimfs.newFileSystem(Configuration.windows());
    private final LocalDeployment source = LocalRedis.standalone().start();
    private final LocalDeployment target = LocalRedis.standalone().start();

    @AfterEach
    void close() throws IOException {
        source.close();
        target.close();
        windows.close();
    }

    @Test
    void aSyncResumesFromItsSpool() throws Exception {
        SyncSettings settings = Sync.from(Deployment.parse(source.uri()))
                .to(Deployment.parse(target.uri()))
                .pinTarget(true)
                .spool(windows.getPath("C:\\lockstep-spool"));
        for (String value : new String[] {"first", "second"}) {
            source.primary().command("SET", "key", value);
            Copies.inStep(settings, BOUND).close();
            assertThat(target.primary().command("GET", "key")).isEqualTo(value);
        }
        assertThat(source.primary().command("INFO", "stats")).asString().contains("sync_full:1\r");
    }

    @Test
    void aBackupIsContinuedAndRestored() throws Exception {
        var folder = windows.getPath("C:\\backup");
        for (String key : new String[] {"first", "second"}) {
            source.primary().command("SET", key, "1");
            Backup.of(Deployment.parse(source.uri()), folder).pack(true).once();
        }

        Restore.latest(folder).to(Deployment.parse(target.uri())).run();

        assertThat(target.primary().command("EXISTS", "first", "second")).isEqualTo(2L);
    }
}
