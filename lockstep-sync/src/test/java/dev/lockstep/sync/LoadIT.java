package dev.lockstep.sync;

import static dev.lockstep.sync.ServerFolders.load;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.SyncProgress.Phase;
import dev.lockstep.topology.internal.KeySlot;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The files of real servers, loaded into other deployments. */
@Tag("long")
class LoadIT {

    @TempDir
    Path folder;

    private static LocalDeployment cluster(int shards) {
        return LocalRedis.cluster().shards(shards).replicas(0).start();
    }

    @ParameterizedTest
    @ValueSource(strings = {"yes", "no"})
    void anAppendOnlyFolderGoesIntoACluster(String preamble) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("aof-use-rdb-preamble", preamble)
                        .start();
                LocalDeployment target = cluster(3);
                Writer writer = new Writer(source)) {
            DataSet.write(writer, 0);
            ServerFolders.rewrite(source.primary());
            DataSet.write(writer, 1);
            DataSet.cross(writer);
            DataSet.change(writer);

            LoadResult result = load(target, ServerFolders.of(source)).run();

            SyncIT.assertEqual(source, target);
            assertThat(result.targetKeys()).isEqualTo(source.primary().command("DBSIZE"));
            assertThat(Copies.count(target, MetadataKeys.PREFIX)).isZero();
        }
    }

    @Test
    void theShardsOfAClusterGoIntoOneServerAlthoughSlotsMovedBothWays() throws InterruptedException {
        try (LocalDeployment source = cluster(3);
                LocalDeployment target = LocalRedis.standalone().start()) {
            List<LocalServer> shards = List.of(source.primary(0), source.primary(8000), source.primary(16383));
            Copies.fill(source, "flushed:", 300, 10);
            shards.get(2).command("FLUSHALL");
            try (Writer writer = new Writer(source)) {
                DataSet.write(writer, 0);
                DataSet.write(writer, 1);
            }
            ServerFolders.rewrite(shards.get(1));
            source.moveSlots(shards.get(0), shards.get(2), 0, 300).run();
            source.moveSlots(shards.get(2), shards.get(0), 16000, 16300).run();
            try (Writer writer = new Writer(source)) {
                DataSet.change(writer);
            }

            assertThat(load(target, source.directory()).run().files()).hasSize(3);

            SyncIT.assertEqual(source, target);
        }
    }

    @Test
    void serversThatAreLoadedSideBySideDoNotMixTheLargeValuesOfOneSlot() throws InterruptedException {
        try (LocalDeployment one = LocalRedis.standalone().start();
                LocalDeployment other = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone()
                        .config("proto-max-bulk-len", "1mb")
                        .start()) {
            String fill =
                    "for i = 1, 20000 do redis.call('SADD', KEYS[1], redis.sha1hex(KEYS[1] .. i) .. redis.sha1hex(i)) end";
            for (int i = 0; i < 6; i++) {
                (i % 2 == 0 ? one : other).primary().command("EVAL", fill, "1", "{slot}" + i);
            }

            load(target, ServerFolders.snapshot(one), ServerFolders.snapshot(other))
                    .run();

            for (int i = 0; i < 6; i++) {
                assertThat(target.primary().command("SCARD", "{slot}" + i)).isEqualTo(20_000L);
            }
        }
    }

    @Test
    void fieldsThatWereRenewedInTimeSurvive() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start()) {
            LocalServer server = source.primary();
            assumeTrue(String.valueOf(server.command("COMMAND", "INFO", "HPEXPIRE"))
                    .contains("hpexpire"));
            for (int i = 0; i < 1200; i++) {
                server.command("HSET", "large", "field " + i, "1");
                server.command("HEXPIRE", "large", "600", "FIELDS", "1", "field " + i);
            }
            server.command("HSET", "small", "renewed", "5", "gone", "5");
            server.command("HPEXPIRE", "small", "5000", "FIELDS", "2", "renewed", "gone");
            ServerFolders.rewrite(server);
            server.command("HINCRBY", "small", "renewed", "1");
            server.command("HEXPIRE", "small", "600", "FIELDS", "1", "renewed");
            server.command("RENAME", "large", "renamed");
            Awaitility.await()
                    .atMost(Duration.ofSeconds(60))
                    .until(() -> server.command("HGET", "small", "gone") == null);

            try (LocalDeployment target = cluster(3)) {
                load(target, ServerFolders.of(source)).run();

                assertThat(target.primary(KeySlot.of("small".getBytes(StandardCharsets.UTF_8)))
                                .command("HGET", "small", "renewed"))
                        .isEqualTo("6");
                SyncIT.assertEqual(source, target);
            }
        }
    }

    @Test
    void aFailoverOfTheTargetBeginsTheLoadAnew() throws Exception {
        String[] commands = new String[20_000];
        Arrays.fill(commands, "APPEND counted " + "x".repeat(50));
        Path file = Files.write(folder.resolve("appendonly.aof"), ServerFolders.commands(commands));
        try (LocalDeployment target = LocalRedis.sentinel().start()) {
            LocalServer first = target.primary();
            LoadResult result = load(target, file)
                    .with(settings -> settings.keysPerSecond(10_000))
                    .listener(new LoadListener() {
                        @Override
                        public void progress(Phase phase, long bytes, long of) {
                            if (first.isAlive() && phase == Phase.LOAD && bytes > of / 2) {
                                first.kill();
                            }
                        }
                    })
                    .run();

            assertThat(result.warnings()).anyMatch(warning -> warning.startsWith("Restarting the load"));
            assertThat(target.primary().command("STRLEN", "counted")).isEqualTo(50L * commands.length);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"noeviction", "allkeys-lru"})
    void aTargetThatIsTooSmallIsRefused(String policy) {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone()
                        .config("appendonly", "no")
                        .config("maxmemory", "4mb")
                        .config("maxmemory-policy", policy)
                        .start()) {
            Copies.fill(source, "key:", 8_000, 1_000);

            assertThatThrownBy(load(target, ServerFolders.snapshot(source))::run)
                    .hasMessageContaining("maxmemory")
                    .hasMessageContaining("The target is unchanged");
        }
    }
}
