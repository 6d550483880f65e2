package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.DatabasePair;
import dev.lockstep.readthrough.ReadThrough;
import jakarta.persistence.EntityManager;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntUnaryOperator;
import javax.sql.DataSource;
import org.apache.ibatis.session.SqlSession;
import org.apache.ibatis.session.SqlSessionFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.Cache;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** A load that a replica has answered is not kept, however the method reads. */
@Tag("long")
@ResourceLock("ReplicaLoadsIT")
class ReplicaLoadsIT {

    /** Can lead to another server than the one that the cache's own connection has, as old connections of a pool do. */
    static class Diverted extends DriverManagerDataSource {

        final ThreadLocal<String> elsewhere = new ThreadLocal<>();

        Diverted(Environment environment) {
            super(environment.getRequiredProperty("spring.datasource.url"));
        }

        @Override
        public String getUrl() {
            return elsewhere.get() == null ? super.getUrl() : elsewhere.get();
        }
    }

    static class Routed extends AbstractRoutingDataSource {

        final Diverted target;

        Routed(Environment environment) {
            target = new Diverted(environment);
            setTargetDataSources(Map.of("only", target));
        }

        @Override
        protected Object determineCurrentLookupKey() {
            return "only";
        }
    }

    static class OwnClient {

        private final JdbcClient jdbc;

        OwnClient(DataSource source) {
            jdbc = JdbcClient.create(source);
        }

        @Cacheable("prices")
        public int price(int id) {
            return jdbc.sql("select price from product where id = " + id)
                    .query(Integer.class)
                    .single();
        }

        @Cacheable("prices")
        @Transactional(propagation = Propagation.SUPPORTS)
        public int supporting(int id) {
            return price(id);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @Import({JpaCacheIT.Jpa.class, MyBatisCacheIT.MyBatis.class, OwnClient.class})
    static class Readers {}

    @Configuration(proxyBeanMethods = false)
    @Import({Readers.class, Diverted.class})
    static class DivertedReaders {}

    @Configuration(proxyBeanMethods = false)
    @Import({Readers.class, Routed.class})
    static class RoutedReaders {}

    record Reader(String name, Cache cache, IntUnaryOperator read) {

        void keeps(int id) {
            Shop.fill(cache, id, () -> read.applyAsInt(id));
        }

        void doesNotKeep(int id) {
            for (int i = 0; i < 3; i++) {
                assertThat(read.applyAsInt(id)).isEqualTo(10 * id);
                assertThat(cache.get(id)).as(name).isNull();
            }
        }
    }

    private static ConfigurableApplicationContext start(
            LocalDeployment redis, DatabasePair pair, Class<?> readers, String level) {
        Shop.prepare(pair);
        return Shop.start(
                redis,
                pair.url(),
                readers,
                "lockstep.cache.prices.database=" + level,
                "lockstep.cache.jpa.database=" + level,
                "lockstep.cache.mybatis.database=" + level);
    }

    /** Those whose connections the cache sees. */
    static List<Reader> readers(ConfigurableApplicationContext shop) {
        Shop.Prices prices = shop.getBean(Shop.Prices.class);
        JpaCacheIT.Products jpa = shop.getBean(JpaCacheIT.Products.class);
        Cache cache = Shop.cache(shop, "prices");
        return List.of(
                new Reader("JdbcTemplate", cache, prices::of),
                new Reader("sync", cache, prices::ofOnce),
                new Reader("transaction", cache, prices::ofInTransaction),
                new Reader("own JdbcClient", cache, shop.getBean(OwnClient.class)::price),
                new Reader("SUPPORTS", cache, shop.getBean(OwnClient.class)::supporting),
                new Reader("MyBatis", Shop.cache(shop, "mybatis"), shop.getBean(MyBatisCacheIT.Products.class)::price),
                new Reader("JPA", Shop.cache(shop, "jpa"), jpa::price),
                new Reader("JPA, open in view", Shop.cache(shop, "jpa"), id -> {
                    AtomicInteger price = new AtomicInteger();
                    JpaCacheIT.request(shop, () -> price.set(jpa.price(id)));
                    return price.get();
                }));
    }

    @ParameterizedTest
    @ValueSource(strings = {"never-older", "soon-equal"})
    void eachLoadIsAskedWhereItWasAnswered(String level) {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                DatabasePair pair = Shop.pair();
                ConfigurableApplicationContext shop = start(redis, pair, DivertedReaders.class, level)) {
            ThreadLocal<String> elsewhere = shop.getBean(Diverted.class).elsewhere;
            String replica = pair.replica().url(DatabasePair.DATABASE, DatabasePair.USER);
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Cache cache = Shop.cache(shop, "prices");
            Shop.fill(cache, 98, () -> prices.later(98).join());
            // First, so that no other load has shown the cache a replica.
            new Reader(
                            "another thread",
                            cache,
                            id -> cache.retrieve(
                                            id,
                                            () -> CompletableFuture.supplyAsync(
                                                    () -> {
                                                        elsewhere.set(replica);
                                                        return prices.loadDirectly(id);
                                                    },
                                                    work -> new Thread(work).start()))
                                    .join())
                    .doesNotKeep(99);
            int id = 0;
            for (Reader reader : readers(shop)) {
                elsewhere.set(replica);
                reader.doesNotKeep(++id);
                elsewhere.remove();
                reader.keeps(id);
            }
            // These methods insist on the replica.
            assertThat(replicaAnswers(shop, "mybatis")).isEqualTo(3);
        }
    }

