package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.RedisFuture;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Writes that a primary has paused when it hands over to a replica, and whose connection it then closes. */
@Timeout(120)
class PausedWritesIT {

    private static final Duration BOUND = Duration.ofSeconds(30);

    private static boolean reports(LocalServer server, String section, String line) {
        return String.valueOf(server.command("INFO", section)).contains(line);
    }

    private static void handOver(LocalServer primary) {
        primary.command("CLIENT", "PAUSE", "60000", "WRITE");
        primary.command("FAILOVER");
        await().pollInterval(Duration.ofMillis(5))
                .atMost(BOUND)
                .until(() -> reports(primary, "replication", "master_link_status:up"));
    }

    @Test
    void aPausedWriteRunsOnceOnTheNewPrimary() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().replicas(1).start();
                Lockstep cache = Lockstep.connect(redis.uri() + "?socketTimeout=30s")) {
            LocalServer former = redis.primary();
            LocalServer next = redis.replicas().get(0);
            cache.primary().writing(Durability.allReplicas()).sync().incr("n");
            former.command("CLIENT", "PAUSE", "60000", "WRITE");
            RedisFuture<Long> first = cache.primary().async().incr("n");
            RedisFuture<Long> second = cache.primary().async().incr("n");
            await().atMost(BOUND).until(() -> reports(former, "clients", "blocked_clients:1"));

            handOver(former);
            former.command("CLIENT", "KILL", "TYPE", "normal");

            assertThat(first.get(30, TimeUnit.SECONDS)).isEqualTo(2);
            assertThat(second.get(30, TimeUnit.SECONDS)).isEqualTo(3);
            assertThat(next.command("GET", "n")).isEqualTo("3");
        }
    }

    @Test
    void aWriteWhoseReplyWasLostBeforeTheHandoverIsNotRepeated() {
        try (LocalDeployment redis =
                        LocalRedis.standalone().replicas(1).links(true).start();
                Lockstep cache = Lockstep.connect(redis.uri() + "?socketTimeout=30s")) {
            LocalServer former = redis.primary();
            cache.primary().writing(Durability.allReplicas()).sync().incr("n");
            List<LinkConnection> connections = redis.clientLink(former).connections();
            connections.forEach(LinkConnection::holdReplies);
            RedisFuture<Long> unanswered = cache.primary().async().incr("n");
            await().atMost(BOUND).until(() -> "2".equals(former.command("GET", "n")));

            handOver(former);
            connections.forEach(LinkConnection::reset);

            assertThatThrownBy(() -> unanswered.get(30, TimeUnit.SECONDS))
                    .hasCauseInstanceOf(OutcomeUnknownException.class);
            assertThat(cache.primary().sync().get("n")).isEqualTo("2");
        }
    }

    @Test
    @Tag("long")
    void noIncrementFailsOrRunsTwiceInValkeysCoordinatedFailover() {
        try (LocalDeployment redis = LocalRedis.sentinel().start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            assumeTrue(redis.serverVersion().matches("Valkey (9|\\d\\d)\\..*"), "Requires Valkey 9");
            AtomicBoolean stop = new AtomicBoolean();
            List<CompletableFuture<Long>> writers = IntStream.range(0, 4)
                    .mapToObj(i -> CompletableFuture.supplyAsync(
                            () -> {
                                long count = 0;
                                while (!stop.get()) {
                                    assertThat(cache.primary().sync().incr("n" + i))
                                            .isEqualTo(++count);
                                }
                                return count;
                            },
                            task -> new Thread(task).start()))
                    .toList();
            LocalServer sentinel = redis.sentinels().get(0);
            try {
                sentinel.command("SENTINEL", "FAILOVER", "mymaster", "COORDINATED");
                await().atMost(BOUND).until(() -> sentinel.logTail(100).contains("+switch-master"));
            } finally {
                stop.set(true);
            }

            assertThat(writers).allSatisfy(writer -> assertThat(writer.join()).isPositive());
        }
    }
}
