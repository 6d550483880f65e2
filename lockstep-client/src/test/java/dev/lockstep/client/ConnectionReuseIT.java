package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.TransactionResult;
import io.lettuce.core.api.sync.RedisCommands;
import java.time.Duration;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

/** Transactions and blocking commands reuse connections, and nobody notices. */
@Tag("long")
class ConnectionReuseIT {

    private LocalDeployment redis;
    private LocalServer server;
    private Lockstep client;

    private void start(LocalRedis plan) {
        redis = plan.start();
        server = redis.primary();
        client = Lockstep.connect(redis.uri() + (redis.uri().contains("?") ? "&" : "?") + "socketTimeout=2s");
    }

    @AfterEach
    void stop() {
        client.close();
        redis.close();
    }

    private long increment() {
        try (Exclusive<String, String> own = client.exclusive()) {
            own.sync().multi();
            own.sync().incr("count");
            return own.sync().exec().<Long>get(0);
        }
    }

    private static <T> T exclusively(Lockstep client, Function<RedisCommands<String, String>, T> work) {
        try (Exclusive<String, String> own = client.exclusive()) {
            return work.apply(own.sync());
        }
    }

    private long clientId() {
        return exclusively(client, RedisCommands::clientId);
    }

    private long stat(String name) {
        return new InfoText(String.valueOf(server.command("INFO"))).number(name, -1);
    }

    @Test
    void transactionsShareOneConnectionAndBatchTheirCommands() {
        start(LocalRedis.standalone());
        long id = clientId();
        for (int i = 1; i <= 100; i++) {
            assertThat(increment()).isEqualTo(i);
        }
        assertThat(server.calls("multi")).isEqualTo(100);

        long reads = stat("total_reads_processed");
        TransactionResult results = exclusively(client, own -> {
            own.multi();
            IntStream.range(0, 10_000).forEach(i -> own.incr("count"));
            return own.exec();
        });
        assertThat(results).hasSize(10_000).endsWith(10_100L);
        assertThat(stat("total_reads_processed") - reads).isLessThan(1_000);
        assertThat(clientId()).isEqualTo(id);
    }

    @Test
    void noStateReachesTheNextBorrower() {
        start(LocalRedis.standalone());
        server.command("ACL", "SETUSER", "other", "on", ">pw", "~*", "+@all");
        long id = clientId();
        exclusively(client, own -> own.watch("watched"));
        server.command("SET", "watched", "1");
        assertThat(increment()).isEqualTo(1);
        assertThat(clientId()).isEqualTo(id);

        List<Function<RedisCommands<String, String>, Object>> changes = List.of(
                own -> own.select(1),
                own -> own.clientSetname("mine"),
                own -> own.auth("other", "pw"),
                own -> own.multi(),
                own -> {
                    own.multi();
                    own.select(2);
                    return own.exec();
                });
        for (var change : changes) {
            exclusively(client, change);
            assertThat(ConnectionReuseIT.<String>exclusively(client, RedisCommands::clientInfo))
                    .contains(" db=0 ", " user=default ", " multi=-1 ")
                    .doesNotContain("mine");
        }
    }

