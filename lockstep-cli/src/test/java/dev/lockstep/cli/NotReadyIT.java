package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NotReadyIT {

    @TempDir
    Path spool;

    @Test
    void aServerThatIsNotReadyGivesExitCode4() {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target =
                        LocalRedis.cluster().shards(1).replicas(0).start()) {
            target.primary().command("CLUSTER", "DELSLOTS", "9000");

            Run run = Run.of("sync", "--from", source.uri(), "--to", target.uri(), "--spool", spool.toString());

            assertThat(run.out() + run.err()).contains("has no owner for slots 9000");
            assertThat(run.code()).isEqualTo(4);
        }
    }
}
