package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.Run;
import dev.lockstep.doctor.BackupReport;
import dev.lockstep.doctor.Finding;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.internal.backup.archive.StaleMarkerFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupAgeOptionIT {

    @Test
    void textsThatABackupStoresInEnglishAreTranslated(@TempDir Path temp) throws IOException {
        Path folder = temp.resolve("backup");
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            Run.of("backup", "--from", server.uri(), "--dir", folder.toString(), "--once", "--after", "/bin/false");
        }
        StaleMarkerFile.write(
                folder,
                "the source has two primaries. This backup process reads from 10.0.0.2:1, so writes to 10.0.0.1:1 are not"
                        + " being copied. If your application uses 10.0.0.1:1, restart backup. Otherwise, make 10.0.0.1:1 a replica");
        BackupReport report = new BackupAgeOption().examine(folder);

        assertThat(report.upload().failure()).endsWith("exited with code 1");
        assertThat(report.upload().failureMessage().format(Locale.CHINESE)).matches("上传命令 '/bin/false .*' 的退出码为 1");
        Finding stale = report.findings().get(report.findings().size() - 1);
        assertThat(stale.seen()).isEqualTo("the backup is stale: the source has two primaries");
        assertThat(stale.cure()).startsWith("This backup process reads from 10.0.0.2:1");
        assertThat(stale.text().problem().format(Locale.CHINESE)).endsWith("因为 backup 读取的是 10.0.0.2:1");
        assertThat(stale.text().fix().format(Locale.CHINESE)).startsWith("如果应用使用 10.0.0.1:1");

        StaleMarkerFile.write(folder, "an earlier wording. Restart it");
        assertThat(new BackupAgeOption().examine(folder).findings())
                .last()
                .returns("the backup is stale: an earlier wording", Finding::seen)
                .returns("Restart it", Finding::cure);
    }
}
