package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.spring.Tenant;
import java.util.concurrent.CompletableFuture;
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

/** Processes of an old and a new release beside one another, on the way from Spring's own cache to one that is never older. */
@Execution(ExecutionMode.SAME_THREAD)
@Tag("long")
class RolloutIT {

    private static final String BEFORE = "lockstep.cache.other.database=never-older";
    private static final String PREPARE = "lockstep.cache.prices.database=prepare";
    private static final String LEVEL = "lockstep.cache.prices.database=never-older";
    private static final String ROLLOUT = "lockstep.cache.prices.rollout=true";
    private static final String[] NEVER_OLDER = {LEVEL, ROLLOUT};

    private static LocalDeployment redis;
    private static String database;

    @BeforeAll
    static void start() {
        redis = LocalRedis.standalone().start();
        database = Shop.database();
    }

    @AfterAll
    static void stop() {
        redis.close();
    }

    private static ConfigurableApplicationContext pod(String... properties) {
        String[] all = java.util.Arrays.copyOf(properties, properties.length + 1);
        all[properties.length] = "lockstep.database.create-tables=true";
        return Shop.start(redis, database, Shop.class, all);
    }

    /** Each sees what the other has changed. */
    private static void agree(ConfigurableApplicationContext one, ConfigurableApplicationContext other, int id) {
        Shop.Prices ones = one.getBean(Shop.Prices.class);
        Shop.Prices others = other.getBean(Shop.Prices.class);
        for (int price = 1; price < 10; price += 3) {
            ones.change(id, price);
            assertThat(others.of(id)).isEqualTo(price);
            assertThat(ones.of(id)).isEqualTo(price);
            others.put(id, price + 1);
            assertThat(ones.of(id)).isEqualTo(price + 1);
            assertThat(others.of(id)).isEqualTo(price + 1);
            ones.raiseAll();
            assertThat(others.of(id)).isEqualTo(price + 2);
            assertThat(ones.of(id)).isEqualTo(price + 2);
        }
        int loads = ones.loads() + others.loads();
        assertThat(ones.of(id)).isEqualTo(others.of(id));
        assertThat(ones.loads() + others.loads()).isEqualTo(loads); // so both have it
    }

    @Test
    void eachStepWorksBesideTheOneBefore() {
        try (ConfigurableApplicationContext before = pod(BEFORE);
                ConfigurableApplicationContext preparing = pod(PREPARE);
                ConfigurableApplicationContext preparingToo = pod(PREPARE);
                ConfigurableApplicationContext after = pod(NEVER_OLDER);
                ConfigurableApplicationContext afterToo = pod(NEVER_OLDER)) {
            agree(before, preparing, 1);
            agree(preparing, before, 2);
            agree(preparing, preparingToo, 3);
            agree(preparing, after, 4);
            agree(after, preparing, 5);
            agree(after, afterToo, 6);
        }
    }

    @Test
    void whatWasKeptBeforeOthersStoppedToTellDoesNotCountAgain() {
        int id = 7;
        try (ConfigurableApplicationContext earlier = pod(NEVER_OLDER)) {
            Shop.Prices prices = earlier.getBean(Shop.Prices.class);
            prices.change(id, 70);
            assertThat(prices.of(id)).isEqualTo(70);
        }
        try (ConfigurableApplicationContext before = pod(BEFORE)) {
            before.getBean(Shop.Prices.class).change(id, 1);
        }
        try (ConfigurableApplicationContext preparing = pod(PREPARE);
                ConfigurableApplicationContext after = pod(NEVER_OLDER)) {
            Shop.Prices prices = after.getBean(Shop.Prices.class);
            await().untilAsserted(() -> assertThat(prices.of(id)).isEqualTo(1));
            assertThat(preparing.getBean(Shop.Prices.class).of(id)).isEqualTo(1);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"one:NAME:", "TENANT:NAME:"})
    void aPrefixWithOneColonWorksBesideEachStepAndBesidePlainSpring(String prefix) {
        try (var plain = ComputedPrefix.start(redis, database, prefix, "lockstep.enabled=false");
                var ordinary = ComputedPrefix.start(redis, database, prefix);
                var preparing = ComputedPrefix.start(redis, database, prefix, PREPARE);
                var rollingOut = ComputedPrefix.start(redis, database, prefix, LEVEL, ROLLOUT);
                var finished = ComputedPrefix.start(redis, database, prefix, LEVEL)) {
            Tenant.run("a", () -> {
                agree(ordinary, preparing, 11); // not the plain pod: Spring Data 4 evicts asynchronously
                agree(preparing, rollingOut, 12);
                agree(rollingOut, preparing, 13);
                agree(finished, rollingOut, 14);
                agree(rollingOut, finished, 15);

                Shop.Prices updated = rollingOut.getBean(Shop.Prices.class);
                Shop.fill(Shop.cache(rollingOut, "prices"), 16, () -> updated.of(16));
                assertThat(plain.getBean(Shop.Prices.class).of(16)).isEqualTo(updated.loadDirectly(16));
                await().pollInSameThread()
                        .until(() -> Shop.cache(plain, "prices").get(16) != null);
                Shop.cache(finished, "prices").clear();
                assertThat(Shop.cache(plain, "prices").get(16))
                        .as("after the rollout, Spring's keys are left alone")
                        .isNotNull();
            });
        }
    }

    @Test
    void theDeletionOfSpringsKeyIsNotTakenForAnotherEviction() {
        try (ConfigurableApplicationContext pod = pod(NEVER_OLDER)) {
            Cache prices = Shop.cache(pod, "prices");
            ReadThrough<?, ?> values = (ReadThrough<?, ?>) prices.getNativeCache();
            long before = values.stats().changes();

            prices.evict(20);

            assertThat(values.stats().changes() - before).isOne();
        }
    }

    @Test
    void aPreparingPodCachesAnAsynchronousResult() {
        try (ConfigurableApplicationContext preparing = pod(PREPARE)) {
            CompletableFuture<Integer> load = new CompletableFuture<>();
            CompletableFuture<Integer> result =
                    preparing.getBean(Shop.Prices.class).when(19, load);
            load.complete(190);

            assertThat(result.join()).isEqualTo(190);
            assertThat(Shop.cache(preparing, "prices").get(19, Integer.class)).isEqualTo(190);
        }
    }
}
