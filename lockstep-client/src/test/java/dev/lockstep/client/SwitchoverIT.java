package dev.lockstep.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.NetworkThreads;
import java.net.Socket;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What an application notices of a planned switchover: nothing, but that it takes a moment. */
class SwitchoverIT {

    /** A client that finds a primary silent while it holds writes back. */
    private static Lockstep impatient(LocalDeployment redis) {
        return Lockstep.builder(Deployment.parse(redis.uri()).toBuilder()
                        .socketTimeout(Duration.ofMillis(30))
                        .build())
                .connect();
    }

    private static NodeAddress at(LocalServer server) {
        return new NodeAddress(server.host(), server.port());
    }

    @Test
    void noCallFailsAndNoneIsLostWhileThePrimaryOfAGroupIsReplacedOnPurpose() throws Exception {
        try (LocalDeployment redis = LocalRedis.sentinel()
                        .password("s3cret")
                        .quickDemotion(true)
                        .start();
                Lockstep cache = impatient(redis)) {
            try (CountingLoad load = CountingLoad.of(4, cache)) {
                load.awaitCalls(500);
                Switchover there = cache.switchover();
                load.awaitCalls(500);
                Switchover back = cache.switchover(there.from().toString());
                load.awaitCalls(500);

                load.stop();
                assertThat(back.to()).isEqualTo(there.from());
                assertThat(at(redis.primary())).isEqualTo(back.to());
                assertThat(load.failures()).isEmpty();
                assertThat(load.lost()).isEmpty();
                assertThat(cache.stats().failovers()).isEqualTo(2);
                assertThat(cache.stats().rollbacks()).isZero();
                assertThat(cache.stats().writesLost()).isZero();
            }
            assertThatThrownBy(() -> cache.switchover(at(redis.primary()).toString()))
                    .isInstanceOf(SwitchoverException.class)
                    .hasMessageContaining("is already the primary of mymaster");
        }
    }

    @Tag("long")
    @Test
    void anotherLibraryIsDisconnectedInsteadOfGettingReadonlyAndNoCallOfLockstepFails() throws Exception {
        try (LocalDeployment redis = LocalRedis.sentinel().start();
                Lockstep cache = impatient(redis);
                NetworkThreads threads = NetworkThreads.start(2);
                TopologyWatcher watcher = TopologyWatcher.open(Deployment.parse(redis.uri()), threads.resources());
                Socket other =
                        new Socket(redis.primary().host(), redis.primary().port());
                CountingLoad load = CountingLoad.of(4, cache)) {
            other.setSoTimeout(60_000);
            load.awaitCalls(500);

            Switchover done = Switchover.run(watcher, null, step -> {
                if (step.startsWith("Writes are paused")) {
                    assertThatCode(() -> other.getOutputStream().write("INCR other\r\n".getBytes(US_ASCII)))
                            .doesNotThrowAnyException();
                }
            });
            load.awaitCalls(500);

            load.stop();
            assertThat(other.getInputStream().readAllBytes()).asString(US_ASCII).isEmpty();
            assertThat(done.remarks()).isEmpty();
            assertThat(load.failures()).isEmpty();
            assertThat(load.lost()).isEmpty();
        }
    }

    @Tag("long")
    @Test
    void noCallFailsIfTheSwitchoverWaitsForTheSentinels() throws Exception {
        try (LocalDeployment redis = LocalRedis.sentinel().start();
                Lockstep cache = Lockstep.connect(redis.uri());
                NetworkThreads threads = NetworkThreads.start(2);
                TopologyWatcher watcher = TopologyWatcher.open(Deployment.parse(redis.uri()), threads.resources());
                CountingLoad load = CountingLoad.of(4, cache)) {
            assumeTrue(
                    String.valueOf(redis.primary().command("CLIENT", "LIST")).contains("lib-name="), "needs Redis 7.2");
            load.awaitCalls(500);

            Switchover.run(watcher, null, Set.of(Switchover.Option.WAIT_FOR_SENTINELS), step -> {}, warning -> {});
            load.awaitCalls(500);

            load.stop();
            assertThat(load.failures()).isEmpty();
            assertThat(load.lost()).isEmpty();
        }
    }

    @Tag("long")
    @Test
    void noCallFailsAndNoneIsLostWhileAPrimaryOfAClusterIsReplacedOnPurpose() throws Exception {
        try (LocalDeployment redis = LocalRedis.cluster().password("s3cret").start();
                Lockstep cache = impatient(redis);
                CountingLoad load = CountingLoad.of(4, cache)) {
            load.awaitCalls(500);
            LocalServer old = redis.primary(0);
            LocalServer replica = redis.replicas(old).get(0);
            old.command("ACL", "SETUSER", "default", ">only-here");
            assertThatThrownBy(() -> cache.switchover(at(replica).toString()))
                    .isInstanceOf(SwitchoverException.class)
                    .hasMessageContainingAll("would be unable to authenticate", "acceptDifferences");
            Switchover done = cache.switchover(at(replica).toString(), true);
            load.awaitCalls(500);

            load.stop();
            assertThat(done.from()).isEqualTo(at(old));
            assertThat(redis.primary(0)).isEqualTo(replica);
            assertThat(load.failures()).isEmpty();
            assertThat(load.lost()).isEmpty();
            assertThat(cache.stats().rollbacks()).isZero();
            assertThat(cache.stats().writesLost()).isZero();
        }
    }
}
