package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The target's address leads to another deployment, while a copy runs or between two runs. */
class TargetIdentityIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    /** In slot 15495, so that the node with the lease stays empty. */
    private static final String THEIR_KEYS = "{a}order:";

    private final LocalDeployment source = LocalRedis.standalone().start();

    @TempDir
    Path spool;

    @BeforeEach
    void fillSource() {
        Copies.fill(source, "own:", 10, 1);
    }

    @AfterEach
    void stopSource() {
        source.close();
    }

    private SyncSettings copyTo(String uri) {
        return Sync.from(Deployment.parse(Copies.slow(source.uri())))
                .to(Deployment.parse(Copies.slow(uri)))
                .spool(spool);
    }

    @Tag("long")
    @Test
    void aRunningCopyRefusesAnotherSentinelGroup() throws InterruptedException {
        try (LocalDeployment target = LocalRedis.sentinel().replicas(1).start();
                LocalDeployment other = LocalRedis.sentinel().replicas(1).start();
                LocalEndpoint address = LocalEndpoint.to(target.sentinels().get(0))) {
            refuses(other, "redis-sentinel://" + address + "#mymaster", target, () -> {
                address.moveTo(other.sentinels().get(0));
                address.cutConnections();
                // The lease is renewed while both groups answer.
                LocalServer primary = target.primary();
                long renewals = primary.calls("pexpire");
                Awaitility.await().atMost(BOUND).until(() -> primary.calls("pexpire") >= renewals + 2);
            });
        }
    }

    @Tag("long")
    @Test
    void aRunningCopyRefusesAnotherClusterWhoseFirstShardIsEmpty() throws InterruptedException {
        try (LocalDeployment target = LocalRedis.cluster().replicas(0).start();
                LocalDeployment other = LocalRedis.cluster().replicas(0).start();
                LocalEndpoint address = LocalEndpoint.to(target.primary(0))) {
            refuses(other, "redis-cluster://" + address, target, () -> address.moveTo(other.primary(0)));
        }
    }

    @Tag("long")
    @Test
    void aRunningCopyRefusesTheFormerTargetOfAnotherCopy() throws InterruptedException {
        try (LocalDeployment target = LocalRedis.standalone().start();
                LocalDeployment other = LocalRedis.standalone().start();
                LocalEndpoint address = LocalEndpoint.to(target.primary())) {
            Copies.inStep(copyTo(other.uri()), BOUND).close();
            refuses(other, address.uri(), target, () -> address.moveTo(other.primary()));
        }
    }

    @Tag("long")
    @Test
    void aTieBetweenTwoGroupsPinsNeitherIfTheFirstHoldsKeys() {
        try (LocalDeployment target = LocalRedis.sentinel().replicas(1).start();
                LocalDeployment other = LocalRedis.sentinel().replicas(1).start()) {
            Copies.fill(other, THEIR_KEYS, 10, 1);
            String uri = "redis-sentinel://127.0.0.1:%d,127.0.0.1:%d#mymaster"
                    .formatted(
                            other.sentinels().get(0).port(),
                            target.sentinels().get(0).port());

            assertThatThrownBy(copyTo(uri)::start).hasMessageContaining("more than one deployment");
            assertThat(other.primary().command("DBSIZE")).isEqualTo(10L);
        }
    }

    private void refuses(LocalDeployment other, String uri, LocalDeployment target, Runnable moveAddress)
            throws InterruptedException {
        Copies.fill(other, THEIR_KEYS, 10, 1);
        try (Sync sync = Copies.inStep(copyTo(uri).existing(Existing.FAIL), BOUND)) {
            moveAddress.run();
            target.servers().forEach(LocalServer::kill);
            Copies.fill(source, "later:", 10, 1);

            Awaitility.await()
                    .atMost(BOUND)
                    .untilAsserted(() -> assertThatThrownBy(() -> sync.awaitInStep(Duration.ZERO))
                            .hasMessageContaining("is not the same server as before, and holds other data"));
        }
        assertThat(Copies.count(other, THEIR_KEYS)).isEqualTo(10);
        assertThat(Copies.count(other, "later:")).isZero();
    }

    @Test
    void aStoredPinRecognisesItsTargetAndTheEndOfItsCopy() throws InterruptedException, IOException {
        try (LocalDeployment target = LocalRedis.standalone().start();
                InputStream sample = getClass().getResourceAsStream("/stored/06b1a55e/target.pin")) {
            SyncSettings settings = copyTo(target.uri());
            Copies.inStep(settings, BOUND).close();
            Files.write(pinFile(), sample.readAllBytes());
            target.primary().command("MSET", "key", "1", MetadataKeys.UNNAMED.leaseEpochKey(), "920584286000000001");

            assertThatThrownBy(settings::start)
                    .hasMessageContaining("was handed to the application at 2027-01-09T07:19:10Z");
        }
    }

    @Test
    void aPinnedCopyRefusesAnotherServerUntilItsPinIsDeleted() throws InterruptedException, IOException {
        try (LocalDeployment target = LocalRedis.standalone().start();
                LocalDeployment other = LocalRedis.standalone().start();
                LocalEndpoint address = LocalEndpoint.to(target.primary())) {
            SyncSettings pinned = copyTo(address.uri());
            Copies.inStep(pinned, BOUND).close();
            Copies.fill(other, THEIR_KEYS, 10, 1);
            address.moveTo(other.primary());

            assertThatThrownBy(pinned::start)
                    .isInstanceOf(SyncException.class)
                    .hasMessageContainingAll(
                            "is not the target that this sync copied to before",
                            pinFile().toString());
            assertThat(pinned.preflight().obstacles())
                    .singleElement()
                    .asString()
                    .contains("is not the target that this sync copied to before");
            assertThat(other.primary().command("DBSIZE")).isEqualTo(10L);

            Files.writeString(pinFile(), "");
            assertThatThrownBy(pinned::start)
                    .isInstanceOf(SyncException.class)
                    .hasMessageContaining("Cannot read the target's pin");

            Files.delete(pinFile());
            Copies.inStep(pinned.existing(Existing.REPLACE), BOUND).close();
            assertThat(Copies.count(other, THEIR_KEYS)).isZero();
        }
    }

    private Path pinFile() throws IOException {
        try (Stream<Path> files = Files.list(spool)) {
            return files.filter(file -> file.toString().endsWith(".pin"))
                    .findFirst()
                    .orElseThrow();
        }
    }

    @Tag("long")
    @Test
    void thePinSurvivesRestartsFlushesAndFailoversOfTheTarget() throws InterruptedException {
        try (LocalDeployment target =
                        LocalRedis.standalone().config("appendonly", "yes").start();
                LocalDeployment replica = LocalRedis.standalone().start();
                LocalEndpoint address = LocalEndpoint.to(target.primary())) {
            LocalServer first = target.primary();
            LocalServer second = replica.primary();
            SyncSettings pinned = copyTo(address.uri()).existing(Existing.FAIL);
            Copies.inStep(pinned, BOUND).close();

            first.restart();
            Copies.inStep(pinned, BOUND).close();

            first.restartEmpty();
            Copies.inStep(pinned, BOUND).close();

            second.command("REPLICAOF", first.host(), Integer.toString(first.port()));
            Awaitility.await()
                    .atMost(BOUND)
                    .until(() -> String.valueOf(second.command("INFO", "replication"))
                            .contains("master_link_status:up"));
            first.kill();
            second.command("REPLICAOF", "NO", "ONE");
            address.moveTo(second);
            Copies.inStep(pinned, BOUND).close();

            second.command("FLUSHALL");
            second.command("SET", "written", "since");
            Copies.inStep(pinned.existing(Existing.REPLACE), BOUND).close();
            SyncIT.assertEqual(source, replica);
        }
    }

    @Tag("long")
    @Test
    void aPinnedMemberAcceptsAnEmptiedTargetThatAnotherMemberHasRefilled() throws InterruptedException {
        try (LocalDeployment cluster = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(cluster, "own:", 100, 1);
            SyncSettings pinned = Copies.slow(cluster, target, spool);
            new Members(pinned, 2).close();
            target.primary().restartEmpty();

            Copies.inStep(pinned.member(new Member(0, 2)), BOUND).close();
            Copies.inStep(pinned.member(new Member(1, 2)), BOUND).close();

            assertThat(Copies.count(target, "own:")).isEqualTo(100);
        }
    }
}
