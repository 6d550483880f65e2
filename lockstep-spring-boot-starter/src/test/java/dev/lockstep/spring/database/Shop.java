package dev.lockstep.spring.database;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.localdatabase.DatabasePair;
import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.TestDatabase;
import java.net.URI;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.io.ByteArrayResource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.init.ResourceDatabasePopulator;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

/** An application that knows nothing of Lockstep, but by its properties. */
@Configuration(proxyBeanMethods = false)
@EnableAutoConfiguration
@EnableCaching
class Shop {

    /** Whether {@code -Dlockstep.database-bin} names a server. */
    static final boolean ON_MYSQL = !TestDatabase.program().isEmpty();

    static final String PGPOOL = System.getProperty("lockstep.pgpool-bin", "");

    /** The address of a new database with products: on MySQL or MariaDB, or else on PostgreSQL. */
    static String database() {
        String url = TestDatabase.emptyOnServer();
        TestDatabase.runAt(url, products());
        return url;
    }

    /** As {@link #database}, on H2. */
    static String databaseInMemory() {
        String url = "jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1;USER=sa";
        TestDatabase.runAt(url, products()[0], "insert into product select x, 10 * x from system_range(1, 100)");
        return url;
    }

    /** As {@link #database}, ready for caches that follow the products. */
    static String publishedDatabase() {
        String url = database();
        if (!ON_MYSQL) {
            TestDatabase.runAt(url, "create publication lockstep for table product");
        }
        return url;
    }

    static String[] products() {
        return new String[] {
            "create table product (id int primary key, price int)",
            "insert into product with recursive one (id) as (select 1 union all select id + 1 from one where id < 100)"
                    + " select id, 10 * id from one"
        };
    }

    /** A primary and its replica, of the same kind as {@link #database}. */
    static DatabasePair pair() {
        return ON_MYSQL ? DatabasePair.of(Path.of(TestDatabase.program())) : DatabasePair.postgresql();
    }

    /** Gives both servers the products and the tables of Lockstep. */
    static void prepare(DatabasePair pair) {
        DataSource source = new DriverManagerDataSource(pair.url());
        try {
            new ResourceDatabasePopulator(new ByteArrayResource(
                            CachedDatabase.migration(source).getBytes(UTF_8)))
                    .execute(source);
        } catch (SQLException e) {
            throw new IllegalStateException(e);
        }
        pair.run(products());
    }

    static Cache cache(ConfigurableApplicationContext shop, String name) {
        return shop.getBean(CacheManager.class).getCache(name);
    }

    /** Reads on this thread until the cache has the key. */
    static void fill(Cache cache, Object key, Runnable read) {
        await("the key " + key + " in " + cache.getName())
                .pollInSameThread()
                .pollInterval(Duration.ofMillis(5))
                .until(() -> {
                    read.run();
                    return cache.get(key) != null;
                });
    }

    /** Runs on another thread, and so outside of the caller's transaction. */
    static <T> T elsewhere(Supplier<T> work) {
        return CompletableFuture.supplyAsync(work, task -> new Thread(task).start())
                .join();
    }

    static final String JPA = "org.springframework.boot.hibernate.autoconfigure.HibernateJpaAutoConfiguration,"
            + "org.springframework.boot.data.jpa.autoconfigure.DataJpaRepositoriesAutoConfiguration";

    /** Starts one; several may run beside one another. */
    static ConfigurableApplicationContext start(
            LocalDeployment redis, String database, Class<?> more, String... properties) {
        return start(redis.primary().host(), redis.primary().port(), database, more, properties);
    }

    static ConfigurableApplicationContext start(
            String host, int port, String database, Class<?> more, String... properties) {
        return builder(host, port, database, more, properties).run();
    }

    /** Starts one on the test's own DataSource. */
    static ConfigurableApplicationContext start(
            LocalDeployment redis, DataSource database, Class<?> more, String... properties) {
        URI address = URI.create(redis.uri());
        return builder(address.getHost(), address.getPort(), "", more, properties)
                .initializers(context -> context.getBeanFactory().registerSingleton("dataSource", database))
                .run();
    }

