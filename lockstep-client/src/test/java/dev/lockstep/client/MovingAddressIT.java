package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.internal.log.LogLines;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.XReadArgs;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** An address is not a server: it may move, or spread its connections. */
class MovingAddressIT {

    private final Service service = new Service(2);

    @AfterEach
    void stop() {
        service.close();
    }

    @ParameterizedTest
    @EnumSource(names = {"ELASTICACHE", "AZURE", "UPSTASH"})
    void callsGoOnAfterTheEndpointsForWritesAndReadsHaveSwappedTheirNodes(EndpointKind kind) {
        LocalEndpoint writes = service.endpoint(kind, service.first);
        LocalEndpoint reads = service.endpoint(kind, service.replicas.get(0));
        Lockstep cache = service.connect(writes, reads);
        var calls = cache.primary().sync();
        calls.set("key", "before");

        LocalServer next = service.promote();
        Service.follow(service.first, next);
        calls.set("key", "through the endpoint for reads");
        writes.moveTo(next);
        reads.moveTo(service.first);
        next.command("CLIENT", "KILL", "ID", String.valueOf(calls.clientId()));

        assertThat(calls.get("key")).isEqualTo("through the endpoint for reads");
        assertThat(calls.set("key", "after")).isEqualTo("OK");
        assertThat(next.command("GET", "key")).isEqualTo("after");
    }

    @Test
    void theTopologyFindsTheNewPrimaryAlthoughItsConnectionStaysAtTheDemotedOne() {
        LocalEndpoint endpoint = service.endpoint(EndpointKind.ELASTICACHE, service.first);
        Lockstep cache = service.connect(endpoint);

        LocalServer next = service.promote();
        Service.follow(service.first, next);
        await().until(() -> cache.topology().shards().get(0).primary() == null);
        endpoint.moveTo(next);

        await().until(() -> cache.topology().shards().get(0).primary() != null);
        await().until(() -> cache.problem() == null);
    }

    @Test
    void everyKindOfConnectionFindsThePrimaryBehindAnAddressThatSpreads() {
        LocalEndpoint endpoint = service.endpoint(
                EndpointKind.ELASTICACHE, service.replicas.get(0), service.replicas.get(1), service.first);
        Lockstep cache = service.connect(endpoint);

        for (int i = 0; i < 3; i++) {
            try (var own = cache.exclusive()) {
                own.sync().multi();
                own.sync().rpush("jobs", "job " + i);
                assertThat(own.sync().exec().wasDiscarded()).isFalse();
            }
            cache.pubSub().sync().subscribe("news");
            assertThat(cache.primary().sync().blpop(1, "jobs").getValue()).isEqualTo("job " + i);
        }

        assertThat(cache.primary().sync().publish("news", "1")).isEqualTo(3);
    }

    @Test
    void connectionsThroughAReaderEndpointStayWhileThePrimaryIsSought() {
        LocalEndpoint writes = service.endpoint(EndpointKind.ELASTICACHE, service.first);
        LocalEndpoint reads =
                service.endpoint(EndpointKind.ELASTICACHE, service.replicas.get(0), service.replicas.get(1));
        Lockstep cache = service.connect(writes, reads);
        cache.primary().sync().set("key", "1");
        await().until(() ->
                "1".equals(cache.replica().sync().get("key")) && cache.stats().replicaReads() > 0);
        long readerConnections = reads.acceptedConnections();

        service.first.command("REPLICAOF", "127.0.0.1", "1");
        long writerConnections = writes.acceptedConnections();
        await().until(() -> writes.acceptedConnections() > writerConnections + 5);

        assertThat(reads.acceptedConnections()).isEqualTo(readerConnections);
    }

    @Test
    void writesNeverGoToAReaderEndpointWithOtherData() {
        try (LocalDeployment own = LocalRedis.standalone().start();
                Lockstep cache = Lockstep.connect(own.uri() + "?readerEndpoint=127.0.0.1:" + service.first.port())) {
            cache.primary().sync().set("key", "1");

            assertThat(own.primary().command("GET", "key")).isEqualTo("1");
        }
    }

