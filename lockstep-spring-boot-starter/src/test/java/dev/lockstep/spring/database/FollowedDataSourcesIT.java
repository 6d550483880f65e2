package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.spring.internal.database.DatabaseCaches;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Properties;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.postgresql.Driver;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.jdbc.core.JdbcTemplate;

/** An application follows two databases, each with its own settings. */
@Tag("long")
class FollowedDataSourcesIT {

    private static final Duration PATIENCE = Duration.ofSeconds(40);

    @Configuration(proxyBeanMethods = false)
    static class TwoDatabases {

        @Bean
        @Primary
        DataSource shopDataSource(@Value("${shop.url}") String url) {
            return DataSourceBuilder.create().url(url).build();
        }

        @Bean
        DataSource stockDataSource(@Value("${stock.url}") String url) {
            return DataSourceBuilder.create().url(url).build();
        }

        @Bean
        Stock stock(@Qualifier("stockDataSource") DataSource dataSource) {
            return new Stock(new JdbcTemplate(dataSource));
        }
    }

    static class Stock {

        private final JdbcTemplate jdbc;

        Stock(JdbcTemplate jdbc) {
            this.jdbc = jdbc;
        }

        @Cacheable("stock")
        public Integer of(int id) {
            return jdbc.queryForObject("select amount from stock where id = ?", Integer.class, id);
        }
    }

    @Test
    void eachDataSourceHasItsOwnUrlAndTables() {
        String shopUrl = Shop.publishedDatabase();
        String stockUrl = TestDatabase.emptyOnServer();
        TestDatabase.runAt(
                stockUrl, "create table stock (id int primary key, amount int)", "insert into stock values (1, 5)");
        if (!Shop.ON_MYSQL) {
            TestDatabase.runAt(stockUrl, "create publication lockstep for table stock");
        }
        try (LocalDeployment redis = LocalRedis.standalone().start();
                ConfigurableApplicationContext shop = Shop.start(
                        redis,
                        "",
                        TwoDatabases.class,
                        "shop.url=" + shopUrl,
                        "stock.url=" + stockUrl,
                        "spring.autoconfigure.exclude=" + Shop.JPA,
                        "lockstep.database.create-tables=true",
                        "lockstep.cache.prices.follow=auto",
                        "lockstep.cache.stock.follow=auto",
                        "lockstep.cache.stock.data-source=stockDataSource",
                        "lockstep.follow.bound=10m", // so that only the log can explain a new value
                        "lockstep.follow.url=" + shopUrl,
                        "lockstep.follow.tables=product",
                        "lockstep.follow.data-source.stockDataSource.url=" + stockUrl,
                        "lockstep.follow.data-source.stockDataSource.tables=stock",
                        "lockstep.follow.data-source.stok.tables=stock")) {
            DatabaseCaches caches = shop.getBean(DatabaseCaches.class);
            caches.forEach(cache -> await().atMost(PATIENCE)
                    .until(() -> cache.followStatus().orElseThrow().isProven()));
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Stock stock = shop.getBean(Stock.class);
            Shop.fill(Shop.cache(shop, "prices"), 1, () -> prices.of(1));
            Shop.fill(Shop.cache(shop, "stock"), 1, () -> stock.of(1));

            TestDatabase.runAt(shopUrl, "update product set price = 11 where id = 1");
            TestDatabase.runAt(stockUrl, "update stock set amount = 4 where id = 1");

            await().atMost(PATIENCE).until(() -> prices.of(1) == 11 && stock.of(1) == 4);
            assertThat(caches.ineffectiveProperties()).containsOnlyKeys("lockstep.follow.data-source.stok");
        }
    }

    /** Rejects replication connections as PgBouncer does. Its sessions have a role without the REPLICATION attribute. */
    private static final class Pooler extends Driver {

        static final String URL = "jdbc:pooler:shop";

        private final String target;

        Pooler(String target) {
            this.target = target;
        }

        @Override
        public boolean acceptsURL(String url) {
            return URL.equals(url);
        }

        @Override
        public Connection connect(String url, Properties properties) throws SQLException {
            if (!acceptsURL(url)) {
                return null;
            }
            if (properties.containsKey("replication")) {
                throw new SQLException("FATAL: unsupported startup parameter: replication", "08P01");
            }
            Connection session = super.connect(target, properties);
            try (Statement statement = session.createStatement()) {
                statement.execute("set session authorization pg_monitor");
            }
            return session;
        }
    }

    @Test
    void aFailedStartNamesThePoolerAndThePropertiesOfTheDataSource() throws SQLException {
        assumeFalse(Shop.ON_MYSQL);
        String url = Shop.publishedDatabase();
        Pooler pooler = new Pooler(url);
        DriverManager.registerDriver(pooler);
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            assertThatThrownBy(() -> Shop.start(
                                    redis,
                                    "",
                                    TwoDatabases.class,
                                    "shop.url=" + url,
                                    "stock.url=" + url,
                                    "spring.autoconfigure.exclude=" + Shop.JPA,
                                    "lockstep.database.create-tables=true",
                                    "lockstep.cache.prices.follow=auto",
                                    "lockstep.follow.url=" + Pooler.URL,
                                    "lockstep.follow.data-source.shopsDataSource.url=" + url)
                            .close())
                    .hasMessageContainingAll(
                            "without a pooler", "lockstep.follow.data-source.shopDataSource.*", "[shopsDataSource]")
                    .hasMessageNotContaining("alter role");
        } finally {
            DriverManager.deregisterDriver(pooler);
        }
    }
}