    private static SpringApplicationBuilder builder(
            String host, int port, String database, Class<?> more, String... properties) {
        List<String> all = new ArrayList<>(List.of(
                "spring.data.redis.host=" + host,
                "spring.data.redis.port=" + port,
                database.isEmpty() ? "unused=" : "spring.datasource.url=" + database,
                "spring.datasource.hikari.maximum-pool-size=10",
                "spring.main.banner-mode=off",
                "spring.jmx.enabled=false"));
        if (more == Shop.class) {
            all.add("spring.autoconfigure.exclude=" + JPA);
        }
        all.addAll(List.of(properties));
        return new SpringApplicationBuilder(Shop.class, more)
                .web(WebApplicationType.NONE)
                .properties(all.toArray(String[]::new))
                .registerShutdownHook(false);
    }

    @Bean
    Prices prices(JdbcTemplate jdbc) {
        return new Prices(jdbc);
    }

    /** As many services are: annotations on the methods that ask and change the database. */
    static class Prices {

        final AtomicInteger loads = new AtomicInteger();
        private final JdbcTemplate jdbc;

        Prices(JdbcTemplate jdbc) {
            this.jdbc = jdbc;
        }

        int loads() {
            return loads.get();
        }

        private Integer load(int id) {
            loads.incrementAndGet();
            List<Integer> found = jdbc.queryForList("select price from product where id = ?", Integer.class, id);
            return found.isEmpty() ? null : found.get(0);
        }

        /** Past the cache. */
        Integer loadDirectly(int id) {
            return load(id);
        }

        private void set(int id, int price) {
            jdbc.update("update product set price = ? where id = ?", price, id);
        }

        @Cacheable("prices")
        public Integer of(int id) {
            return load(id);
        }

        @Cacheable("prices")
        @Transactional(readOnly = true)
        public Integer ofInTransaction(int id) {
            return load(id);
        }

        @Cacheable("prices")
        @Transactional(propagation = Propagation.REQUIRES_NEW, readOnly = true)
        public Integer ofApart(int id) {
            return load(id);
        }

        @Cacheable(cacheNames = "prices", sync = true)
        @Transactional(propagation = Propagation.REQUIRES_NEW, readOnly = true)
        public Integer ofOnceApart(int id) {
            return load(id);
        }

        @Cacheable(cacheNames = "prices", sync = true)
        public Integer ofOnce(int id) {
            return load(id);
        }

        @Cacheable("prices")
        public CompletableFuture<Integer> later(int id) {
            return CompletableFuture.supplyAsync(() -> load(id));
        }

        @Cacheable(cacheNames = "prices", sync = true)
        public CompletableFuture<Integer> laterOnce(int id) {
            return CompletableFuture.supplyAsync(() -> load(id));
        }

        @Cacheable(cacheNames = "prices", key = "#id")
        public CompletableFuture<Integer> when(int id, CompletableFuture<Integer> result) {
            return result;
        }

        @Cacheable(cacheNames = "prices", key = "#id")
        public Integer after(int id, Callable<Integer> load) throws Exception {
            loads.incrementAndGet();
            return load.call();
        }

        @CacheEvict(cacheNames = "prices", key = "#id")
        @Transactional
        public void change(int id, int price) {
            set(id, price);
        }

        @CacheEvict(cacheNames = "prices", key = "#id")
        @Transactional
        public void change(int id, int price, Runnable more) {
            set(id, price);
            more.run();
        }

        @CachePut(cacheNames = "prices", key = "#id")
        @Transactional
        public Integer put(int id, int price) {
            set(id, price);
            return price;
        }

        @CacheEvict(cacheNames = "prices", allEntries = true)
        @Transactional
        public void raiseAll() {
            jdbc.update("update product set price = price + 1");
        }

        @CacheEvict(cacheNames = "prices", key = "#id", beforeInvocation = true)
        @Transactional
        public void changeEarly(int id, int price) {
            set(id, price);
        }

        @CacheEvict(cacheNames = "prices", key = "#id", beforeInvocation = true)
        @Transactional
        public void changeEarly(int id, int price, Runnable more) {
            set(id, price);
            more.run();
        }

        @CacheEvict(cacheNames = "prices", key = "#id")
        @Transactional(propagation = Propagation.REQUIRES_NEW)
        public void changeApart(int id, int price) {
            set(id, price);
        }

        @CacheEvict(cacheNames = "prices", key = "#id")
        @Transactional(propagation = Propagation.NOT_SUPPORTED)
        public void changeOutside(int id, int price) {
            set(id, price);
        }

        @CacheEvict("prices")
        public void forget(int id) {}

        @CacheEvict(cacheNames = "prices", key = "#id")
        public void changeWithoutTransaction(int id, int price) {
            set(id, price);
        }
    }
}