    @Test
    @Tag("long")
    void aClientThatHasFollowedADemotedPrimaryReturnsToItsAddress() {
        LocalEndpoint endpoint = service.endpoint(EndpointKind.PLAIN, service.first);
        Lockstep cache = service.connect(endpoint);
        LocalServer next = service.promote();
        Service.follow(service.first, next);
        cache.primary().sync().set("key", "blue");
        assertThat(cache.topology().shards().get(0).primary().address().port()).isEqualTo(next.port());

        cache.pubSub().sync().subscribe("news");

        endpoint.moveTo(next);
        await().atMost(Duration.ofSeconds(60))
                .until(() ->
                        cache.topology().shards().get(0).primary().address().port() == endpoint.port());

        assertThat(cache.primary().sync().get("key")).isEqualTo("blue");
        assertThat(cache.stats().failovers()).isEqualTo(1);
        assertThat(next.command("PUBLISH", "news", "1")).isEqualTo(1L);
        assertThat(next.calls("subscribe")).as("the subscriber has stayed").isEqualTo(1);
        try (LocalDeployment green = LocalRedis.standalone().start()) {
            green.primary().command("SET", "key", "green");
            endpoint.moveTo(green.primary());
            endpoint.cutConnections();
            assertThat(cache.primary().sync().get("key")).isEqualTo("green");
        }
    }

    @ParameterizedTest(name = "The address moves late: {0}")
    @ValueSource(booleans = {false, true})
    @Tag("long")
    void aDemotedPrimaryThatFollowsOtherDataDoesNotKeepTheClientFromItsOwn(boolean late) {
        try (LocalDeployment other = LocalRedis.standalone().start()) {
            other.primary().command("SET", "key", "foreign");
            LocalServer hidden = service.replicas.get(0);
            hidden.command("CONFIG", "SET", "replica-announce-port", "1");
            hidden.command("CLIENT", "KILL", "TYPE", "master");
            await().until(() ->
                    String.valueOf(service.first.command("INFO", "replication")).contains("port=1,"));
            LocalEndpoint endpoint = service.endpoint(EndpointKind.PLAIN, service.first);
            Lockstep cache = service.connect(endpoint);
            cache.primary().sync().set("key", "own");
            LocalServer next = service.promote();
            Service.follow(service.first, other.primary());
            await().until(() -> "foreign".equals(service.first.command("GET", "key")));
            var hasty = cache.primary().within(Duration.ofSeconds(1)).sync();
            assertThatThrownBy(() -> hasty.set("key", "astray")).isInstanceOf(NoPrimaryException.class);

            if (late) {
                assertThat(cache.primary().sync().get("key")).isEqualTo("foreign");
            }

            endpoint.moveTo(next);

            await().atMost(Duration.ofSeconds(60))
                    .until(() -> "own".equals(cache.primary().sync().get("key")));
        }
    }

    @Test
    void aClientThatStartedAtAReplicaDialsAgain() {
        LocalEndpoint endpoint = service.endpoint(EndpointKind.ELASTICACHE, service.replicas.get(0));
        Lockstep cache = service.closing(Service.builder(endpoint).connectLater());
        await().until(() -> service.replicas.get(0).calls("hello") > 0);

        endpoint.moveTo(service.first);

        assertThat(cache.primary().sync().set("key", "1")).isEqualTo("OK");
    }

    @ParameterizedTest
    @EnumSource(names = {"ELASTICACHE", "UPSTASH", "TENCENT"})
    @SuppressWarnings("unchecked") // the varargs of XREAD
    void allConnectionsMoveOnceOneHasFoundTheSuccessorOfALivingPrimary(EndpointKind kind) throws Exception {
        LocalEndpoint endpoint = service.endpoint(LocalEndpoint.like(kind).hideReplicas(true), service.first);
        Lockstep cache = service.connect(endpoint);
        var calls = cache.primary().sync();
        cache.pubSub().sync().subscribe("news");
        RedisFuture<?> waiting =
                cache.primary().async().xread(XReadArgs.Builder.block(0), XReadArgs.StreamOffset.from("stream", "0"));
        await().until(() ->
                String.valueOf(service.first.command("INFO", "clients")).contains("blocked_clients:1"));

        LocalServer next = service.promote();
        endpoint.moveTo(next);
        try (var own = cache.exclusive()) {
            own.sync().set("key", "on the successor");
        }

        assertThat(calls.get("key")).isEqualTo("on the successor");
        calls.xadd("stream", Map.of("a", "1"));
        assertThat((List<?>) waiting.get(15, TimeUnit.SECONDS)).hasSize(1);
        await("the subscriber").until(() -> calls.publish("news", "1") == 1);
    }

    @Test
    void anIdleClientFollowsTheAddressToAReplicaThatWasPromotedBesideItsPrimary() {
        LocalEndpoint endpoint = service.endpoint(EndpointKind.ELASTICACHE, service.first);
        Lockstep cache = service.connect(endpoint);
        cache.primary().sync().set("key", "old");

        LocalServer next = service.promote();
        endpoint.moveTo(next);
        next.command("SET", "key", "new");

        await().until(() -> "new".equals(cache.primary().sync().get("key")));
    }

