package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A server has one pause for all its clients, and several cut-overs may rely on it. */
@Tag("long")
class SharedPauseIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final Duration HOLD = Duration.ofMinutes(5);

    @TempDir
    Path spool;

    private Sync copy(String name, LocalDeployment source, LocalDeployment target) throws InterruptedException {
        return Copies.inStep(
                Copies.slow(source, target, spool)
                        .copyName(name)
                        .include(name + ":*")
                        .leaveSourceOpen(true),
                BOUND);
    }

    private static LocalDeployment source() {
        LocalDeployment source = LocalRedis.standalone().start();
        source.primary().command("MSET", "a:1", "1", "b:1", "1");
        return source;
    }

    private static void assumeCountersOfPauses() {
        Releases.assumeRedis7("needs the counters of subcommands");
    }

    @Test
    void aFailedCutOverEndsOnlyAPauseThatIsItsOwn() throws InterruptedException {
        try (LocalDeployment source = source();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync first = copy("a", source, target);
                Sync second = copy("b", source, target)) {
            assumeCountersOfPauses();
            LocalServer primary = source.primary();
            List<String> steps = new ArrayList<>();
            for (int alone = 1; alone <= 2; alone++) { // the second time, the server has counted earlier pauses
                assertThat(second.cutOver(HOLD, () -> false, steps::add).done()).isFalse();
                assertThat(primary.calls("client|unpause")).isEqualTo(alone);
            }
            assertThat(steps).noneMatch(line -> line.contains("Not sending CLIENT UNPAUSE to"));

            // The other one pauses later, and then earlier.
            Proof overtaken = () -> !first.cutOver(HOLD, () -> true, line -> {}).done();
            assertThat(second.cutOver(HOLD, overtaken, steps::add).done()).isFalse();
            assertThat(second.cutOver(HOLD, () -> false, steps::add).done()).isFalse();
            assertThat(primary.calls("client|unpause")).isEqualTo(2);
            assertThat(steps)
                    .filteredOn(line -> line.contains("Not sending CLIENT UNPAUSE to"))
                    .hasSize(2);
            assertThat(second.cutOver(HOLD, () -> true, steps::add).done()).isTrue();
        }
    }

    @Test
    void aPauseThatOnlyAProxyHasConfirmedDoesNotCount() throws Exception {
        try (LocalDeployment source = source();
                LocalDeployment target = LocalRedis.standalone().start();
                Between proxy = new Between(
                        source.primary().port(),
                        () -> Between.exchange(
                                "*4\r\n$6\r\nCLIENT\r\n$5\r\nPAUSE\r\n$5\r\n10000\r\n$5\r\nWRITE",
                                "*2\r\n$6\r\nSELECT\r\n$1\r\n0"),
                        () -> Between.AS_IT_IS);
                Sync sync = Copies.inStep(
                        Sync.from(Deployment.parse(Copies.slow("redis://127.0.0.1:" + proxy.port())))
                                .to(Deployment.parse(Copies.slow(target.uri())))
                                .spool(spool),
                        BOUND)) {
            assertThatThrownBy(() -> sync.cutOver(Duration.ZERO, () -> true, line -> {}))
                    .hasMessageContaining("accepts writes although");
        }
    }

    @Test
    void aSecondPrimaryOfASentinelGroupCallsTheCutOverOff() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.sentinel()
                        .replicas(1)
                        .downAfter(Duration.ofSeconds(30))
                        .start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary().command("SET", "a:1", "1");
            LocalServer replica = source.replicas().get(0);
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool).way(Way.KEY_BY_KEY), BOUND)) {
                // The first step of a failover, of which the paused primary learns nothing.
                Proof promoting = () -> replica.command("REPLICAOF", "NO", "ONE") != null;
                assertThatThrownBy(() -> sync.cutOver(HOLD, promoting, line -> {}))
                        .hasMessageContaining("The source is failing over");
            }
        }
    }

    @Test
    void aCutOverWhosePauseAnotherClientHasEndedIsCalledOff() throws InterruptedException {
        try (LocalDeployment source = source();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = copy("a", source, target)) {
            assumeCountersOfPauses();
            Proof disturbed = () -> source.primary().command("CLIENT", "UNPAUSE") != null;
            assertThatThrownBy(() -> sync.cutOver(HOLD, disturbed, line -> {}))
                    .isInstanceOf(SyncException.class)
                    .hasMessageContaining("another client ended the write pause");
        }
    }
}
