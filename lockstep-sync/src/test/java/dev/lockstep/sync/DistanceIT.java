package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Copies and backups of servers that are far away. The URIs set no timeout. */
class DistanceIT {

    private static final Duration BOUND = Duration.ofSeconds(120);

    @TempDir
    Path folder;

    private static LocalDeployment start(int shards) {
        return shards == 0
                ? LocalRedis.standalone().links(true).start()
                : LocalRedis.cluster().shards(shards).replicas(0).links(true).start();
    }

    /** Counters that are often renewed in their last moments, and a steady flow of new ones: about 1,500 commands a second. */
    private static final class Counters implements AutoCloseable {
        private static final int RENEWED = 300;

        private final Writer writer;
        private final CompletableFuture<Void> running = new CompletableFuture<>();
        private final Thread thread = new Thread(this::run, "counters");
        private volatile boolean stopped;

        Counters(Writer writer) {
            this.writer = writer;
            thread.start();
        }

        private void run() {
            try {
                Random random = new Random(1);
                for (int round = 0; !stopped; round++) {
                    for (int i = 0; i < 5; i++) {
                        count("renewed:" + random.nextInt(RENEWED), "1000");
                    }
                    count("new:" + round, "600000");
                    count("new too:" + round, "600000");
                    Thread.sleep(10);
                }
                // If the target has restarted a counter from zero, the comparison must see that before the counter
                // expires.
                IntStream.range(0, RENEWED).forEach(i -> writer.send("PERSIST", "renewed:" + i));
                writer.flush();
                running.complete(null);
            } catch (InterruptedException | RuntimeException e) {
                running.completeExceptionally(e);
            }
        }

        private void count(String key, String millis) {
            writer.send("INCR", key);
            writer.send("PEXPIRE", key, millis);
        }

        @Override
        public void close() {
            stop();
        }

        void stop() {
            stopped = true;
            running.join();
        }
    }

    private static void awaitUnits(Sync sync, long more) {
        long goal = units(sync) + more;
        Awaitility.await().atMost(BOUND).until(() -> units(sync) >= goal);
    }

    private static long units(Sync sync) {
        return sync.progress().lanes().stream()
                .mapToLong(SyncProgress.Lane::units)
                .sum();
    }