    @ParameterizedTest
    @EnumSource(names = {"ELASTICACHE", "AZURE"})
    void aClientThatFoundTheRestartedPrimaryFollowsWhenTheAddressMovesLater(EndpointKind kind) {
        LocalEndpoint endpoint = service.endpoint(kind, service.first);
        Lockstep cache = service.connect(endpoint);
        cache.primary().sync().set("key", "kept");
        LocalServer next = service.promote();
        Service.follow(service.replicas.get(1), next);
        service.first.kill();
        service.first.restartEmpty();
        assertThat(cache.primary().sync().get("key")).isNull();

        endpoint.moveTo(next);

        await().until(() -> "kept".equals(cache.primary().sync().get("key")));
    }

    @Test
    @Tag("long")
    void aClientThatHasLeftTheRestartedPrimaryDoesNotReturnWhileTheAddressLeadsToBoth() {
        LocalEndpoint endpoint = service.endpoint(EndpointKind.ELASTICACHE, service.first);
        Lockstep cache = service.connect(endpoint);
        var calls = cache.primary().sync();
        calls.set("key", "kept");
        LocalServer next = service.promote();
        service.first.kill();
        service.first.restartEmpty();
        assertThat(calls.get("key")).isNull();
        service.replicas.get(1).kill();

        endpoint.moveTo(next, service.first, next, next, service.first);
        await().atMost(Duration.ofSeconds(60)).until(() -> "kept".equals(calls.get("key")));
        long seen = service.first.calls("hello");
        await("two looks").atMost(Duration.ofSeconds(60)).until(() -> service.first.calls("hello") >= seen + 2);

        await().during(Duration.ofSeconds(3)).until(() -> "kept".equals(calls.get("key")));
        assertThat(cache.stats().failovers()).isEqualTo(2);
    }

    @Test
    void aClientAtTheRightPrimaryDoesNotFollowTheAddressToARestartedOne() {
        LocalEndpoint endpoint = service.endpoint(EndpointKind.ELASTICACHE, service.first);
        Lockstep cache = service.connect(endpoint);
        cache.primary().sync().set("key", "kept");
        LocalServer next = service.promote();
        Service.follow(service.replicas.get(1), next);
        endpoint.moveTo(next);
        service.first.kill();
        assertThat(cache.primary().sync().get("key")).isEqualTo("kept");

        service.first.restartEmpty();
        endpoint.moveTo(service.first);
        await("two looks").until(() -> service.first.calls("hello") >= 2);

        assertThat(cache.primary().sync().get("key")).isEqualTo("kept");
    }

    @Test
    void aPodThatHasRestartedEmptyIsNotTakenWhileTheAddressAlsoLeadsToThePrimary() {
        try (LocalDeployment empty = LocalRedis.standalone().start()) {
            LocalEndpoint endpoint = service.endpoint(EndpointKind.ELASTICACHE, service.first);
            Lockstep cache = service.connect(endpoint);
            cache.primary().sync().set("key", "kept");

            for (int i = 0; i < 3; i++) {
                endpoint.moveTo(
                        empty.primary(), empty.primary(), service.replicas.get(0), service.first, empty.primary());
                endpoint.cutConnections();
                assertThat(cache.primary().sync().get("key")).isEqualTo("kept");
            }

            assertThat(cache.stats().failovers()).isZero();
        }
    }

    @ParameterizedTest(name = "The connections stay: {0}")
    @ValueSource(booleans = {false, true})
    @Tag("long")
    void aPrimaryThatWasDemotedAndPromotedAgainCountsAsAnotherOne(boolean connectionsStay) {
        LocalEndpoint endpoint = service.endpoint(EndpointKind.ELASTICACHE, service.first);
        Lockstep cache = service.connect(endpoint);
        var own = service.closing(cache.exclusive());
        LocalServer next = service.promote();
        own.sync().set("key", "lost");

        Service.follow(service.first, next);
        await().atMost(Duration.ofSeconds(60))
                .ignoreExceptions()
                .until(() -> service.first.command("GET", "key") == null);
        service.first.command("REPLICAOF", "NO", "ONE");
        if (!connectionsStay) {
            endpoint.cutConnections();
        }

        await().atMost(Duration.ofSeconds(60)).until(() -> cache.stats().failovers() == 1);
        assertThatThrownBy(() -> own.sync().get("key")).isInstanceOf(NotSentException.class);
        assertThat(cache.primary().sync().incr("afterwards")).isEqualTo(1);
    }

