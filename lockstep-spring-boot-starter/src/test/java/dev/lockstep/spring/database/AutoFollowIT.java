package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.spring.internal.support.report.LockstepHealth;
import java.io.IOException;
import java.io.ObjectOutputStream;
import java.io.Serial;
import java.io.Serializable;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.cache.Cache;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

/** {@code follow=auto} with JdbcTemplate. The bound is long, so only the log can explain a new value. */
@Tag("long")
class AutoFollowIT {

    private static final Duration PATIENCE = Duration.ofSeconds(40);

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private final String database = Shop.database();

    AutoFollowIT() {
        TestDatabase.runAt(
                database,
                "create table currency (id int primary key, symbol varchar(9))",
                "insert into currency values (1, 'EUR')");
        if (!Shop.ON_MYSQL) {
            TestDatabase.runAt(database, "create publication lockstep for table product, currency");
        }
    }

    private ConfigurableApplicationContext start(String... more) {
        return start(Labels.class, more);
    }

    private ConfigurableApplicationContext start(Class<?> bean, String... more) {
        Stream<String> common = Stream.of(
                "spring.autoconfigure.exclude=" + Shop.JPA,
                "lockstep.cache.prices.follow=auto",
                "lockstep.database.create-tables=true",
                "lockstep.follow.bound=10m");
        ConfigurableApplicationContext shop = Shop.start(
                redis, database, bean, Stream.concat(common, Stream.of(more)).toArray(String[]::new));
        await().atMost(PATIENCE).until(() -> health(shop).get("cache prices").contains("confirmed in sync"));
        return shop;
    }

    private static Map<String, String> health(ConfigurableApplicationContext shop) {
        return LockstepHealth.of(shop).details();
    }

    record Query(String language, int productId) {}

    /** Reads its symbol only when it is serialized, as a lazy association would. */
    static final class Label implements Serializable {
        @Serial
        private static final long serialVersionUID = 1;

        private final transient Supplier<String> lazySymbol;
        private String symbol;

        Label(Supplier<String> lazySymbol) {
            this.lazySymbol = lazySymbol;
        }

        @Serial
        private void writeObject(ObjectOutputStream out) throws IOException {
            symbol = lazySymbol.get();
            out.defaultWriteObject();
        }
    }

    static class Labels {
        private final JdbcTemplate jdbc;
        private final Shop.Prices prices;

        Labels(JdbcTemplate jdbc, Shop.Prices prices) {
            this.jdbc = jdbc;
            this.prices = prices;
        }

        private String symbol() {
            return jdbc.queryForObject("select max(symbol) from currency", String.class);
        }

        @Cacheable(cacheNames = "prices", key = "'label' + #query.productId()")
        public String of(Query query) {
            return prices.of(query.productId()) + " " + symbol();
        }

        @Cacheable("prices")
        public int priceOfNext(int id) {
            return prices.loadDirectly(id + 1);
        }

        @Cacheable(cacheNames = "prices", key = "'lazy' + #id")
        public Label lazy(int id) {
            prices.loadDirectly(id);
            return new Label(this::symbol);
        }
    }

