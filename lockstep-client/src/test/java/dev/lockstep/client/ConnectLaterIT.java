package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.RedisFuture;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An application that starts before its servers. */
@Timeout(120)
@Tag("long")
class ConnectLaterIT {

    private static final String PATIENT = "?timeout=60s&connectTimeout=5s";

    @Test
    void callsWaitForAServerThatIsNotThereYet() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            LocalServer server = redis.primary();
            server.kill();
            try (Lockstep cache = Lockstep.builder(redis.uri() + PATIENT).connectLater()) {
                RedisFuture<String> write = cache.primary().async().set("early", "1");
                RedisFuture<String> read = cache.session().async().get("early");
                assertThatThrownBy(() -> cache.primary()
                                .within(Duration.ofSeconds(1))
                                .sync()
                                .get("early"))
                        .isInstanceOf(NoPrimaryException.class)
                        .hasMessageContaining("connection refused");
                server.restart();
                assertThat(write.get(60, TimeUnit.SECONDS)).isEqualTo("OK");
                assertThat(read.get(60, TimeUnit.SECONDS)).isEqualTo("1");
            }
        }
    }

    @Test
    void aConnectionForMessagesWaitsForTheFirstPrimary() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            LocalServer server = redis.primary();
            server.kill();
            try (Lockstep hasty = Lockstep.builder(redis.uri() + "?timeout=1s").connectLater();
                    Lockstep patient = Lockstep.builder(redis.uri() + PATIENT).connectLater()) {
                CompletableFuture<Long> receivers = CompletableFuture.supplyAsync(() -> {
                    try (var messages = patient.pubSub()) {
                        messages.sync().subscribe("news");
                        return patient.primary().sync().publish("news", "1");
                    }
                });
                assertThatThrownBy(hasty::pubSub)
                        .isInstanceOf(NoPrimaryException.class)
                        .hasMessageStartingWith("Cannot open a Pub/Sub connection");
                server.restart();
                assertThat(receivers.get(60, TimeUnit.SECONDS)).isEqualTo(1);
            }
        }
    }

    @Test
    void callsWaitForAClusterThatIsNotThereYet() throws Exception {
        try (LocalDeployment redis = LocalRedis.cluster().replicas(0).start()) {
            redis.servers().forEach(LocalServer::kill);
            try (Lockstep cache = Lockstep.builder(redis.uri() + PATIENT)
                    .onUncovered(OnUncovered.FAIL)
                    .connectLater()) {
                RedisFuture<String> write = cache.primary().async().set("early", "1");
                RedisFuture<String> without = cache.primary().async().ping();
                assertThatThrownBy(() -> cache.primary().sync().dbsize())
                        .isInstanceOf(NoPrimaryException.class)
                        .hasMessageContaining("no shard of the cluster is known yet");
                redis.servers().forEach(LocalServer::restart);
                assertThat(write.get(60, TimeUnit.SECONDS)).isEqualTo("OK");
                assertThat(without.get(60, TimeUnit.SECONDS)).isEqualTo("PONG");
                assertThat(cache.primary().sync().dbsize()).isEqualTo(1);
            }
        }
    }
}