    @Test
    void theDeadServerOfASubscriberIsNoRivalOfTheRestartedPrimary() {
        LocalEndpoint endpoint = service.endpoint(EndpointKind.PLAIN, service.first);
        LogLines log = service.closing(new LogLines("dev.lockstep.topology"));
        Lockstep cache = service.connect(endpoint);
        cache.pubSub().sync().subscribe("news");

        service.replicas.forEach(LocalServer::kill);
        service.first.kill();
        service.first.restartEmpty();

        await("the subscriber")
                .until(() -> service.first.command("PUBLISH", "news", "1").equals(1L));
        assertThat(log.lines()).noneMatch(line -> line.contains(":" + endpoint.port() + " routes to two primaries"));
    }

    @Test
    void aRestartedPrimaryThatReplicasFollowIsTakenBehindAnAddressThatSpreads() {
        LocalEndpoint endpoint = service.endpoint(EndpointKind.ELASTICACHE, service.first, service.replicas.get(0));
        Lockstep cache = service.connect(endpoint);

        service.first.kill();
        service.first.restartEmpty();

        assertThat(cache.primary().within(Duration.ofSeconds(8)).sync().set("key", "1"))
                .isEqualTo("OK");
    }

    @Test
    @Tag("long")
    void aWriteThatThePrimaryHoldsBackIsWaitedForBehindAnAddressThatSpreads() {
        LocalEndpoint endpoint = service.endpoint(EndpointKind.ELASTICACHE, service.first);
        Lockstep cache = service.connect(endpoint);
        endpoint.moveTo(service.replicas.get(0), service.first);

        service.first.command("CLIENT", "PAUSE", "3500", "WRITE");

        assertThat(cache.primary().sync().incr("counter")).isEqualTo(1);
    }

    @Test
    void aLonePrimaryIsNotLeftForAnEmptyOneThatSomeConnectionsFind() {
        try (LocalDeployment own = LocalRedis.standalone().start();
                LocalDeployment empty = LocalRedis.standalone().start()) {
            LocalEndpoint endpoint = service.endpoint(EndpointKind.PLAIN, own.primary());
            Lockstep cache = service.connect(endpoint);
            cache.primary().sync().set("key", "kept");

            endpoint.moveTo(empty.primary(), empty.primary(), own.primary());
            endpoint.cutConnections();

            assertThat(cache.primary().sync().get("key")).isEqualTo("kept");
        }
    }

    @Test
    void aClientThatHasSeenTheBetterPrimaryOnceDoesNotSettleForTheOther() {
        try (LocalDeployment empty = LocalRedis.standalone().start()) {
            service.first.command("SET", "key", "kept");
            List<LocalServer> turns = new ArrayList<>(List.of(empty.primary(), service.first));
            turns.addAll(Collections.nCopies(12, empty.primary()));
            turns.addAll(Collections.nCopies(100, service.first));

            Lockstep cache =
                    service.connect(service.endpoint(EndpointKind.ELASTICACHE, turns.toArray(LocalServer[]::new)));

            assertThat(cache.primary().sync().get("key")).isEqualTo("kept");
        }
    }

    @Test
    void aNewClientThatFindsTwoPrimariesTakesTheOneWithReplicas() {
        try (LocalDeployment empty = LocalRedis.standalone().start()) {
            service.first.command("SET", "key", "kept");

            Lockstep cache =
                    service.connect(service.endpoint(EndpointKind.ELASTICACHE, empty.primary(), service.first));

            await().until(() -> "kept".equals(cache.primary().sync().get("key")));
        }
    }

    @Test
    @Tag("long")
    void aReplacedPrimaryIsAcceptedOnlyAfterAWhileAndItsLossIsReported() {
        LocalEndpoint endpoint = service.endpoint(EndpointKind.ELASTICACHE, service.first);
        List<LostWrites> lost = new CopyOnWriteArrayList<>();
        Lockstep cache = service.closing(Service.builder(endpoint)
                .listener(new LockstepListener() {
                    @Override
                    public void onWritesLost(LostWrites writes) {
                        lost.add(writes);
                    }
                })
                .connect());
        cache.primary().sync().set("key", "old");
        LocalServer next = service.promote();
        endpoint.moveTo(next);
        endpoint.cutConnections();
        cache.primary().sync().set("key", "new");
        lost.clear();

        endpoint.moveTo(service.first);
        endpoint.cutConnections();

        assertThatThrownBy(() ->
                        cache.primary().within(Duration.ofSeconds(2)).sync().get("key"))
                .isInstanceOfAny(NoPrimaryException.class, RedisCommandTimeoutException.class);
        assertThat(cache.problem()).isNotNull();
        assertThat(cache.primary().within(Duration.ofSeconds(30)).sync().get("key"))
                .isEqualTo("old");
        assertThat(lost)
                .flatMap(LostWrites::writes)
                .map(LostWrites.Write::keyText)
                .contains("key");
    }
}
