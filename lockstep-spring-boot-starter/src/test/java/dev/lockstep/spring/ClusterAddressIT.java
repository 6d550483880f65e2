package dev.lockstep.spring;

import static dev.lockstep.spring.Storefront.soon;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.spring.internal.session.TokenCodec;
import dev.lockstep.spring.internal.session.TokenPart;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.data.redis.autoconfigure.LettuceClientConfigurationBuilderCustomizer;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.data.redis.core.RedisCallback;

/** Applications whose {@code spring.data.redis.host} leads to a Redis Cluster. */
@Tag("long")
class ClusterAddressIT {

    private static final Duration SOON = Duration.ofSeconds(60);

    /** A service's node names the service's address as its own. */
    static void announce(LocalServer node, LocalEndpoint endpoint) {
        node.command("CONFIG", "SET", "cluster-announce-port", "" + endpoint.port());
        soon(
                "the announced port",
                () -> String.valueOf(node.command("CLUSTER", "NODES")).contains(":" + endpoint.port() + "@"));
    }

    @Test
    void oneShardAsWithElastiCacheServerless() {
        try (LocalDeployment servers =
                        LocalRedis.cluster().shards(1).replicas(0).start();
                LocalEndpoint endpoint =
                        LocalEndpoint.like(EndpointKind.SERVERLESS).start(servers.primary())) {
            announce(servers.primary(), endpoint);
            Storefront.listeningAt(endpoint.port()).run(application -> {
                Storefront shop = new Storefront(application);
                List<Object> replies = shop.redis.execute((RedisCallback<List<Object>>) connection -> {
                    connection.multi();
                    connection.stringCommands().incr("orders".getBytes());
                    return connection.exec();
                });
                assertThat(replies).containsExactly(1L);
                works(application);
            });
        }
    }

    /** As with ElastiCache in cluster mode: the address leads to any node, and the nodes can be reached. */
    @ParameterizedTest
    @ValueSource(strings = {"spring.data.redis.host=%s", "spring.data.redis.cluster.nodes=%s:%d"})
    void aConfigurationEndpoint(String property) {
        try (LocalDeployment servers =
                        LocalRedis.cluster().shards(3).replicas(1).start();
                LocalEndpoint endpoint =
                        LocalEndpoint.like(EndpointKind.PLAIN).refuse("CONFIG").start(servers.dataNodes())) {
            Storefront.listeningAt(endpoint.port())
                    .withPropertyValues(property.formatted(endpoint.host(), endpoint.port()))
                    .run(ClusterAddressIT::works);
        }
    }

    @Test
    void severalShardsThatAreDownAtTheStart() {
        try (LocalDeployment servers =
                LocalRedis.cluster().shards(3).replicas(0).password("s3cret").start()) {
            List<LocalServer> nodes = servers.primaries();
            nodes.forEach(LocalServer::pause);
            Storefront.listeningAt(nodes.get(0).port())
                    .withPropertyValues("spring.data.redis.password=s3cret", "lockstep.timeout=1m")
                    .run(application -> {
                        try (RedisConnection early = application
                                .getBean(RedisConnectionFactory.class)
                                .getConnection()) {
                            nodes.forEach(LocalServer::resume);
                            transaction(early, "a"); // its slot is in the last shard
                            early.keyCommands().rename("a".getBytes(), "b".getBytes());
                            assertThat(early.stringCommands().get("b".getBytes()))
                                    .asString()
                                    .isEqualTo("1");
                        }
                        works(application);

                        Storefront shop = new Storefront(application);
                        shop.keepsPricesNear(() -> shop.redis.delete("prices::pear"));
                        assertThat(shop.redis
                                        .opsForCluster()
                                        .ping(application
                                                .getBean(RedisConnectionFactory.class)
                                                .getClusterConnection()
                                                .clusterGetNodeForSlot(0)))
                                .isEqualTo("PONG");
                    });
        }
    }

