package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.ReadFrom;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Which replica answers, with {@code preferReplicas}. */
@Tag("long")
@Timeout(120)
class ReplicaPreferenceIT {

    private static final Duration BOUND = Duration.ofSeconds(30);
    private static final int READS = 20;

    private static Lockstep connect(LocalDeployment redis, String preference) {
        return Lockstep.builder(redis.uri()).preferReplicas(preference).connect();
    }

    /** Waits until the client has links to all replicas, and the server then answers this many of {@link #READS} reads. */
    private static void awaitShare(Lockstep cache, LocalServer server, int expected) {
        cache.primary().writing(Durability.allReplicas()).sync().set("price", "1");
        await().atMost(BOUND).until(() -> answeredBy(cache, server) == expected);
    }

    private static long answeredBy(Lockstep cache, LocalServer server) {
        long before = server.calls("get");
        for (int i = 0; i < READS; i++) {
            assertThat(cache.newSession().session().sync().get("price")).isEqualTo("1");
        }
        return server.calls("get") - before;
    }

    @Test
    void aSubnetOrAPatternSelectsByHost() {
        try (LocalDeployment redis = LocalRedis.sentinel().replicas(2).start()) {

            LocalServer near = redis.replicas().get(0);
            LocalServer other = redis.replicas().get(1);
            Deployment deployment = Deployment.parse(redis.uri()).toBuilder()
                    .addressTranslation(
                            node -> node.port() == other.port() ? new NodeAddress("localhost", node.port()) : node)
                    .build();
            Map.of(" Subnet: 10.0.0.0/8, 127.0.0.1/32", READS, "regex:local.*", 0, "subnet:10.0.0.0/8", READS / 2)
                    .forEach((preference, share) -> {
                        try (Lockstep cache = Lockstep.builder(deployment)
                                .preferReplicas(preference)
                                .connect()) {
                            awaitShare(cache, near, share);
                        }
                    });
            try (Lockstep cache = Lockstep.builder(deployment)
                    .preferReplicas(ReadFrom.subnet("127.0.0.1/32"))
                    .connect()) {
                awaitShare(cache, near, READS);
                near.kill();
                assertThat(answeredBy(cache, other)).isEqualTo(READS);
            }
        }
    }

    @Test
    void lowestLatencyFollowsTheNetworkAndNeverReturnsAStaleValue() {
        try (LocalDeployment redis =
                LocalRedis.sentinel().replicas(2).links(true).start()) {
            LocalServer one = redis.replicas().get(0);
            LocalServer other = redis.replicas().get(1);
            redis.clientLink(one).slow(Duration.ofMillis(10));
            try (Lockstep cache = connect(redis, "LOWEST_LATENCY")) {
                awaitShare(cache, other, READS);
                redis.clientLink(one).heal();
                redis.clientLink(other).slow(Duration.ofMillis(10));
                awaitShare(cache, one, READS);

                redis.link(redis.primary(), one).cut();
                cache.primary().writing(Durability.replicas(1)).sync().set("price", "2");
                long before = other.calls("get");
                assertThat(cache.session().sync().get("price")).isEqualTo("2");
                assertThat(other.calls("get")).isEqualTo(before + 1);
            }
        }
    }

    @Test
    void aZoneSelectsByWhatTheServerReports() {
        try (LocalDeployment redis = LocalRedis.sentinel().replicas(2).start();
                LogLines log = new LogLines("dev.lockstep");
                Lockstep cache = connect(redis, "zone:eu-1a")) {
            LocalServer near = redis.replicas().get(1);
            awaitShare(cache, near, READS / 2);
            await().atMost(BOUND)
                    .until(() -> log.containing("WARN No replica matches", ":" + near.port())
                                    .size()
                            == 1);
            assumeTrue(
                    String.valueOf(near.command("INFO", "server")).contains("availability_zone"),
                    "needs Valkey's availability-zone");
            near.command("CONFIG", "SET", "availability-zone", "eu-1a");
            awaitShare(cache, near, READS);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "nearby", "zone:", "subnet:10.0.0.1", "subnet:,", "regex:(", "lowest-latency:1"})
    void anotherTextIsRefused(String text) {
        assertThatThrownBy(() -> Lockstep.builder("redis://127.0.0.1").preferReplicas(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContainingAll("'" + text + "'", "expected a value such as 'subnet:");
    }
}
