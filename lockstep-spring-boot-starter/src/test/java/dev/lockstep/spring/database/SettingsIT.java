package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.readthrough.TestDatabase;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.hibernate.autoconfigure.HibernateJpaAutoConfiguration;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** What properties say of caches beside a database, and what is said if they cannot be had. */
@ResourceLock("SettingsIT")
@Tag("long")
class SettingsIT {

    private static final AtomicInteger DATABASES = new AtomicInteger();

    private static LocalDeployment redis;

    @BeforeAll
    static void start() {
        redis = LocalRedis.standalone().start();
    }

    @AfterAll
    static void stop() {
        redis.close();
    }

    /** H2, which takes no time to start, unless this run is for another one. */
    private static String database() {
        if (Shop.ON_MYSQL) {
            return Shop.database();
        }
        String url = "jdbc:h2:mem:settings" + DATABASES.incrementAndGet() + ";DB_CLOSE_DELAY=-1;USER=sa";
        TestDatabase.runAt(
                url,
                "create table product (id int primary key, price int)",
                "insert into product values (1, 10), (2, 20)");
        return url;
    }

    private static ReadThrough<?, ?> values(ConfigurableApplicationContext shop) {
        return (ReadThrough<?, ?>)
                shop.getBean(CacheManager.class).getCache("prices").getNativeCache();
    }

    @Test
    void missingTablesAreNamedWhenTheApplicationStarts() {
        String url = database();
        assertThatThrownBy(() -> Shop.start(redis, url, Shop.class, "lockstep.cache.prices.database=never-older"))
                .hasMessageContaining("lockstep.cache.prices.database=never-older")
                .hasMessageContaining("dev/lockstep/readthrough/" + (Shop.ON_MYSQL ? "mysql-2.sql" : "h2.sql"))
                .hasMessageContaining("Flyway")
                .hasMessageContaining("lockstep.database.create-tables=true");
    }

    @Test
    void tablesAreCreatedForTheCacheThatNeedsThem() {
        String[] properties = {
            "lockstep.cache.any.database=soon-equal",
            "lockstep.cache.prices.database=never-older",
            "lockstep.database.create-tables=true"
        };
        String url = database();
        Shop.start(redis, url, Shop.class, properties).close();
        TestDatabase.runAt(url, "select * from lockstep_gate");
    }

    @Test
    void aDatabaseThatDoesNotCreateTablesIsTold() {
        assumeThat(Shop.ON_MYSQL).as("connections to no schema at all").isTrue();
        assertThatThrownBy(() -> Shop.start(
                        redis,
                        database().replaceFirst("/test\\d+", "/"),
                        Shop.class,
                        "lockstep.cache.prices.database=never-older",
                        "lockstep.database.create-tables=true"))
                .hasMessageContaining(
                        "lockstep.database.create-tables=true, but the database rejected the table creation")
                .hasMessageContaining("No database selected")
                .hasMessageContaining("dev/lockstep/readthrough/mysql-2.sql");
    }