    @Test
    void aProvidersNewUserGetsANewConnection() {
        start(LocalRedis.standalone());
        List<String> users = List.of("one", "two");
        users.forEach(name -> server.command("ACL", "SETUSER", name, "on", ">pw", "~*", "+@all"));
        AtomicReference<String> user = new AtomicReference<>("one");
        Deployment deployment = Deployment.parse(redis.uri()).toBuilder()
                .credentials(() -> Mono.just(RedisCredentials.just(user.get(), "pw")))
                .build();
        try (Lockstep rotating = Lockstep.builder(deployment).connect()) {
            for (String name : users) {
                user.set(name);
                assertThat(ConnectionReuseIT.<String>exclusively(rotating, RedisCommands::aclWhoami))
                        .isEqualTo(name);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aConnectionThatDiedWhileIdleIsReplaced(boolean silently) {
        start(LocalRedis.standalone().links(true));
        client.primary().sync().ping();
        for (int i = 1; i <= 3; i++) {
            clientId();
            List<LinkConnection> all = redis.clientLink(server).connections();
            LinkConnection idle = all.get(all.size() - 1);
            idle.hold();
            try (Exclusive<String, String> own = client.exclusive()) {
                RedisFuture<?> first = i == 1
                        ? own.async().multi()
                        : i == 2 ? own.async().watch("count") : own.async().incr("count");
                if (!silently) {
                    idle.reset();
                }
                first.toCompletableFuture().join();
                if (i == 2) {
                    own.sync().multi();
                }
                if (i < 3) {
                    own.sync().incr("count");
                    own.sync().exec();
                }
            }
            assertThat(server.command("GET", "count")).isEqualTo("" + i);
        }
    }

    @Test
    void aTransactionMayStayOpenForLongerThanTheTimeout() {
        start(LocalRedis.standalone());
        try (Exclusive<String, String> own = client.exclusive()) {
            own.sync().multi();
            own.connection().setTimeout(Duration.ofMillis(50));
            own.sync().incr("count");
            client.primary().sync().blpop(0.3, "nothing");
            own.connection().setTimeout(Duration.ofSeconds(15));
            assertThat(own.sync().exec()).containsExactly(1L);
        }
    }

    @Test
    void anAbortedTransactionKeepsItsConnection() {
        start(LocalRedis.standalone());
        long id = clientId();
        server.command("CONFIG", "SET", "maxmemory", "1");
        assertThatThrownBy(this::increment).hasMessageContaining("EXECABORT");
        server.command("CONFIG", "SET", "maxmemory", "0");
        assertThat(increment()).isEqualTo(1);
        assertThat(clientId()).isEqualTo(id);
    }

    @Test
    void noCommandRunsWithoutItsMulti() {
        start(LocalRedis.standalone().links(true));
        clientId();
        List<LinkConnection> all = redis.clientLink(server).connections();
        all.get(all.size() - 1).hold();
        try (Exclusive<String, String> own = client.exclusive()) {
            own.async().get("count");
            own.connection().setTimeout(Duration.ofMillis(200));
            RedisFuture<String> multi = own.async().multi();
            own.connection().setTimeout(Duration.ofSeconds(20));
            RedisFuture<Long> queued = own.async().incr("count");
            await().until(multi::isDone);
            all.get(all.size() - 1).release();
            await().until(queued::isDone);
        }
        assertThat(server.calls("incr")).isZero();
    }

    @Test
    void aConnectionIsNotReplacedAfterItsWatchWasAnswered() {
        start(LocalRedis.standalone());
        long id = clientId();
        try (Exclusive<String, String> own = client.exclusive()) {
            own.sync().watch("count");
            assertThat(server.command("CLIENT", "KILL", "ID", "" + id)).isEqualTo(1L);
            assertThatThrownBy(() -> own.sync().multi()).isInstanceOf(NotSentException.class);
        }
    }

    @Test
    void aTransactionDoesNotGoToAPrimaryThatWasDemotedMeanwhile() {
        start(LocalRedis.standalone().replicas(1));
        await().until(() -> client.topology().shards().get(0).replicas().size() == 1);
        increment();
        try (Exclusive<String, String> own = client.exclusive()) {
            server.command("FAILOVER");
            await().pollInterval(Duration.ofMillis(1))
                    .until(() -> String.valueOf(server.command("ROLE")).contains("slave"));
            own.sync().multi();
            own.sync().incr("count");
            assertThat(own.sync().exec()).containsExactly(2L);
        }
    }

    @Test
    void workersKeepTheirConnectionsUntilTheyAreIdle() {
        start(LocalRedis.standalone());
        Set<String> ids = new HashSet<>();
        for (int round = 0; round < 3; round++) {
            var pops = IntStream.range(0, 32)
                    .mapToObj(i -> client.primary().async().blpop(0, "jobs"))
                    .toList();
            await().until(() -> stat("blocked_clients") == 32);
            ids.addAll(workerIds());
            client.primary().sync().rpush("jobs", Collections.nCopies(32, "job").toArray(String[]::new));
            pops.forEach(pop -> pop.toCompletableFuture().join());
        }
        assertThat(ids).hasSize(32);
        await().atMost(Duration.ofSeconds(30)).until(() -> workerIds().size() == 8);
    }

    private List<String> workerIds() {
        return String.valueOf(server.command("CLIENT", "LIST"))
                .lines()
                .filter(line -> line.contains("cmd=blpop"))
                .map(line -> line.split(" ", 2)[0])
                .toList();
    }

    @Test
    void callsAfterARefusedMultiHaveTheirTimeout() {
        start(LocalRedis.standalone());
        clientId();
        server.command("ACL", "SETUSER", "default", "-multi");
        for (boolean awaitsRefusal : List.of(true, false)) {
            try (Exclusive<String, String> own = client.exclusive()) {
                own.connection().setTimeout(Duration.ofSeconds(1));
                Future<String> multi = own.async().multi();
                if (awaitsRefusal) {
                    assertThatThrownBy(multi::get).hasMessageContaining("NOPERM");
                }
                Future<?> pop = own.async().blpop(0, "empty");
                assertThatThrownBy(() -> pop.get(20, TimeUnit.SECONDS))
                        .hasCauseInstanceOf(OutcomeUnknownException.class);
            }
        }
    }

    @Test
    void aFailedReplacementNamesItsCause() {
        start(LocalRedis.standalone());
        long id = clientId();
        try (Exclusive<String, String> own = client.exclusive()) {
            server.command("CLIENT", "KILL", "ID", Long.toString(id));
            server.command("ACL", "SETUSER", "default", "off");
            own.connection().setTimeout(Duration.ofSeconds(2));
            assertThatThrownBy(() -> own.sync().watch("count")).hasMessageMatching("(?s).*(NOAUTH|WRONGPASS).*");
        }
    }
}