    private static long replicaAnswers(ConfigurableApplicationContext shop, String cache) {
        return ((ReadThrough<?, ?>) Shop.cache(shop, cache).getNativeCache()).replicaAnswers();
    }

    /** Behind a router, a replica is no sign of trouble: only the connection itself can tell. */
    @Test
    void aConnectionFromBeforeTheLoadIsAskedToo() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                DatabasePair pair = Shop.pair();
                ConfigurableApplicationContext shop = start(redis, pair, RoutedReaders.class, "never-older")) {
            ThreadLocal<String> elsewhere = shop.getBean(Routed.class).target.elsewhere;
            String replica = pair.replica().url(DatabasePair.DATABASE, DatabasePair.USER);
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            JdbcTemplate jdbc = shop.getBean(JdbcTemplate.class);
            Cache cache = Shop.cache(shop, "prices");
            TransactionTemplate transaction = new TransactionTemplate(shop.getBean(PlatformTransactionManager.class));
            transaction.setIsolationLevel(TransactionDefinition.ISOLATION_READ_COMMITTED);
            transaction.setReadOnly(true);
            List<Reader> readers = List.of(
                    new Reader("a request's EntityManager", Shop.cache(shop, "jpa"), id -> {
                        AtomicInteger price = new AtomicInteger();
                        JpaCacheIT.request(shop, () -> {
                            shop.getBean(EntityManager.class)
                                    .createNativeQuery("select 1")
                                    .getSingleResult();
                            price.set(shop.getBean(JpaCacheIT.Products.class).price(id));
                        });
                        return price.get();
                    }),
                    new Reader("a session of MyBatis", cache, id -> {
                        try (SqlSession session =
                                shop.getBean(SqlSessionFactory.class).openSession()) {
                            MyBatisCacheIT.Mapper mapper = session.getMapper(MyBatisCacheIT.Mapper.class);
                            mapper.price(100);
                            return cache.get(id, () -> mapper.price(id));
                        }
                    }),
                    new Reader(
                            "the template's DataSource",
                            cache,
                            id -> cache.get(id, () -> new OwnClient(jdbc.getDataSource()).price(id))));
            int id = 0;
            for (Reader reader : readers) {
                reader.keeps(++id);
            }
            elsewhere.set(replica);
            for (Reader reader : readers) {
                reader.doesNotKeep(++id);
            }
            new Reader("a transaction", cache, key -> transaction.execute(status -> prices.of(key))).doesNotKeep(99);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"never-older", "soon-equal"})
    void behindPgpoolThePrimaryAnswersTheLoadsThatAreSeen(String level) {
        assumeThat(Shop.PGPOOL).as("-Dlockstep.pgpool-bin").isNotEmpty();
        try (LocalDeployment redis = LocalRedis.standalone().start();
                DatabasePair pair = DatabasePair.behindPgpool(Path.of(Shop.PGPOOL));
                ConfigurableApplicationContext shop = start(redis, pair, Readers.class, level)) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            new Reader(
                            "another thread",
                            Shop.cache(shop, "prices"),
                            id -> prices.later(id).join())
                    .doesNotKeep(99);
            int id = 0;
            for (Reader reader : readers(shop)) {
                // The replica is two seconds behind.
                shop.getBean(JdbcTemplate.class).update("update product set price = 1 where id = ?", ++id);
                assertThat(reader.read().applyAsInt(id)).as(reader.name()).isEqualTo(1);
                reader.keeps(id);
                assertThat(replicaAnswers(shop, reader.cache().getName())).isZero();
            }
            shop.getBean(JdbcTemplate.class).update("update product set price = 1 where id = 50");
            JpaCacheIT.request(shop, () -> {
                shop.getBean(EntityManager.class).createNativeQuery("select 1").getSingleResult();
                assertThat(shop.getBean(JpaCacheIT.Products.class).price(50)).isEqualTo(1);
            });
        }
    }
}