    /** As one that a MySQL driver sends to a replica if it only reads. */
    @Test
    void whatAnotherThreadMayHaveReadFromAReplicaIsNotKept() {
        assumeThat(Shop.ON_MYSQL).as("a driver that knows replicas").isTrue();
        try (ConfigurableApplicationContext shop = Shop.start(
                redis,
                database().replaceFirst("://([^/]+)", ":replication://$1,$1"),
                Shop.class,
                "lockstep.cache.prices.database=never-older",
                "lockstep.database.create-tables=true",
                "spring.cache.redis.key-prefix=replicated:")) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            assertThat(prices.later(1).join()).isEqualTo(10);
            prices.of(2);
            Cache cache = shop.getBean(CacheManager.class).getCache("prices");
            await().until(() -> cache.get(2) != null);
            assertThat(cache.get(1)).isNull();
        }
    }

    @Test
    void aCacheManagerThatDoesNotAskIsNoticed() {
        assertThatThrownBy(() -> Shop.start(
                        redis,
                        database(),
                        Shop.class,
                        "lockstep.cache.prices.database=never-older",
                        "lockstep.database.create-tables=true",
                        "lockstep.caching.enabled=false"))
                .hasMessageContaining("lockstep.cache.prices.database=never-older")
                .hasMessageContaining("lockstep.caching.enabled");
    }

    @Test
    void theCachesOwnSettingsAreKept() {
        try (ConfigurableApplicationContext shop = Shop.start(
                redis,
                database(),
                Shop.class,
                "lockstep.cache.prices.database=never-older",
                "lockstep.database.create-tables=true",
                "lockstep.near-cache.prices.entries=100",
                "spring.cache.redis.time-to-live=10m",
                "spring.cache.redis.key-prefix=shop:")) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            assertThat(prices.of(1)).isEqualTo(10);
            var servers = shop.getBean(Lockstep.class).primary().sync();
            assertThat(servers.pttl("shop:prices:~v2:1")).isBetween(9 * 60_000L - 10_000, 10 * 60_000L);
            await().until(() -> {
                assertThat(prices.of(1)).isEqualTo(10);
                return values(shop).stats().nearHits() > 0;
            });
            for (int price = 1; price < 20; price++) {
                prices.change(1, price);
                assertThat(prices.of(1)).isEqualTo(price);
            }
            assertThat(prices.loads()).isLessThanOrEqualTo(20);
        }
    }

    @Test
    void whatMayNeverBeCommittedIsNotKept() {
        try (ConfigurableApplicationContext shop = Shop.start(
                redis,
                database(),
                Shop.class,
                "lockstep.cache.prices.database=never-older",
                "lockstep.database.create-tables=true",
                "spring.datasource.hikari.transaction-isolation=TRANSACTION_READ_UNCOMMITTED")) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            new TransactionTemplate(shop.getBean(PlatformTransactionManager.class)).executeWithoutResult(status -> {
                shop.getBean(JdbcTemplate.class).update("update product set price = 1 where id = 1");
                assertThat(CompletableFuture.supplyAsync(() -> prices.of(1)).join())
                        .isEqualTo(1);
                status.setRollbackOnly();
            });
            assertThat(prices.of(1)).isEqualTo(10);
        }
    }

    @Test
    void aCacheThatIsSoonEqualNeedsNoTablesAndIsToldAfterTheCommit() {
        try (ConfigurableApplicationContext shop =
                Shop.start(redis, database(), Shop.class, "lockstep.cache.prices.database=soon-equal")) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            assertThat(prices.of(1)).isEqualTo(10);
            prices.change(1, 11);
            assertThat(prices.of(1)).isEqualTo(11);
            assertThat(prices.of(1)).isEqualTo(11);
            assertThat(prices.loads()).isEqualTo(2);
            new TransactionTemplate(shop.getBean(PlatformTransactionManager.class)).executeWithoutResult(status -> {
                prices.change(1, 12);
                assertThat(prices.of(1)).isEqualTo(12);
            });
            assertThat(prices.of(1)).isEqualTo(12);

            prices.changeEarly(
                    1, 13, () -> CompletableFuture.runAsync(() -> prices.of(1)).join());
            assertThat(prices.of(1)).isEqualTo(13);
            assertThat(prices.of(2)).isEqualTo(20);
            new TransactionTemplate(shop.getBean(PlatformTransactionManager.class)).executeWithoutResult(status -> {
                prices.changeApart(1, 14);
                prices.changeOutside(2, 21);
                status.setRollbackOnly();
            });
            assertThat(prices.of(1)).isEqualTo(14);
            assertThat(prices.of(2)).isEqualTo(21);
        }
    }

    /** An application with two databases, and a transaction manager for each. */
    @Configuration(proxyBeanMethods = false)
    static class TwoDatabases {

        @Bean
        @Primary
        DataSource first() {
            return DataSourceBuilder.create().url(database()).build();
        }

        @Bean
        DataSource second() {
            return DataSourceBuilder.create().url(database()).build();
        }

        @Bean
        @Primary
        PlatformTransactionManager firsts(DataSource first) {
            return new JdbcTransactionManager(first);
        }

        @Bean
        PlatformTransactionManager seconds(@Qualifier("second") DataSource second) {
            return new JdbcTransactionManager(second);
        }

        @Bean
        Stock stock(@Qualifier("second") DataSource second) {
            return new Stock(new JdbcTemplate(second));
        }
    }

    static class Stock {

        private final JdbcTemplate jdbc;

        Stock(JdbcTemplate jdbc) {
            this.jdbc = jdbc;
        }

        @Cacheable("stock")
        public Integer of(int id) {
            return jdbc.queryForObject("select price from product where id = ?", Integer.class, id);
        }

        /** Its transaction is one of the other database. */
        @Cacheable("stock")
        @Transactional(propagation = Propagation.REQUIRES_NEW)
        public Integer ofByMistake(int id) {
            return of(id);
        }

        @CacheEvict(cacheNames = "stock", key = "#id")
        @Transactional("seconds")
        public void change(int id, int count) {
            jdbc.update("update product set price = ? where id = ?", count, id);
        }
    }

    @Test
    void eachCacheHasTheTransactionsOfItsDatabase() {
        String[] properties = {
            "spring.autoconfigure.exclude=" + Shop.JPA,
            "lockstep.database.create-tables=true",
            "lockstep.cache.prices.database=never-older",
            "lockstep.cache.stock.database=never-older",
            "lockstep.cache.stock.data-source=second"
        };
        assertThatThrownBy(() -> Shop.start(
                        redis,
                        "",
                        TwoDatabases.class,
                        properties[0],
                        properties[2],
                        "lockstep.cache.prices.data-source=third"))
                .hasMessageContaining("There is no DataSource 'third'")
                .hasMessageContaining("lockstep.cache.prices.data-source to the DataSource that holds the cached"
                        + " data: first or second");
        try (ConfigurableApplicationContext shop = Shop.start(redis, "", TwoDatabases.class, properties)) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Stock stock = shop.getBean(Stock.class);
            prices.of(1);
            stock.of(1);
            new TransactionTemplate(shop.getBean(PlatformTransactionManager.class)).executeWithoutResult(status -> {
                prices.change(1, 11);
                stock.change(1, 3); // commits at its end
                assertThat(CompletableFuture.supplyAsync(() -> stock.of(1)).join())
                        .isEqualTo(3);
                assertThat(CompletableFuture.supplyAsync(() -> prices.of(1)).join())
                        .isEqualTo(10);
            });
            assertThat(prices.of(1)).isEqualTo(11);
            assertThat(stock.of(1)).isEqualTo(3);

            PlatformTransactionManager seconds = shop.getBean("seconds", PlatformTransactionManager.class);
            new TransactionTemplate(seconds).executeWithoutResult(status -> {
                new JdbcTemplate(shop.getBean("second", DataSource.class))
                        .update("update product set price = 4 where id = 2");
                assertThat(stock.ofByMistake(2)).isEqualTo(4);
                status.setRollbackOnly();
            });
            assertThat(stock.of(2)).isEqualTo(20);
        }
    }

    /** An application that knows no database. */
    @Configuration(proxyBeanMethods = false)
    @EnableAutoConfiguration(exclude = {DataSourceAutoConfiguration.class, HibernateJpaAutoConfiguration.class})
    @EnableCaching
    static class Elsewhere {

        @Bean
        Counter counter() {
            return new Counter();
        }
    }

    static class Counter {

        private int value;

        @Cacheable("counter")
        public int get() {
            return value;
        }

        @CacheEvict(cacheNames = "counter", allEntries = true)
        public void increment() {
            value++;
        }
    }

    private static ConfigurableApplicationContext withoutDatabase(String... properties) {
        return new SpringApplicationBuilder(Elsewhere.class)
                .web(WebApplicationType.NONE)
                .properties(
                        "spring.data.redis.host=" + redis.primary().host(),
                        "spring.data.redis.port=" + redis.primary().port())
                .properties(properties)
                .registerShutdownHook(false)
                .run();
    }

    @Test
    void withoutADataSourceOnlyNeverOlderIsRefused() {
        withoutDatabase().close();
        try (ConfigurableApplicationContext application =
                withoutDatabase("lockstep.cache.counter.database=soon-equal")) {
            Counter counter = application.getBean(Counter.class);
            assertThat(counter.get()).isZero();
            counter.increment();
            assertThat(counter.get()).isEqualTo(1);
        }
        assertThatThrownBy(() -> withoutDatabase("lockstep.cache.counter.database=never-older"))
                .hasMessageContaining("lockstep.cache.counter.database=never-older needs a database")
                .hasMessageContaining("no DataSource");
    }
}
