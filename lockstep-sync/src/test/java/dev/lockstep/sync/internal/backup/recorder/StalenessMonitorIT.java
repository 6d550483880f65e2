package dev.lockstep.sync.internal.backup.recorder;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.BackupListener;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.DocumentedUsers;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.Sync;
import dev.lockstep.sync.SyncSettings;
import dev.lockstep.sync.Way;
import dev.lockstep.sync.internal.copy.lifecycle.RunningCopy;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NetworkThreads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** The source of a backup is the target of a copy. The test supplies the time. */
@Tag("long")
class StalenessMonitorIT implements BackupListener {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final String SLOW = "?connectTimeout=5000ms&socketTimeout=5000ms";

    private final LocalDeployment target = LocalRedis.standalone().start();
    private final NetworkThreads threads = NetworkThreads.start();
    private final List<String> messages = new ArrayList<>();
    private Instant now = Instant.parse("2026-01-05T10:00:00Z");
    private ServerAccess access;
    private StalenessMonitor report;

    @TempDir
    Path folder;

    @BeforeEach
    void connect() throws IOException {
        access = ServerAccess.open(DocumentedUsers.create(target, "copier"), threads, "test");
        report = new StalenessMonitor(access, folder, this, System::nanoTime);
    }

    @AfterEach
    void close() {
        if (report != null) {
            report.close();
            access.close();
        }
        threads.close();
        target.close();
    }

    @Override
    public void event(String text) {
        messages.add(text);
    }

    @Override
    public void warning(String text) {
        messages.add(text);
    }

    private SyncSettings copyOf(LocalDeployment source) {
        return Sync.from(Deployment.parse(source.uri() + SLOW))
                .to(Deployment.parse(target.uri() + SLOW))
                .spool(folder.resolve("spool"));
    }

    private static Sync follow(SyncSettings settings) {
        Sync sync = settings.start();
        await().atMost(BOUND).until(() -> sync.progress().isInStep());
        return sync;
    }

    private String reasonAfter(int seconds) throws InterruptedException {
        for (int i = 0; i < seconds; i++) {
            now = now.plusSeconds(1);
            report.update(now, null, now);
        }
        return BackupState.staleReason(folder).orElse("");
    }

    @ParameterizedTest
    @EnumSource(names = {"PSYNC", "KEY_BY_KEY"})
    void onlyACopyThatStaysStoppedIsStale(Way way) throws Exception {
        try (LocalDeployment source =
                LocalRedis.standalone().config("repl-diskless-sync-delay", "0").start()) {
            source.primary().command("SET", "key", "1");
            SyncSettings settings = copyOf(source).way(way).existing(Existing.WIPE);
            follow(settings).close();
            assertThat(reasonAfter(19)).isEmpty();
            assertThat(report.update(now, null, now)).as("--once may end").isFalse();
            Sync restarted = follow(settings);
            try (restarted) {
                assertThat(reasonAfter(60)).isEmpty();
                source.primary().command("FLUSHALL");
                source.primary().command("SET", "later", "1");
                await().atMost(BOUND).until(() -> target.primary().command("GET", "later") != null);
            }
            assertThat(messages).isEmpty();
            assertThat(reasonAfter(21)).contains("its sync has stopped", "Start it again", "lockstep:ck:");

            report.close();
            report = new StalenessMonitor(access, folder, this, System::nanoTime);
            assertThat(reasonAfter(2)).as("after a restart of the backup").isNotEmpty();
            assertThat(reasonAfter(100)).isNotEmpty();

            try (Sync sync = settings.start()) {
                assertThat(sync.awaitInStep(BOUND)).isTrue();
                assertThat(reasonAfter(2)).isEmpty();
            }
            assertThat(reasonAfter(60)).as("finished").isEmpty();
            try (Sync sync = follow(settings)) {
                assertThat(sync.cutOver(Duration.ofSeconds(10), () -> true, step -> {})
                                .done())
                        .isTrue();
            }
            assertThat(reasonAfter(60)).as("cut over").isEmpty();
            assertThat((List<?>) target.primary().command("ACL", "LOG")).isEmpty();
        }
    }