    @Test
    void eachMethodFollowsWhatItReadsAndHealthShowsThat() {
        try (ConfigurableApplicationContext shop = start()) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Labels labels = shop.getBean(Labels.class);
            Cache cache = Shop.cache(shop, "prices");
            prices.of(9);
            labels.of(new Query("en", 9));
            Shop.fill(cache, 1, () -> prices.of(1));
            Shop.fill(cache, 2, () -> prices.of(2));
            Shop.fill(cache, "label2", () -> labels.of(new Query("en", 2)));

            TestDatabase.runAt(database, "update product set price = 11 where id = 1");
            await().atMost(PATIENCE).until(() -> prices.of(1) == 11);
            assertThat(cache.get("label2")).isNotNull();

            TestDatabase.runAt(database, "update currency set symbol = 'USD'");
            await().atMost(PATIENCE).until(() -> labels.of(new Query("en", 2)).equals("20 USD"));
            assertThat(cache.get(2)).isNotNull();

            prices.change(2, 21);
            assertThat(prices.of(2)).isEqualTo(21);
            assertThat(health(shop))
                    .containsEntry("cache prices in Prices.of(int)", "follows product(id=#0)")
                    .containsEntry("cache prices in Labels.of(Query)", "follows currency, product(id=#0.1)");
        }
    }

    @Test
    void aConnectionThatTheCallerHeldBeforeTheLoadIsObserved() {
        try (ConfigurableApplicationContext shop = start()) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            TransactionTemplate transaction = shop.getBean(TransactionTemplate.class);
            Cache cache = Shop.cache(shop, "prices");
            for (int id : List.of(9, 1)) {
                Shop.fill(cache, id, () -> transaction.execute(status -> prices.of(id)));
                Shop.fill(cache, id + 10, () -> prices.ofInTransaction(id + 10));
                Shop.fill(cache, id + 20, () -> prices.ofOnceApart(id + 20));
            }

            assertThat(health(shop))
                    .containsEntry("cache prices in Prices.of(int)", "follows product(id=#0)")
                    .containsEntry("cache prices in Prices.ofInTransaction(int)", "follows product(id=#0)")
                    .containsEntry("cache prices in Prices.ofOnceApart(int)", "follows product(id=#0)");
        }
    }

    @Test
    void whatTheSerializerLoadsCountsToo() {
        try (ConfigurableApplicationContext shop = start()) {
            Labels labels = shop.getBean(Labels.class);
            Cache cache = Shop.cache(shop, "prices");
            labels.lazy(9);
            Shop.fill(cache, "lazy1", () -> labels.lazy(1));

            TestDatabase.runAt(database, "update currency set symbol = 'USD'");

            await().atMost(PATIENCE).until(() -> "USD".equals(labels.lazy(1).symbol));
        }
    }

    @Test
    void aLoadOnAnotherThreadLivesAtMostTheBound() {
        try (ConfigurableApplicationContext shop = start("lockstep.follow.bound=2s")) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Shop.fill(Shop.cache(shop, "prices"), 1, () -> prices.later(1).join());

            TestDatabase.runAt(database, "update product set price = 11 where id = 1");

            await().atMost(PATIENCE).until(() -> prices.later(1).join() == 11);
            assertThat(health(shop).get("cache prices in Prices.later(int)")).contains("a short TTL", "another thread");
        }
    }

    @Test
    void podsWithoutLockstepKeepWorkingBesideNewOnes() {
        try (ConfigurableApplicationContext old = Shop.start(redis, database, Shop.class, "lockstep.enabled=false");
                ConfigurableApplicationContext shop = start()) {
            Shop.Prices before = old.getBean(Shop.Prices.class);
            Shop.Prices after = shop.getBean(Shop.Prices.class);
            Shop.fill(Shop.cache(old, "prices"), 1, () -> before.of(1));
            Shop.fill(Shop.cache(shop, "prices"), 1, () -> after.of(1));
            assertThat(Shop.cache(old, "prices").get(1)).isNotNull();

            after.change(1, 11);
            assertThat(List.of(before.of(1), after.of(1))).containsOnly(11);

            before.change(1, 12);
            await().atMost(PATIENCE).until(() -> before.of(1) == 12 && after.of(1) == 12);

            after.raiseAll();
            assertThat(List.of(before.of(1), after.of(1))).containsOnly(13);
        }
    }

    @Test
    void springsKeysAreLeftAloneOnceTheRolloutIsTurnedOff() {
        try (ConfigurableApplicationContext old = Shop.start(redis, database, Shop.class, "lockstep.enabled=false");
                ConfigurableApplicationContext shop = start("lockstep.cache.prices.rollout=false")) {
            Shop.fill(
                    Shop.cache(old, "prices"),
                    1,
                    () -> old.getBean(Shop.Prices.class).of(1));

            shop.getBean(Shop.Prices.class).change(1, 11);

            assertThat(Shop.cache(old, "prices").get(1)).isNotNull();
        }
    }

    @Test
    void aRunningDatabaseCacheChangesToAutoAndStaysNeverOlder() {
        try (ConfigurableApplicationContext shop = start();
                ConfigurableApplicationContext old =
                        Shop.start(redis, database, Shop.class, "lockstep.cache.prices.database=never-older")) {
            List<Shop.Prices> pods = List.of(old.getBean(Shop.Prices.class), shop.getBean(Shop.Prices.class));
            for (int price = 11; price < 30; price++) {
                Shop.Prices reader = pods.get(price % 2);
                Shop.fill(Shop.cache(price % 2 == 0 ? old : shop, "prices"), 1, () -> reader.of(1));

                pods.get(1 - price % 2).change(1, price);

                assertThat(reader.of(1)).isEqualTo(price);
            }
        }
    }

    @Test
    void aMethodWhoseStatementsContradictItsRuleFollowsTheWholeTable() {
        try (ConfigurableApplicationContext shop = start("lockstep.cache.prices.follow=product(id)")) {
            Labels labels = shop.getBean(Labels.class);
            Shop.fill(Shop.cache(shop, "prices"), 1, () -> labels.priceOfNext(1));

            TestDatabase.runAt(database, "update product set price = 21 where id = 2");

            await().atMost(PATIENCE).until(() -> labels.priceOfNext(1) == 21);
            assertThat(health(shop).get("cache prices in Labels.priceOfNext(int)"))
                    .contains("any change to product");
        }
    }

    @Test
    void aWrongListOfTablesStopsTheStart() {
        assertThatThrownBy(() -> start("lockstep.follow.tables=product currency"))
                .hasMessageContainingAll("lockstep.follow.tables", "commas");
        assertThatThrownBy(() -> start("lockstep.follow.tables=products"))
                .hasMessageContainingAll("follow=auto", "lockstep.follow.tables", "products");
        assertThatThrownBy(() -> start("lockstep.cache.prices.follow=auto, product(id)"))
                .hasMessageContaining("the single word 'auto'");
    }

    @Test
    void theStartWarnsOfTablesThatAreNotPublished() {
        assumeFalse(Shop.ON_MYSQL, "MySQL has no publication");
        try (LogLines log = new LogLines("dev.lockstep.readthrough")) {
            TestDatabase.runAt(database, "alter publication lockstep drop table currency");
            start("lockstep.follow.tables=*").close();
            assertThat(String.join("\n", log.lines()))
                    .contains(
                            "(follow=auto) cannot track some of the tables listed in",
                            "add table only public.currency;");

            TestDatabase.runAt(database, "alter publication lockstep drop table product");
            start().close();
            assertThat(String.join("\n", log.lines())).contains("(follow=auto) has no tables to track");
        }
    }

    static class Codes {
        @CachePut(cacheNames = "codes", key = "#user")
        public String issue(String user) {
            return "1234";
        }

        @Cacheable(cacheNames = "codes", unless = "#result == null")
        public String of(String user) {
            return null;
        }
    }

    @Test
    void aCacheThatIsAStoreCanBeTakenOutOfAPattern() {
        String all = "lockstep.cache.[*].follow=auto";
        String remedy = "lockstep.cache.codes.database=none";
        try (ConfigurableApplicationContext shop = start(Codes.class, all);
                LogLines log = new LogLines("dev.lockstep.spring")) {
            shop.getBean(Codes.class).issue("ann");
            assertThat(String.join("\n", log.lines()))
                    .contains("A @CachePut value was not stored in the cache 'codes'", remedy);
        }
        try (ConfigurableApplicationContext shop = start(Codes.class, all, remedy)) {
            shop.getBean(Codes.class).issue("ann");
            assertThat(shop.getBean(Codes.class).of("ann")).isEqualTo("1234");
        }
    }
}
