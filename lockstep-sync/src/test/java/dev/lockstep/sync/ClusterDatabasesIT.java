package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.AtomicMigration;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Clusters with several databases, as Valkey 9 has them. */
@Tag("long")
@Timeout(240)
class ClusterDatabasesIT {

    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final int DATABASES = 3;

    @TempDir
    Path temp;

    @BeforeEach
    void requireDatabases() {
        assumeThat(LocalRedis.cluster().supportsClusterDatabases()).isTrue();
    }

    private static LocalRedis cluster(int shards) {
        return LocalRedis.cluster().shards(shards).replicas(0).clusterDatabases(DATABASES);
    }

    /** Runs each command 30 times, with a number for each {@code #}. */
    private static void write(LocalDeployment deployment, int database, String... commands) {
        try (Writer writer = new Writer(deployment)) {
            for (int i = 0; i < 30; i++) {
                for (String command : commands) {
                    String[] args = command.replace("#", "" + i).split(" ", -1);
                    writer.sendTo(args[1], "SELECT", "" + database);
                    writer.send(args);
                }
            }
        }
    }

    private static Map<String, String> contents(LocalDeployment deployment) {
        Map<String, String> all = Contents.of(deployment, DATABASES, 0);
        all.keySet().removeIf(key -> key.startsWith("0 " + MetadataKeys.PREFIX));
        return all;
    }

    private static void assertEndsEqual(Sync sync, LocalDeployment source, LocalDeployment target)
            throws InterruptedException {
        Copies.awaitInStep(sync, BOUND);
        Awaitility.await()
                .atMost(BOUND)
                .untilAsserted(() -> assertThat(contents(target)).isNotEmpty().isEqualTo(contents(source)));
    }

    @ParameterizedTest
    @EnumSource(names = {"PSYNC", "KEY_BY_KEY"})
    void aClusterIsCopiedAndVerified(Way way) throws Exception {
        try (LocalDeployment source = cluster(3).start();
                LocalDeployment target = cluster(2).start()) {
            write(source, 0, "SET a# zero");
            write(source, 2, "SET a# two EX 3600", "RPUSH b# x");
            Copies.inStep(Copies.slow(source, target, temp).way(way), BOUND).close();
            write(source, 2, "APPEND a# more", "MOVE b# 1");
            try (Sync sync = Copies.slow(source, target, temp).way(way).start()) {
                assertEndsEqual(sync, source, target);
                SourceSlotsIT.move(source, source.primary(0), source.primary(16_000), 0, 400);
                assertEndsEqual(sync, source, target);
            }
            Verify verify = Verify.between(Deployment.parse(source.uri()), Deployment.parse(target.uri()))
                    .patience(Duration.ofSeconds(2));
            assertThat(verify.run().differences()).isEmpty();
            write(target, 2, "SET a1 other");
            assertThat(verify.run().differences()).hasSize(1);
        }
    }

    @Test
    void commandsAcrossSlotsKeepTheirDatabase() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = cluster(2).start();
                Sync sync = Copies.inStep(Copies.slow(source, target, temp), BOUND)) {
            write(source, 0, "SET a# zero");
            write(
                    source,
                    2,
                    "SADD a# 1",
                    "SUNIONSTORE b# a# a0",
                    "RENAME b# c#",
                    "COPY c# d# DB 1",
                    "RPUSH e# x y",
                    "RPOPLPUSH e# f#");

            assertEndsEqual(sync, source, target);
            assertThat(source.primary().calls("DUMP")).isLessThan(10);
        }
    }

    @Test
    void anAtomicMoveOfSeveralDatabasesEndsEqual() throws Exception {
        try (MigratingCluster source = new MigratingCluster(cluster(3).replicas(1), 40);
                LocalDeployment target = cluster(2).start()) {
            write(source.redis, 2, "SET " + MigratingCluster.key(39, "#") + " two");
            try (Sync sync = Copies.inStep(Copies.slow(source.redis, target, temp), BOUND)) {
                write(source.redis, 2, "INCR " + MigratingCluster.STAYING_KEY); // so that the key counts stay equal
                source.to.command("INCR", MigratingCluster.STAYING_KEY);
                source.forth().start().complete();
                source.to.command("INCR", MigratingCluster.STAYING_KEY); // replicated without a SELECT

                assertEndsEqual(sync, source.redis, target);
            }
        }
    }

    @Test
    void anAtomicMoveOfSeveralDatabasesInTheTargetEndsEqual() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                MigratingCluster target = new MigratingCluster(cluster(2), 0)) {
            write(source, 2, "SET " + MigratingCluster.key(39, "#") + " two");
            try (Sync sync = Copies.inStep(Copies.slow(source, target.redis, temp), BOUND)) {
                AtomicMigration migration = target.forth().startHeld();
                write(source, 0, "INCR " + MigratingCluster.key(5, "#"));
                Awaitility.await()
                        .atMost(BOUND)
                        .until(() -> "1".equals(target.from.command("GET", MigratingCluster.key(5, "29"))));
                migration.complete();
                write(source, 0, "INCR " + MigratingCluster.key(5, "#"));

                assertEndsEqual(sync, source, target.redis);
            }
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"WIPE", "KEEP"})
    void aBackupRestoresIntoItsCluster(Existing existing) throws Exception {
        try (LocalDeployment redis = cluster(3).start()) {
            write(redis, 2, "SET a# two EX 3600");
            try (RunningBackup backup = new RunningBackup(RunningBackup.of(redis, temp), temp)) {
                backup.awaitMoment();
                write(redis, 1, "RPUSH a# one", "EXPIRE a# 3600");
                backup.awaitMoment();
            }
            Map<String, String> before = contents(redis);
            redis.primary(16_000).command("FLUSHALL");

            Restore.latest(temp)
                    .to(Deployment.parse(redis.uri()))
                    .with(settings -> settings.existing(existing))
                    .run();

            assertThat(contents(redis)).containsKeys("1 a1", "2 a1").isEqualTo(before);
        }
    }
}