    private void isLiveAndEqualAlsoAfterARestart(int sourceShards, int toSource, int targetShards, int toTarget)
            throws InterruptedException {
        try (LocalDeployment source = start(sourceShards);
                LocalDeployment target = start(targetShards);
                Writer writer = new Writer(source);
                Counters counters = new Counters(writer)) {
            source.distance(Duration.ofMillis(toSource));
            target.distance(Duration.ofMillis(toTarget));
            SyncSettings settings = Copies.between(source, target, folder);
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                awaitUnits(sync, 1_000);
            }
            try (Sync sync = settings.start()) {
                awaitUnits(sync, 1_000);
                Copies.awaitInStep(sync, BOUND);
                awaitUnits(sync, 3_000);
                counters.stop();
                Copies.awaitInStep(sync, BOUND);
                source.distance(Duration.ZERO);
                target.distance(Duration.ZERO);
                SyncIT.assertEqual(source, target);
            }
            assertThat(Copies.fullCopies(source.primaries()))
                    .isEqualTo("sync_full:1".repeat(source.primaries().size()));
        }
    }

    @Test
    @Tag("long")
    void aFarCopyIsLiveAndEqualAlsoAfterARestart() throws InterruptedException {
        isLiveAndEqualAlsoAfterARestart(0, 30, 0, 80);
    }

    @ParameterizedTest(name = "{0} shards at {1} ms to {2} shards at {3} ms")
    @Tag("full")
    @CsvSource({"0, 150, 0, 0", "3, 30, 3, 30", "3, 150, 3, 150", "0, 300, 3, 300"})
    void atAnyDistance(int sourceShards, int toSource, int targetShards, int toTarget) throws InterruptedException {
        isLiveAndEqualAlsoAfterARestart(sourceShards, toSource, targetShards, toTarget);
    }

    @Test
    @Tag("long")
    void aKeyThatIsRenamedDuringTheScanGetsItsTrueTime() throws InterruptedException {
        int keys = 20_000;
        try (LocalDeployment source = start(0);
                LocalDeployment target = start(0);
                Writer writer = new Writer(source)) {
            IntStream.range(0, keys).forEach(i -> writer.send("SET", "key:" + i, "value", "EX", "3600"));
            writer.flush();
            target.distance(Duration.ofMillis(30));
            try (Sync sync = Copies.between(source, target, folder).start()) {
                Awaitility.await()
                        .atMost(BOUND)
                        .pollInterval(Duration.ofMillis(5))
                        .until(() -> target.primary().calls("pexpireat") > 0);
                IntStream.range(0, 500).forEach(i -> writer.send("RENAME", "key:" + i, "renamed:" + i));
                writer.flush();
                Copies.awaitInStep(sync, BOUND);
                target.distance(Duration.ZERO);
                SyncIT.assertEqual(source, target);
            }
        }
    }

    /** Before Redis 7.0 a server reports only the time left, to which the copy adds that server's clock. */
    @Test
    @Tag("full")
    void noKeyExpiresEarlierByTheDistance() throws InterruptedException {
        long time = 4_000_000_000_000L;
        String readTime = "local left = redis.call('PTTL', 'key') local now = redis.call('TIME')"
                + " return left + now[1] * 1000 + math.ceil(now[2] / 1000)";
        try (LocalDeployment source = start(0);
                LocalDeployment target = start(0)) {
            source.primary().command("SET", "key", "value");
            source.primary().command("PEXPIREAT", "key", Long.toString(time));
            target.distance(Duration.ofMillis(120));
            Copies.inStep(Copies.between(source, target, folder), BOUND).close();
            assertThat((Long) target.primary().command("EVAL", readTime, "0")).isBetween(time - 5, time + 60_000);
        }
    }

    @Test
    @Tag("full")
    void aCopyThatDoesNotKeepUpSaysSo() throws InterruptedException {
        try (LocalDeployment source = start(0);
                LocalDeployment target = start(3);
                Writer writer = new Writer(source)) {
            writer.send("SET", "a", "value");
            writer.flush();
            target.distance(Duration.ofMillis(120));
            try (Sync sync = Copies.inStep(Copies.between(source, target, folder), BOUND)) {
                Awaitility.await().atMost(BOUND).until(() -> {
                    writer.send("RENAME", "a", "b");
                    writer.send("RENAME", "b", "a");
                    return sync.progress().lanes().get(0).problem().contains("cross-slot");
                });
                assertThat(sync.progress().lanes().get(0).isHindered()).isFalse();
            }
        }
    }

    @Test
    @Tag("full")
    void aFarClusterHasExactMomentsAndIsRestoredFarAway() throws InterruptedException {
        try (LocalDeployment source = start(3);
                LocalDeployment target = start(3)) {
            try (Writer writer = new Writer(source)) {
                IntStream.range(0, 2_000).forEach(i -> writer.send("SET", "key:" + i, "value", "EX", "3600"));
            }
            List<LocalDeployment> both = List.of(source, target);
            both.forEach(side -> side.distance(Duration.ofMillis(400)));
            Backup backup = Backup.of(Deployment.parse(source.uri()), folder);
            try (RunningBackup running = new RunningBackup(backup, folder)) {
                running.awaitMoment();
                backup.moment("marked");
                assertThat(running.warnings).isEmpty();
            }
            if (Releases.knows(source, "CLIENT|PAUSE")) { // Redis 6 counts no subcommands
                assertThat(source.primaries().get(0).calls("client|pause")).isPositive();
            }
            Restore.named(folder, "marked").to(Deployment.parse(target.uri())).run();
            both.forEach(side -> side.distance(Duration.ZERO));
            SyncIT.assertEqual(source, target);
        }
    }
}
