package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.KillArgs;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An endpoint that is slow to take connections, takes no more, or closes idle ones. */
@Tag("long")
class StrainedEndpointIT {

    @Test
    void aSlowHandshakeGetsMoreTimeUnlessTheUserHasSetALimit() {
        try (LocalDeployment redis = LocalRedis.standalone().links(true).start()) {
            redis.clientLink(redis.primary()).slow(Duration.ofMillis(350)); // HELLO and SELECT are two round trips
            String uri = redis.uri() + "/1?socketTimeout=5s";

            try (Lockstep cache =
                    Lockstep.builder(Deployment.parse(uri + "&timeout=60s")).connect()) {
                assertThat(cache.primary().sync().incr("counter")).isEqualTo(1);
            }
            assertThatThrownBy(() -> Lockstep.connect(uri + "&timeout=5s&connectTimeout=1s"))
                    .isInstanceOf(TopologyException.class);
        }
    }

    @Test
    void thereIsNoTroubleWhileOnlyNewConnectionsAreRefused() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            LocalServer server = redis.primary();
            var calls = cache.primary().sync();
            calls.configSet("maxclients", "1");

            calls.clientKill(KillArgs.Builder.typeNormal().skipme());
            await().until(() -> !primary(cache).reachable());

            await().during(Duration.ofSeconds(3)).until(() -> cache.problem() == null);
            server.pause();
            await().until(() -> cache.problem() != null);
        }
    }

    @Test
    void callsThatNeedAConnectionOfTheirOwnDialEverMoreSlowly() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            View<String, String> hasty = cache.primary().within(Duration.ofSeconds(2));
            cache.primary().sync().configSet("maxclients", "1");

            assertThatThrownBy(hasty::exclusive).isInstanceOf(NoPrimaryException.class);
            assertThatThrownBy(() -> hasty.sync().blpop(1, "jobs"))
                    .isInstanceOf(NotSentException.class)
                    .hasMessageContainingAll("a dedicated connection to", "could not be opened");

            assertThat(new InfoText(cache.primary().sync().info("stats")).number("rejected_connections", 0))
                    .isBetween(2L, 30L);
        }
    }

    @Test
    void aWriteAfterAStallIsNotSentIntoAConnectionThatWasClosedMeanwhile() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            LocalServer server = redis.primary();
            var calls = cache.primary().within(Duration.ofMinutes(1)).async();
            String id = String.valueOf(calls.clientId().get());
            server.command("CLIENT", "PAUSE", "300"); // so that the event loop runs the callback

            CompletionStage<Long> write = calls.get("counter").thenCompose(none -> {
                await().atMost(Duration.ofMinutes(1))
                        .until(() -> String.valueOf(server.command("CLIENT", "LIST", "ID", id))
                                .matches("(?s).* idle=([3-9]|\\d\\d+) .*"));
                server.command("CLIENT", "KILL", "ID", id);
                return calls.incr("counter");
            });

            assertThat(write.toCompletableFuture().get(2, TimeUnit.MINUTES)).isEqualTo(1);
        }
    }

    private static Node primary(Lockstep cache) {
        return cache.topology().shards().get(0).primary();
    }

    @Test
    void idleConnectionsAreKeptAliveButNoPingJoinsATransaction() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Lockstep cache = Lockstep.connect(redis.uri());
                Exclusive<String, String> idle = cache.exclusive();
                Exclusive<String, String> busy = cache.exclusive()) {
            busy.sync().multi();
            List<Long> ids =
                    List.of(cache.primary().sync().clientId(), idle.sync().clientId());

            await().atMost(Duration.ofSeconds(60))
                    .until(() -> ids.stream().allMatch(id -> hasPinged(redis.primary(), id)));

            busy.async().incr("counter");
            assertThat(busy.sync().exec()).containsExactly(1L);
        }
    }

    private static boolean hasPinged(LocalServer server, long connection) {
        return String.valueOf(server.command("CLIENT", "LIST", "ID", String.valueOf(connection)))
                .contains(" cmd=ping ");
    }
}
