package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** By default, a backup costs its source no keys, and deletes no data that exists nowhere else. */
@Tag("long")
class BackupSafetyIT {

    private final LocalDeployment source =
            LocalRedis.standalone().config("repl-diskless-sync-delay", "0").start();
    private final LocalServer server = source.primary();

    @TempDir
    Path folder;

    @AfterEach
    void stop() {
        source.close();
    }

    private Backup backup() {
        return RunningBackup.of(source, folder);
    }

    @Test
    void aBacklogThatWouldEvictKeysIsRefusedUnlessTheSourceEvictsAnyway() throws Exception {
        server.command("CONFIG", "SET", "repl-backlog-size", "6mb");
        server.command("CONFIG", "SET", "maxmemory", "12mb");
        server.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
        Copies.fill(source, "key:", 7_000, 1_000);

        assertThatThrownBy(backup()::once).hasMessageContainingAll("would evict keys", "--ignore-source-memory");
        assertThat(server.command("DBSIZE")).isEqualTo(7_000L);

        Copies.fill(source, "more:", 7_000, 1_000);
        assertThat(backup().once().latest()).isPresent();
    }

    @Test
    void theDataOfAReplacedServerStaysUntilItIsReleased() throws Exception {
        Backup backup = backup().keep(Duration.ofSeconds(1)).every(Duration.ofSeconds(1));
        Copies.fill(source, "order:", 300, 10);
        backup.once();
        server.restartEmpty();
        Copies.fill(source, "stranger:", 400, 10);
        for (int snapshot = 0; snapshot < 3; snapshot++) {
            backup.once();
        }

        List<BackupListing.Incident> incidents = BackupListing.of(folder).incidents();
        assertThat(incidents).singleElement().matches(BackupListing.Incident::pinned);
        String name = incidents.get(0).moment();
        assertThat(BackupState.staleReason(folder)).get().asString().contains("--release " + name);
        assertThatThrownBy(() -> Restore.latest(folder)).hasMessageContaining("--until " + name);
        Restore.named(folder, name)
                .to(Deployment.parse(Copies.slow(source.uri())))
                .with(settings -> settings.existing(Existing.KEEP))
                .run();
        assertThat(Copies.count(source, "order:")).isEqualTo(300);

        Backup.release(folder, name);
        backup.once();
        assertThat(BackupState.staleReason(folder)).isEmpty();
        assertThat(Restore.latest(folder).name()).isEmpty();
    }

    @Test
    void neitherARestartWithItsDataNorNewKeysReplaceAServer() throws Exception {
        Copies.fill(source, "job:", 300, 10);
        backup().once();
        server.kill();
        server.restart();
        backup().once();

        // As after repl-backlog-ttl, the same process has another replication ID.
        server.command("REPLICAOF", server.host(), "" + server.port());
        server.command("REPLICAOF", "NO", "ONE");
        server.command("CONFIG", "SET", "repl-backlog-size", "16384");
        server.command("FLUSHALL");
        Copies.fill(source, "next:", 300, 1_000);
        backup().once();

        assertThat(BackupListing.of(folder).incidents()).isEmpty();
        assertThat(BackupState.staleReason(folder)).isEmpty();
    }
}
