package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.spring.Tenant;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.Cache;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

/** Database caches whose key prefix holds the caller's tenant. */
@Execution(ExecutionMode.SAME_THREAD)
class TenantsIT {

    private static LocalDeployment redis;
    private static String database;
    private static ConfigurableApplicationContext shop;

    @BeforeAll
    static void start() {
        redis = LocalRedis.standalone().start();
        database = Shop.publishedDatabase();
        shop = pod("lockstep.cache.near.database=soon-equal", "lockstep.near-cache.near.entries=100");
    }

    @AfterAll
    static void stop() {
        shop.close();
        redis.close();
    }

    private static ConfigurableApplicationContext pod(String... properties) {
        return ComputedPrefix.start(
                redis,
                database,
                "NAME/TENANT:",
                Stream.concat(Stream.of("lockstep.cache.prices.database=never-older"), Stream.of(properties))
                        .toArray(String[]::new));
    }

    private static void fill(Cache cache, String tenant, Object key) {
        Tenant.run(
                tenant,
                () -> Shop.fill(
                        cache,
                        key,
                        () -> assertThat(cache.get(key, () -> "of " + tenant)).isEqualTo("of " + tenant)));
    }

    private static String cached(Cache cache, String tenant, Object key) {
        return Tenant.call(tenant, () -> cache.get(key, String.class));
    }

