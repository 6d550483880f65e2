package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.internal.cache.LockstepCacheAutoConfiguration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.cache.autoconfigure.CacheAutoConfiguration;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnection;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettucePoolingClientConfiguration;

/**
 * Each call of Spring Data gives over Lockstep what it gives over Lettuce, on the same servers. The application has two factories:
 * that of Spring Boot, and one with a pool for another server.
 */
@ResourceLock("SpringDataIT")
@TestInstance(Lifecycle.PER_CLASS)
@Tag("long")
class SpringDataIT {

    private static final String BOOTS = "redisConnectionFactory";
    private static final String POOLED = "pooled";

    /** Where both refuse a call, and Lockstep's exception says more than a RedisSystemException. */
    private static final Map<String, List<String>> OTHER_EXCEPTIONS = Map.of(
            "exec without multi", List.of("InvalidDataAccessApiUsageException", "false", "1"),
            "discard without multi", List.of("InvalidDataAccessApiUsageException", "false", "1"),
            "connection outlives its application", List.of("RedisConnectionFailureException", "done"));

    /** Where Spring Data's connection to a cluster refuses what Lockstep does. */
    private static final Map<String, List<String>> MORE_ON_A_CLUSTER = Map.of(
            "watch that fails", List.of("[2, true, 2]"),
            "watch that succeeds, twice", List.of("101"));

    private LocalDeployment sentinel;
    private LocalDeployment cluster;
    private LocalDeployment single;

    @BeforeAll
    void start() {
        sentinel = LocalRedis.sentinel().start();
        cluster = LocalRedis.cluster().start();
        single = LocalRedis.standalone().start();
    }

    @AfterAll
    void stop() {
        sentinel.close();
        cluster.close();
        single.close();
    }

    @TestFactory
    Stream<DynamicTest> onASentinelGroup() {
        return compared(sentinel, BOOTS, Map.of());
    }

    @TestFactory
    Stream<DynamicTest> onACluster() {
        return compared(cluster, BOOTS, MORE_ON_A_CLUSTER);
    }

    @Test
    void aConnectionFindsTheSentinelsThatItIsGiven() {
        Applications.runner(single).run(context -> {
            try (var connection = (LettuceConnection)
                    context.getBean(LettuceConnectionFactory.class).getConnection()) {
                connection.setSentinelConfiguration(new RedisSentinelConfiguration()
                        .sentinel("127.0.0.1", sentinel.sentinels().get(0).port()));
                assertThat(connection.getSentinelConnection().masters()).hasSize(1);
            }
        });
    }

    @TestFactory
    Stream<DynamicTest> withAPool() {
        return compared(sentinel, POOLED, Map.of());
    }

    private Stream<DynamicTest> compared(LocalDeployment servers, String factory, Map<String, List<String>> different) {
        Map<String, ThrowingConsumer<Calls>> together = new LinkedHashMap<>();
        Operations.addTo(together);
        ValueCalls.addTo(together);
        SessionCalls.addTo(together);
        CacheCalls.addTo(together);
        RepositoryCalls.addTo(together);
        ListenerCalls.addTo(together);
        PipelineCalls.addTo(together);
        if (servers != cluster) { // Spring Data alone has no transactions there
            TransactionCalls.addTo(together);
        }
        NamedCalls.addTo(together);
        Map<String, ThrowingConsumer<Calls>> ends = new LinkedHashMap<>();
        EndCalls.addTo(ends);

        var applications = new ArrayList<>(List.of(together));
        ends.forEach((name, end) -> applications.add(Map.of(name, end)));

        Map<String, List<String>> known = new HashMap<>(OTHER_EXCEPTIONS);
        known.putAll(different);
        String where = (servers == cluster ? "cluster, " : "") + factory;
        List<DynamicTest> tests = new ArrayList<>();
        for (var comparisons : applications) {
            var plain = run(servers, factory, false, comparisons);
            var ours = run(servers, factory, true, comparisons);
            for (String name : comparisons.keySet()) {
                tests.add(DynamicTest.dynamicTest(
                        name,
                        () -> assertThat(ours.get(name).get())
                                .as("%s: %s", where, name)
                                .isEqualTo(
                                        known.getOrDefault(name, plain.get(name).get()))));
            }
        }
        return tests.stream();
    }

    /** Runs them in one application. */
    private Map<String, Supplier<List<String>>> run(
            LocalDeployment servers,
            String factory,
            boolean lockstep,
            Map<String, ThrowingConsumer<Calls>> comparisons) {
        Map<String, Supplier<List<String>>> results = new HashMap<>();
        Applications.runner(servers)
                .withConfiguration(
                        AutoConfigurations.of(CacheAutoConfiguration.class, LockstepCacheAutoConfiguration.class))
                .withUserConfiguration(Caching.class)
                // After the auto-configurations, or Spring Boot would make no factory.
                .withInitializer(context ->
                        context.addBeanFactoryPostProcessor(beans -> ((GenericApplicationContext) context)
                                .registerBean(
                                        POOLED,
                                        LettuceConnectionFactory.class,
                                        this::pooled,
                                        bean -> bean.setAutowireCandidate(false))))
                .withPropertyValues(
                        "lockstep.enabled=" + lockstep,
                        "lockstep.view=session",
                        "lockstep.near-cache.near.entries=10",
                        "spring.cache.redis.time-to-live=1h",
                        "spring.data.redis.lettuce.pool.enabled=false")
                .run(application -> {
                    assertThat(application).hasNotFailed();
                    var used = application.getBean(factory, LettuceConnectionFactory.class);
                    var other =
                            application.getBean(factory.equals(BOOTS) ? POOLED : BOOTS, LettuceConnectionFactory.class);
                    assertThat(List.of(used, other))
                            .allMatch(each -> each instanceof LockstepConnectionFactory == lockstep);
                    comparisons.forEach((name, comparison) -> {
                        servers.flushAll();
                        single.flushAll();
                        Calls calls = new Calls(application.getSourceApplicationContext(), used, other);
                        try {
                            comparison.accept(calls);
                            results.put(name, () -> calls.seen);
                        } catch (Throwable e) {
                            results.put(name, () -> {
                                throw new AssertionError(
                                        name + " failed over " + (lockstep ? "Lockstep" : "Lettuce") + " after "
                                                + calls.seen,
                                        e);
                            });
                        }
                    });
                });
        return results;
    }

    private LettuceConnectionFactory pooled() {
        var server = new RedisStandaloneConfiguration(
                single.primary().host(), single.primary().port());
        server.setDatabase(3);
        var factory = new LettuceConnectionFactory(server, LettucePoolingClientConfiguration.defaultConfiguration());
        factory.setShareNativeConnection(false); // so that each call takes its connection from the pool
        return factory;
    }

    @Configuration(proxyBeanMethods = false)
    @EnableCaching
    static class Caching {}
}
