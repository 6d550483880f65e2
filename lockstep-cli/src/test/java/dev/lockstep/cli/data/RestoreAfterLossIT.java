package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** After a flush, a restore needs a choice, but a check of the backup does not. */
@Tag("long")
class RestoreAfterLossIT {

    @Test
    void theLatestRestorePointMustBeAskedFor(@TempDir Path temp) {
        String folder = temp.resolve("backup").toString();
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("repl-diskless-sync-delay", "0")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            String from = "--from=" + source.uri() + "?connectTimeout=5000ms";
            String to = "--to=" + target.uri() + "?connectTimeout=5000ms";
            source.primary().command("SET", "order", "1");
            assertThat(Run.of("backup", from, "--dir", folder, "--once").code()).isZero();
            source.primary().command("FLUSHALL");
            source.primary().command("SET", "health", "ok");
            assertThat(Run.of("backup", from, "--dir", folder, "--once").code()).isZero();

            Run refused = Run.of("restore", folder, to);
            assertThat(refused.code()).isEqualTo(1);
            assertThat(refused.err()).contains("--until before-flushall-", "--until latest");
            assertThat(Run.of("restore", folder, to, "--dry-run").err()).isEqualTo(refused.err());

            assertThat(Run.of("restore", folder, to, "--until=latest").code()).isZero();
            assertThat(target.primary().command("GET", "health")).isEqualTo("ok");

            target.flushAll();
            assertThat(Run.of("verify", folder, "--deep", from, to).out()).contains("EQUAL");
        }
    }
}