    /** A union across slots goes over Spring's own connection. */
    @ParameterizedTest
    @ValueSource(strings = {"spring.data.redis.host=%s", "spring.data.redis.cluster.nodes=%s:%d"})
    @SuppressWarnings("deprecation") // Spring Boot 3 has no successor
    void aProviderOfCredentialsServesAllConnections(String property) {
        try (LocalDeployment servers =
                LocalRedis.cluster().shards(3).replicas(0).password("t0ken").start()) {
            LocalServer node = servers.primaries().get(0);
            Storefront.listeningAt(node.port())
                    .withPropertyValues(property.formatted(node.host(), node.port()))
                    .withBean(
                            RedisCredentialsProvider.class,
                            () -> RedisCredentialsProvider.from(() -> RedisCredentials.just(null, "t0ken")))
                    .withUserConfiguration(Credentials.class)
                    .run(ClusterAddressIT::works);
        }
    }

    @SuppressWarnings("deprecation") // Lettuce 6 has no replacement for RedisCredentialsProvider
    static class Credentials {
        // [readme]
        @Bean
        LettuceClientConfigurationBuilderCustomizer login(RedisCredentialsProvider tokens) {
            return lettuce -> lettuce.redisCredentialsProviderFactory(new RedisCredentialsProviderFactory() {
                @Override
                public RedisCredentialsProvider createCredentialsProvider(RedisConfiguration redis) {
                    return tokens;
                }
            });
        }
        // [/readme]
    }

    @Test
    void aTokenReachesAServiceThatNamesTheClusterByItsNodes() {
        try (LocalDeployment servers =
                LocalRedis.cluster().shards(3).replicas(0).start()) {
            String propagation = "lockstep.session.propagation=header";
            Storefront.at(servers.primaries().get(0).port())
                    .withPropertyValues(propagation)
                    .run(one -> Applications.runner(servers)
                            .withPropertyValues(propagation)
                            .run(other -> {
                                var redis = new Storefront(one).redis;
                                String token = EndpointsIT.request(
                                        one, null, () -> redis.opsForValue().set("a", "1"));
                                TokenPart part = TokenCodec.decode(token).get(0);
                                var factory = other.getBean(LockstepConnectionFactory.class);
                                factory.lockstep().primary().sync().get("a");

                                assertThat(factory.tokenMatcher().mayOwn(part)).isTrue();
                                assertThat(one.getBean(LockstepConnectionFactory.class)
                                                .tokenMatcher()
                                                .withLocalNames(part)
                                                .positions())
                                        .isEqualTo(part.positions());
                            }));
        }
    }

    private static void transaction(RedisConnection connection, String key) {
        connection.watch(key.getBytes());
        connection.multi();
        connection.stringCommands().incr(key.getBytes());
        assertThat(connection.exec()).containsExactly(1L);
    }

    private static void works(ApplicationContext application) {
        Storefront shop = new Storefront(application);
        shop.readsAndWrites();
        shop.hears();

        IntStream.range(0, 20).forEach(product -> shop.prices.of("product-" + product));
        soon("the entries", () -> shop.redis.keys("prices::product-*").size() == 20);
        shop.prices.allChanged();
        soon("an empty cache", () -> shop.redis.keys("prices::*").isEmpty());

        try (RedisConnection connection =
                application.getBean(RedisConnectionFactory.class).getConnection()) {
            transaction(connection, "visits");
        }

        shop.redis.opsForSet().add("x", "1");
        shop.redis.opsForSet().add("y", "2");
        assertThat(shop.redis.opsForSet().union("x", "y")).containsExactlyInAnyOrder("1", "2");
        ReactiveStringRedisTemplate reactive = application.getBean(ReactiveStringRedisTemplate.class);
        assertThat(reactive.opsForSet().union("x", "y").collectList().block(SOON))
                .containsExactlyInAnyOrder("1", "2");
    }
}