    @Test
    void aStoppedMemberOfANamedCopyIsNamedUntilOneProcessTakesOver() throws Exception {
        try (LocalDeployment source = LocalRedis.cluster().shards(2).replicas(0).start()) {
            SyncSettings settings = copyOf(source).way(Way.KEY_BY_KEY).copyName("shop");
            Sync first = follow(settings.member(new Member(0, 2)));
            try (first) {
                follow(settings.member(new Member(1, 2))).close();
                assertThat(reasonAfter(30))
                        .contains("Start it again with --copy-name shop --member 1/2", "lockstep:ck:shop:");
            }
            Sync only = follow(settings);
            try (only) {
                assertThat(reasonAfter(30)).isEmpty();
            }
            assertThat(reasonAfter(30)).isNotEmpty();
            for (Object key : (List<?>) target.primary().command("KEYS", "lockstep:ck:shop:*")) {
                target.primary().command("DEL", key.toString());
            }
            assertThat(reasonAfter(2)).isEmpty();
        }
    }

    @Test
    void aMissingPermissionIsReportedOnceAndADamagedNoteIsReplaced() throws Exception {
        Files.writeString(folder.resolve(".stale"), "damaged");
        assertThat(reasonAfter(0)).contains("cannot be read");
        target.primary().command("ACL", "SETUSER", "copier", "-hgetall");
        assertThat(reasonAfter(4_000)).isEmpty();
        assertThat(messages).filteredOn(text -> text.contains("HGETALL")).hasSize(1);
    }

    @Test
    void aCrashLoopAndARefusedCheckDoNotHideAStoppedCopy() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start()) {
            follow(copyOf(source).way(Way.KEY_BY_KEY)).close();
        }
        String lease = MetadataKeys.UNNAMED.leaseOwnerKey();
        for (int start = 0; start < 6; start++) {
            target.primary().command("DEL", lease);
            reasonAfter(5);
            target.primary().command("SET", lease, "restarted", "EX", "600");
            reasonAfter(3);
        }
        assertThat(reasonAfter(1)).contains("has stopped");

        target.primary().command("ACL", "SETUSER", "copier", "-hgetall");
        assertThat(reasonAfter(60)).contains("has stopped");
        target.primary().command("ACL", "SETUSER", "copier", "+hgetall");
        assertThat(reasonAfter(60)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"9, false", "10, true"})
    void aCopyThatIsClosedLongAfterItHasCaughtUpIsAStoppedStandby(int minutes, boolean isStale) throws Exception {
        // Only this thread's clock jumps, so that no timeout of the copy ends.
        ThreadLocal<Duration> skipped = ThreadLocal.withInitial(() -> Duration.ZERO);
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("rename-command", "PSYNC \"\"")
                        .start();
                RunningCopy copy = RunningCopy.start(
                        Deployment.parse(source.uri() + SLOW),
                        Deployment.parse(target.uri() + SLOW),
                        new CopyOptions(),
                        new Clocks(() -> System.nanoTime() + skipped.get().toNanos(), System::currentTimeMillis))) {
            assertThat(copy.awaitInSync(BOUND)).isTrue();
            skipped.set(Duration.ofMinutes(minutes));
            copy.finish();
        }
        assertThat(reasonAfter(30).contains("has stopped")).isEqualTo(isStale);
    }

    @Test
    void theStoredRecordsOfAKilledCopyAreRead() throws Exception {
        restoreHash("lockstep:ck:{1bz}:lanes", "lanes.txt");
        assertThat(reasonAfter(30)).as("as an earlier release has left them").isEmpty();

        restoreHash("lockstep:ck:{1bz}", "slot.txt");
        assertThat(reasonAfter(30)).contains("its sync has stopped");
    }

    private void restoreHash(String key, String file) throws IOException {
        List<String> lines = Files.readAllLines(Path.of("src/test/resources/stored/fc2eb8cb", file));
        for (int i = 0; i < lines.size(); i += 2) {
            target.primary().command("HSET", key, lines.get(i), lines.get(i + 1));
        }
    }
}