    @ParameterizedTest
    @ValueSource(strings = {"prices", "near"})
    void tenantsReadEvictAndClearOnlyTheirOwnEntries(String name) {
        Cache cache = Shop.cache(shop, name);
        List<String> tenants = List.of("a", "b", "c", "d", "");
        tenants.forEach(tenant -> fill(cache, tenant, 1));
        assertThat(cached(cache, "a:", 1)).isNull();

        shop.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
            Tenant.run("a", () -> cache.evict(1));
            Tenant.run("b", cache::clear);
            assertThat(cached(cache, "b", 1)).isNull();
            assertThat(cached(cache, "c", 1)).isEqualTo("of c");
        });
        Tenant.run("c", () -> ((ReadThrough<?, ?>) cache.getNativeCache()).changedAll());

        assertThat(tenants).map(tenant -> cached(cache, tenant, 1)).containsExactly(null, null, null, "of d", "of ");
    }

    @Test
    void aLoadThatEndsWithoutItsTenantIsNotCached() {
        Cache cache = Shop.cache(shop, "prices");
        fill(cache, "a", 20);
        CompletableFuture<String> load = new CompletableFuture<>();
        CompletableFuture<String> result = Tenant.call("a", () -> cache.retrieve(2, () -> load));
        load.complete("of nobody");

        assertThat(result.join()).isEqualTo("of nobody");
        assertThat(cached(cache, "a", 2)).isNull();
        assertThat(cached(cache, "", 2)).isNull();
    }

    @Test
    void eachCallerOfANearCacheGetsItsOwnMutableObject() {
        Cache cache = Shop.cache(shop, "near");
        ReadThrough<?, ?> values = (ReadThrough<?, ?>) cache.getNativeCache();
        long before = values.stats().nearHits();
        await().pollInterval(Duration.ofMillis(5)).until(() -> {
            List<String> value = Tenant.call("a", () -> cache.get(3, () -> new ArrayList<>(List.of("loaded"))));
            assertThat(value).containsExactly("loaded");
            value.add("changed by a caller");
            return values.stats().nearHits() > before + 2;
        });
    }

    @Tag("long")
    @Test
    void podsThatStartUnderDifferentTenantsShareEntries() {
        try (ConfigurableApplicationContext other = Tenant.call("a", TenantsIT::pod)) {
            Cache here = Shop.cache(shop, "prices");
            Cache there = Shop.cache(other, "prices");
            for (String tenant : List.of("", "a", "b")) {
                fill(here, tenant, 4);
                fill(there, tenant, 4);
                assertThat(cached(here, tenant, 4)).isEqualTo("of " + tenant);
                Tenant.run(tenant, there::clear);
                assertThat(cached(here, tenant, 4)).isNull();
            }
        }
    }

    @Tag("long")
    @Test
    void thousandsOfTenantsAddNoConnectionsAndNothingToTheGate() {
        Cache near = Shop.cache(shop, "near");
        Cache prices = Shop.cache(shop, "prices");
        var jdbc = shop.getBean(JdbcTemplate.class);
        String gate = "select length(state) from lockstep_gate where id = 1";
        fill(prices, "a", 5);
        int gateLength = jdbc.queryForObject(gate, Integer.class);
        for (int i = 0; i < 5000; i++) {
            String tenant = "t" + i;
            for (Cache cache : List.of(near, near, prices)) {
                assertThat(Tenant.call(tenant, () -> cache.get(5, () -> tenant)))
                        .isEqualTo(tenant);
            }
        }
        assertThat(jdbc.queryForObject(gate, Integer.class)).isLessThan(2 * gateLength);
        assertThat(shop.getBean(Lockstep.class).primary().sync().clientList().lines())
                .hasSizeLessThan(20);
    }

    @Tag("long")
    @Test
    void aFollowedCacheEvictsPrefixedAndConvertedKeys() {
        try (ConfigurableApplicationContext followed =
                pod("lockstep.cache.followed.follow=product(id)", "lockstep.follow.bound=3s")) {
            Cache cache = Shop.cache(followed, "followed");
            ReadThrough<?, ?> values = (ReadThrough<?, ?>) cache.getNativeCache();
            await().atMost(Duration.ofSeconds(40))
                    .until(() -> values.followStatus().orElseThrow().isProven());
            short converted = 7;
            fill(cache, "a", 6);
            fill(cache, "b", 6);
            fill(cache, "", converted);
            fill(cache, "a", converted);
            TestDatabase.runAt(database, "update product set price = 1 where id in (6, 7)");

            await().pollDelay(Duration.ofSeconds(3)).until(() -> true); // the bound
            assertThat(cached(cache, "a", 6)).isNull();
            assertThat(cached(cache, "b", 6)).isNull();
            assertThat(cached(cache, "", converted)).isNull();
            assertThat(cached(cache, "a", converted)).isNull();
        }
    }

    @Tag("long")
    @Test
    void aPreparingPodClearsWhatAnyTenantHasCachedEarlier() {
        Cache cache = Shop.cache(shop, "prices");
        fill(cache, "a", 8);
        try (var preparing =
                ComputedPrefix.start(redis, database, "NAME/TENANT:", "lockstep.cache.prices.database=prepare")) {
            await().until(() -> cached(cache, "a", 8) == null);
            assertThat(cached(Shop.cache(preparing, "prices"), "a", 8)).isNull();
        }
    }

    @Tag("long")
    @Test
    void keysThatTheSerializerFoldsAreOneEntry() {
        try (ConfigurableApplicationContext folding = pod("lower-case=true")) {
            Cache cache = Shop.cache(folding, "prices");
            fill(cache, "a", "Ann");
            assertThat(cached(cache, "a", "ann")).isEqualTo("of a");
            Tenant.run("a", () -> cache.evict("ANN"));
            assertThat(cached(cache, "a", "Ann")).isNull();
        }
    }

    @Tag("long")
    @Test
    void aCacheThatFollowsWholeTablesEvictsATenantsValues() {
        try (ConfigurableApplicationContext followed =
                pod("lockstep.cache.whole.follow=product(*)", "lockstep.follow.bound=10m")) {
            Cache cache = Shop.cache(followed, "whole");
            ReadThrough<?, ?> values = (ReadThrough<?, ?>) cache.getNativeCache();
            await().atMost(Duration.ofSeconds(40))
                    .until(() -> values.followStatus().orElseThrow().isProven());
            fill(cache, "a", 9);
            var commands = followed.getBean(Lockstep.class).primary().sync();
            assertThat(commands.keys("lockstep:cache:whole/a:*"))
                    .isNotEmpty()
                    .allMatch(name -> commands.ttl(name) > 600);

            TestDatabase.runAt(database, "update product set price = 1 where id = 9");
            await().atMost(Duration.ofSeconds(40)).until(() -> cached(cache, "a", 9) == null);
        }
    }
}
