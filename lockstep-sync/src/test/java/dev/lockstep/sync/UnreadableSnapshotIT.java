package dev.lockstep.sync;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A backup whose source begins to send snapshots that a restore cannot read, as after an upgrade of the server. */
@Tag("long")
class UnreadableSnapshotIT {

    private static final byte[] UNKNOWN_KEY = "c\6future\1v".getBytes(ISO_8859_1);

    private final List<String> events = new CopyOnWriteArrayList<>();
    private volatile boolean sendsUnknownKey;

    @TempDir
    Path folder;

    @Test
    void theLastGoodRunStaysAndTheBackupIsNotSound() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone()
                        .embeddedServer()
                        .config("rdbchecksum", "no")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between between = new Between(
                        source.primary().port(),
                        () -> Between.AS_IT_IS,
                        () -> sendsUnknownKey ? ModulesIT.adding("REDIS0010", UNKNOWN_KEY) : Between.AS_IT_IS)) {
            Backup backup = Backup.of(Deployment.parse("redis://127.0.0.1:" + between.port() + Copies.SLOW), folder)
                    .every(Duration.ofSeconds(1))
                    .keep(Duration.ofSeconds(1));
            Copies.fill(source, "order:", 50, 10);
            try (RunningBackup running = new RunningBackup(backup, folder)) {
                running.awaitMoment();
                sendsUnknownKey = true;
                await().atMost(RunningBackup.BOUND)
                        .untilAsserted(() -> assertThat(running.warnings)
                                .anyMatch(text -> text.contains("cannot restore") && text.contains("'future'")));
                // Retention runs meanwhile, and all but the latest restore point have expired.
                for (int i = 0; i < 4; i++) {
                    running.awaitMoment();
                }
            }
            assertThat(BackupState.of(folder).damage())
                    .singleElement()
                    .asString()
                    .contains("unreadable.rdb", "type byte 99");
            assertThat(folder.resolve("shard-0/unreadable.rdb")).isNotEmptyFile();

            // The source loses its backlog, so the last good run cannot be continued either.
            source.primary().restartEmpty();
            Copies.fill(source, "order:", 50, 10);
            Backup observed = backup.listener(new BackupListener() {
                @Override
                public void event(String text) {
                    events.add(text);
                }
            });
            assertThatThrownBy(observed::once)
                    .isInstanceOf(SyncException.class)
                    .hasMessageContaining("could not restore");
            assertThat(events).noneMatch(text -> text.contains("sound"));
            Restore.latest(folder).to(Copying.patient(target)).run();
            assertThat(Copies.count(target, "order:")).isEqualTo(50);

            sendsUnknownKey = false;
            assertThat(observed.once().damage()).isEmpty();
            assertThat(events).anyMatch(text -> text.contains("sound"));
        }
    }
}
