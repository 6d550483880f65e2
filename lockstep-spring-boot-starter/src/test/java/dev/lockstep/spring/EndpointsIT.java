package dev.lockstep.spring;

import static dev.lockstep.spring.Storefront.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.spring.internal.session.RequestSession;
import dev.lockstep.spring.internal.session.SessionFactories;
import dev.lockstep.topology.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.context.ApplicationContext;

/** Applications behind the models of managed services and proxies. */
@Tag("long")
class EndpointsIT {

    @ParameterizedTest
    @EnumSource(names = {"ELASTICACHE", "AZURE"})
    void failoversBehindOneAddress(EndpointKind kind) {
        try (Failovers failovers = new Failovers();
                LocalEndpoint endpoint = LocalEndpoint.like(kind).start(failovers.first)) {
            failovers.pass(endpoint.port(), (primary, replicas) -> endpoint.moveTo(primary));
        }
    }

    @Test
    void failoversBetweenAPrimaryEndpointAndAReaderEndpoint() {
        LocalEndpoint.Plan plan = LocalEndpoint.like(EndpointKind.ELASTICACHE);
        try (Failovers failovers = new Failovers();
                LocalEndpoint writer = plan.start(failovers.first);
                LocalEndpoint reader = plan.start(failovers.second, failovers.third)) {
            failovers.pass(
                    writer.port(),
                    (primary, replicas) -> {
                        writer.moveTo(primary);
                        reader.moveTo(replicas);
                    },
                    withReader(writer, reader));
        }
    }

    private static String[] withReader(LocalEndpoint writer, LocalEndpoint reader) {
        return new String[] {"spring.data.redis.masterreplica.nodes=" + writer + "," + reader, "lockstep.view=replica"};
    }

    @Test
    void theReaderEndpointAnswersReads() {
        LocalEndpoint.Plan plan = LocalEndpoint.like(EndpointKind.ELASTICACHE);
        try (LocalDeployment servers = LocalRedis.standalone().replicas(1).start();
                LocalEndpoint writer = plan.start(servers.primary());
                LocalEndpoint reader = plan.start(servers.replicas())) {
            Storefront.at(writer.port())
                    .withPropertyValues(withReader(writer, reader))
                    .run(application -> {
                        Storefront shop = new Storefront(application);
                        shop.redis.opsForHash().put("cart", "apples", "3");
                        soon("a read on the replica", () -> {
                            assertThat(shop.redis.opsForHash().get("cart", "apples"))
                                    .isEqualTo("3");
                            return servers.replicas().get(0).calls("hget") > 0;
                        });
                        assertThat(shop.health().getDetails()).doesNotContainKey("unkeptPromises");
                    });
        }
    }

    @Test
    void failoversBehindAServiceOverAllPods() {
        try (Failovers failovers = new Failovers();
                LocalEndpoint service = LocalEndpoint.like(EndpointKind.PLAIN)
                        .hideReplicas(true)
                        .start(failovers.all())) {
            failovers.pass(service.port(), (primary, replicas) -> {
                List<LocalServer> pods = new ArrayList<>(replicas);
                pods.add(primary);
                service.moveTo(pods);
            });
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"AZURE", "REDIS_CLOUD", "MEMORYSTORE_5", "ENVOY", "TWEMPROXY"})
    void healthNamesThePromisesThatDoNotHold(EndpointKind kind) {
        try (LocalDeployment server = LocalRedis.standalone().start();
                LocalEndpoint endpoint = LocalEndpoint.like(kind).start(server.primary())) {
            Storefront.at(endpoint.port()).run(application -> {
                Storefront shop = new Storefront(application);
                shop.readsAndWrites();
                String unkept =
                        Promise.describe(application.getBean(Lockstep.class).unkeptPromises());
                assertThat(unkept).isNotEmpty();
                assertThat(shop.health().getDetails()).containsEntry("unkeptPromises", unkept);

                LocalServer primary = server.primary();
                primary.kill();
                soon("DOWN", () -> shop.health().getStatus().equals(Status.DOWN));
                assertThat(shop.health().getDetails().toString()).doesNotContain("null");

                primary.restart();
                soon("UP", () -> shop.health().getStatus().equals(Status.UP));
                shop.readsAndWrites();
            });
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"REDIS_CLOUD", "MEMORYSTORE_5"})
    void aListenerHears(EndpointKind kind) {
        try (LocalDeployment server = LocalRedis.standalone().start();
                LocalEndpoint endpoint = LocalEndpoint.like(kind).start(server.primary())) {
            Storefront.listeningAt(endpoint.port()).run(application -> new Storefront(application).hears());
        }
    }

    @Test
    void theFirstHealthCheckWaitsForTheFirstConnection() {
        try (LocalDeployment server = LocalRedis.standalone().links(true).start()) {
            server.clientLink(server.primary()).cut();
            Applications.runner(server).run(application -> {
                application
                        .getBean(LockstepConnectionFactory.class)
                        .client()
                        .initialConnection()
                        .setTimeout(Duration.ofMinutes(1));
                HealthIndicator indicator = application.getBean(HealthIndicator.class);
                FutureTask<Status> first =
                        new FutureTask<>(() -> indicator.health().getStatus());
                Thread checker = new Thread(first, "first-health-check");
                checker.start();
                soon(
                        "a check that waits or has ended",
                        () -> first.isDone() || checker.getState() == Thread.State.TIMED_WAITING);
                server.clientLink(server.primary()).heal();

                assertThat(first.get()).isEqualTo(Status.UP);
            });
        }
    }

