package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Services whose failovers do not show as those of plain servers do. */
@Tag("long")
class HiddenFailoverIT {

    private static final Duration BOUND = Duration.ofSeconds(40);

    @TempDir
    Path spool;

    private SyncSettings copy(String from, String to) {
        return Sync.from(Deployment.parse(Copies.slow(from)))
                .to(Deployment.parse(Copies.slow(to)))
                .spool(spool);
    }

    @Test
    void theTargetGetsTheWritesBackThatItsFailoverHasLost() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().replicas(1).start();
                LocalEndpoint service =
                        LocalEndpoint.like(EndpointKind.REDIS_CLOUD).start(target.primary())) {
            Copies.fill(source, "key:", 20, 10);
            LocalServer successor = target.replicas().get(0);
            LocalServer former = target.primary();
            try (Sync sync = Copies.inStep(copy(source.uri(), service.uri()), BOUND)) {
                await().atMost(BOUND).until(() -> successor.command("DBSIZE").equals(former.command("DBSIZE")));
                successor.command("REPLICAOF", "NO", "ONE");
                source.primary().command("SET", "lost", "1");
                await().atMost(BOUND).until(() -> former.command("GET", "lost") != null);
                service.moveTo(successor);
                source.primary().command("SET", "later", "1");
                await().atMost(BOUND)
                        .until(() ->
                                successor.command("EXISTS", "lost", "later").equals(2L));
                Copies.awaitInStep(sync, BOUND);
            }
        }
    }

    @Test
    void aSourceThatComesBackWithFewKeysDoesNotEmptyTheTarget() throws InterruptedException {
        try (LocalDeployment full = LocalRedis.standalone().start();
                LocalDeployment empty = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                LocalEndpoint service =
                        LocalEndpoint.like(EndpointKind.REDIS_CLOUD).start(full.primary())) {
            Copies.fill(full, "key:", 2_000, 10);
            Copies.fill(empty, "key:", 1, 10);
            try (Sync sync =
                    Copies.inStep(copy(service.uri(), target.uri()).checkInterval(Duration.ofMillis(100)), BOUND)) {
                service.moveTo(empty.primary());
                await().atMost(BOUND)
                        .untilAsserted(() -> assertThatThrownBy(() -> sync.awaitInStep(Duration.ofMillis(100)))
                                .isInstanceOfSatisfying(
                                        SyncException.class,
                                        e -> assertThat(e.sourceLostData()).isTrue()));
            }
            assertThat(Copies.count(target, "key:")).isEqualTo(2_000);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"source", "target"})
    void aCutOverNoticesThatAnAddressHasMovedAwayFromItsOpenConnections(String side) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment successor = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                LocalEndpoint from = LocalEndpoint.to(source.primary());
                // Such a target has no replicas to wait for.
                LocalEndpoint to =
                        LocalEndpoint.like(EndpointKind.PLAIN).refuse("WAIT").start(target.primary())) {
            Copies.fill(source, "key:", 10, 10);
            try (Sync sync = Copies.inStep(copy(from.uri(), to.uri()).writesStopped(true), BOUND)) {
                Proof moving = () -> {
                    (side.equals("source") ? from : to).moveTo(successor.primary());
                    return true;
                };
                assertThatThrownBy(() -> sync.cutOver(Duration.ZERO, moving, line -> {}))
                        .hasMessageContainingAll("The " + side + " address ", "points to a different primary");
            }
        }
    }

    @Test
    void aTargetWithReplicasThatRefusesWaitIsNamed() {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().replicas(1).start()) {
            Copies.fill(source, "key:", 10, 10);
            target.primary().command("ACL", "SETUSER", "default", "-wait");
            assertThatThrownBy(() -> Copies.inStep(copy(source.uri(), target.uri()), BOUND)
                            .close())
                    .hasMessageContaining("rejected WAIT");
        }
    }
}
