package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.TopologyException;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A primary and its replicas, given as a list in any order, without sentinels. */
@Tag("long")
class ListedNodesIT {

    private static Lockstep connect(LocalServer... nodes) {
        return Lockstep.builder(Deployment.builder(Deployment.Mode.STANDALONE)
                        .seeds(Stream.of(nodes)
                                .map(node -> new NodeAddress(node.host(), node.port()))
                                .toList())
                        .build())
                .connect();
    }

    private static void assertWritesOn(LocalServer primary, Lockstep cache) {
        await().atMost(Duration.ofSeconds(30))
                .ignoreException(OutcomeUnknownException.class)
                .untilAsserted(() -> {
                    long count = cache.primary().sync().incr("writes");
                    assertThat(primary.command("GET", "writes")).isEqualTo("" + count);
                });
    }

    @Test
    void thePrimaryIsFoundBehindAReplicaOrADeadNodeAndFollowed() {
        try (LocalDeployment redis = LocalRedis.standalone().replicas(2).start()) {
            LocalServer primary = redis.primary();
            LocalServer one = redis.replicas().get(0);
            LocalServer other = redis.replicas().get(1);
            assertThatThrownBy(() -> connect(one, other))
                    .isInstanceOf(TopologyException.class)
                    .hasMessageContaining("the server is a replica");
            try (Lockstep cache = connect(one, primary, other)) {
                assertWritesOn(primary, cache);

                primary.kill();
                other.command("REPLICAOF", "NO", "ONE");
                one.command("REPLICAOF", other.host(), "" + other.port());

                assertWritesOn(other, cache);
            }
            try (Lockstep cache = connect(primary, one, other)) {
                assertWritesOn(other, cache);
            }
        }
    }

    @Test
    void aLonePrimaryCountsLessThanOneWithAReplicaThatAnswersLate() {
        try (LocalDeployment redis = LocalRedis.standalone().replicas(1).start();
                LocalDeployment restarted = LocalRedis.standalone().start()) {
            LocalServer primary = redis.primary();
            connect(primary).close(); // so that only the server is slow, and not this JVM
            primary.pause();
            CompletableFuture.runAsync(primary::resume, CompletableFuture.delayedExecutor(1500, TimeUnit.MILLISECONDS));
            try (Lockstep cache = connect(restarted.primary(), primary)) {
                assertWritesOn(primary, cache);
            }
        }
    }

    @Test
    void aFormerPrimaryThatCameBackEmptyIsNeverChosen() {
        try (LocalDeployment redis = LocalRedis.standalone().replicas(1).start();
                LocalDeployment restarted = LocalRedis.standalone().start()) {
            LocalServer promoted = redis.replicas().get(0);
            promoted.command("REPLICAOF", "NO", "ONE");
            promoted.command("SET", "key", "kept");
            try (Lockstep cache = connect(restarted.primary(), promoted)) {
                var calls = cache.primary().within(Duration.ofSeconds(14)).sync(); // longer than witnesses are doubted
                assertThat(calls.get("key")).isEqualTo("kept");

                promoted.pause();
                assertThatThrownBy(() -> calls.get("key")).isInstanceOf(RedisException.class);
                promoted.resume();

                assertThat(calls.get("key")).isEqualTo("kept");
            }
        }
    }
}