    @Test
    void anEvictionWhoseConnectionBreaksIsRepeated() {
        try (LocalDeployment server = LocalRedis.standalone().start();
                LocalEndpoint endpoint = LocalEndpoint.to(server.primary())) {
            LocalServer primary = server.primary();
            Storefront.at(endpoint.port()).run(application -> {
                Storefront shop = new Storefront(application);
                Cache cache = application.getBean(CacheManager.class).getCache("prices");
                // Only an eviction that fails within a second is repeated, which a busy machine may miss.
                soon("a repeated eviction", () -> {
                    primary.command("CLIENT", "UNPAUSE");
                    shop.redis.opsForValue().set("prices::fig", "old");
                    primary.command("CLIENT", "PAUSE", "60000", "WRITE");
                    CompletableFuture<Void> eviction = CompletableFuture.runAsync(() -> cache.evict("fig"));
                    soon(
                            "a waiting DEL",
                            () -> String.valueOf(primary.command("INFO", "clients"))
                                    .contains("blocked_clients:1"));
                    endpoint.cutConnections();
                    primary.command("CLIENT", "UNPAUSE");
                    return eviction.handle((done, failure) -> failure == null).get(1, TimeUnit.MINUTES);
                });
                assertThat(primary.command("GET", "prices::fig")).isNull();
            });
        }
    }

    @Test
    void hiddenReplicasAreNotMissingAndConfirmWrites() {
        try (LocalDeployment servers = LocalRedis.standalone().replicas(2).start();
                LocalEndpoint endpoint =
                        LocalEndpoint.like(EndpointKind.ELASTICACHE).start(servers.primary())) {
            Storefront.at(endpoint.port())
                    .withPropertyValues("lockstep.durability.replicas=all")
                    .run(application -> {
                        Storefront shop = new Storefront(application);
                        shop.redis.opsForValue().set("order", "paid");
                        servers.replicas()
                                .forEach(replica -> assertThat(replica.command("GET", "order"))
                                        .isEqualTo("paid"));
                        soon(
                                "two hidden replicas",
                                () -> shop.health()
                                        .getDetails()
                                        .toString()
                                        .contains("0 of 0 replicas reachable, plus 2 in sync but unreachable from"
                                                + " this process"));
                    });
        }
    }

    @Test
    void durableWritesWithoutAHistoryFailTheStart() {
        try (LocalDeployment server = LocalRedis.standalone().start();
                LocalEndpoint endpoint = LocalEndpoint.like(EndpointKind.AZURE).start(server.primary())) {
            ApplicationContextRunner runner =
                    Storefront.at(endpoint.port()).withPropertyValues("lockstep.durability.replicas=1");
            // On a busy machine the first connection may take longer than a start waits for it.
            soon("a refused start", () -> {
                AtomicReference<Throwable> failure = new AtomicReference<>();
                runner.run(application -> failure.set(application.getStartupFailure()));
                return failure.get() != null
                        && failure.get().getMessage().contains("lockstep.durability.replicas is 1");
            });
        }
    }

    /** In a cluster, where Spring's own connection takes over other calls that Lockstep refuses. */
    @Test
    void durableWritesAreRefusedIfTheLackOfAHistoryShowsLater() {
        try (LocalDeployment servers =
                        LocalRedis.cluster().shards(1).replicas(0).start();
                LocalEndpoint endpoint = LocalEndpoint.like(EndpointKind.AZURE).start(servers.primary())) {
            LocalServer primary = servers.primary();
            ClusterAddressIT.announce(primary, endpoint);
            primary.pause();
            Storefront.at(endpoint.port())
                    .withPropertyValues("lockstep.durability.replicas=1")
                    .run(application -> {
                        Storefront shop = new Storefront(application);
                        assertThat(shop.health().getStatus()).isEqualTo(Status.DOWN);
                        primary.resume();
                        soon("UP", () -> shop.health().getStatus().equals(Status.UP));

                        assertThatThrownBy(() -> shop.redis.opsForValue().set("order", "paid"))
                                .hasMessageContaining("durability");
                        assertThat(primary.command("GET", "order")).isNull();
                    });
        }
    }

    /** The token of the first request is from the time when the endpoint still showed its history. */
    @Test
    void sessionsWithoutAHistoryReadFromThePrimaryAndNeedNoToken() {
        String[] properties = {"lockstep.session.propagation=header", "lockstep.view=replica"};
        try (LocalDeployment servers = LocalRedis.standalone().replicas(1).start();
                LocalEndpoint endpoint = LocalEndpoint.like(EndpointKind.AZURE).start(servers.primary())) {
            AtomicReference<String> token = new AtomicReference<>();
            Storefront.at(servers.primary().port())
                    .withPropertyValues(properties)
                    .run(before -> token.set(request(
                            before,
                            null,
                            () -> new Storefront(before).redis.opsForValue().set("cart", "1"))));
            assertThat(token.get()).isNotNull();

            Storefront.at(endpoint.port()).withPropertyValues(properties).run(application -> {
                Storefront shop = new Storefront(application);
                request(application, token.get(), () -> {
                    assertThat(shop.redis.opsForValue().get("cart")).isEqualTo("1");
                    shop.readsAndWrites();
                });
                assertThat(request(application, null, shop::readsAndWrites)).isNull();
                assertThat(servers.replicas().get(0).calls("get")).isZero();
            });
        }
    }

    /** Returns the token for the next request. */
    static String request(ApplicationContext application, String token, Runnable work) {
        var servers = application.getBean(LockstepConnectionFactory.class).tokenMatcher();
        RequestSession request = new RequestSession(() -> new SessionFactories(servers, List.of()), token);
        request.bindToThread();
        try {
            work.run();
        } finally {
            RequestSession.unbindFromThread();
        }
        return request.token();
    }
}
