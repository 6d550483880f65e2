package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.spring.internal.database.eviction.TransactionChanges;
import dev.lockstep.spring.internal.database.group.UnstoredLoads;
import dev.lockstep.spring.internal.support.report.LockstepHealth;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityListeners;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.PersistenceContext;
import jakarta.persistence.PreUpdate;
import java.io.Serializable;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.ToIntFunction;
import org.hibernate.Hibernate;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.persistence.autoconfigure.EntityScan;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.config.EnableJpaRepositories;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Caches beside a database that is read and written by JPA, which writes late and remembers what it has read. */
@Execution(ExecutionMode.SAME_THREAD)
@Tag("long")
class JpaCacheIT {

    /** Hears of what JPA writes, when it does. */
    static class Listener {

        static Consumer<Product> changed = product -> {};

        @PreUpdate
        void write(Product product) {
            changed.accept(product);
        }
    }

    @Entity(name = "product")
    @EntityListeners(Listener.class)
    static class Product implements Serializable {
        @Id
        int id;

        int price;

        public int getId() {
            return id;
        }
    }

    static class Products {

        final AtomicInteger loads = new AtomicInteger();

        @PersistenceContext
        private EntityManager entities;

        @Cacheable("jpa")
        public int price(int id) {
            loads.incrementAndGet();
            return entities.find(Product.class, id).price;
        }

        @Cacheable("jpa")
        @Transactional(propagation = Propagation.REQUIRES_NEW, readOnly = true)
        public int priceApart(int id) {
            return entities.find(Product.class, id).price;
        }

        @Cacheable(cacheNames = "jpa", key = "#id")
        public int priceBy(int id, ToIntFunction<EntityManager> load) {
            return load.applyAsInt(entities);
        }

        @Transactional
        public void changeSilently(int id, int price) {
            entities.find(Product.class, id).price = price;
        }

        /** Nothing is written before the commit. */
        @CacheEvict(cacheNames = "jpa", key = "#id")
        @Transactional
        public void change(int id, int price) {
            entities.find(Product.class, id).price = price;
        }
    }

    @Entity(name = "offer")
    static class Offer {
        @Id
        int id;

        @ManyToOne
        Product product;
    }

    interface Repository extends JpaRepository<Product, Integer> {

        @Cacheable("repository")
        @Override
        Optional<Product> findById(Integer id);

        @CacheEvict(cacheNames = "repository", key = "#p0.id")
        @Override
        <S extends Product> S save(S product);
    }

    @Configuration(proxyBeanMethods = false)
    @EntityScan(basePackageClasses = JpaCacheIT.class)
    @EnableJpaRepositories(considerNestedRepositories = true)
    static class Jpa {

        @Bean
        Products products() {
            return new Products();
        }
    }

    private static final AtomicInteger PRODUCTS = new AtomicInteger();

    private static LocalDeployment redis;
    private static String database;
    private static ConfigurableApplicationContext shop;
    private static Products products;
    private int id;

    @BeforeAll
    static void start() {
        redis = LocalRedis.standalone().start();
        database = Shop.database();
        TestDatabase.runAt(
                database,
                "create table offer (id int primary key, product_id int)",
                "insert into offer select id, id from product");
        shop = pod("lockstep.database.create-tables=true");
        products = shop.getBean(Products.class);
    }

    private static ConfigurableApplicationContext pod(String... more) {
        List<String> all = new ArrayList<>(List.of(more));
        all.add("lockstep.cache.jpa.database=never-older");
        all.add("lockstep.cache.repository.database=never-older");
        return Shop.start(redis, database, Jpa.class, all.toArray(String[]::new));
    }

    @AfterAll
    static void stop() {
        shop.close();
        redis.close();
    }

    @BeforeEach
    void next() {
        id = PRODUCTS.incrementAndGet();
    }

    private static boolean isKept(int id) {
        return shop.getBean(CacheManager.class).getCache("jpa").get(id) != null;
    }

    @Test
    void whatIsWrittenWithTheCommitIsTold() {
        assertThat(products.price(id)).isEqualTo(10 * id);
        await().until(() -> isKept(id));
        products.change(id, 1);
        assertThat(products.price(id)).isEqualTo(1);
    }

    @Test
    void readersNeverSeeOlderThanWhatJpaHasCommitted() throws Exception {
        for (int price = 1; price < 100; price++) {
            CompletableFuture<Integer> other = CompletableFuture.supplyAsync(() -> products.price(id));
            products.change(id, price);
            assertThat(products.price(id)).isEqualTo(price);
            other.get();
        }
    }

    /** As with spring.jpa.open-in-view, which is on by default. */
    static void request(ConfigurableApplicationContext pod, Runnable work) {
        EntityManagerFactory factory = pod.getBean(EntityManagerFactory.class);
        EntityManager request = factory.createEntityManager();
        TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(request));
        try {
            work.run();
        } finally {
            TransactionSynchronizationManager.unbindResource(factory);
            request.close();
        }
    }

    @Test
    void whatARequestHasReadBeforeIsNotShownToOthers() {
        request(shop, () -> {
            assertThat(products.price(id)).isEqualTo(10 * id);
            await().until(() -> isKept(id)); // nothing was there before
            CompletableFuture.runAsync(() -> products.change(id, 1)).join();
            assertThat(products.price(id)).isEqualTo(10 * id); // the entity that this request has
            assertThat(isKept(id)).isFalse();
        });
        assertThat(products.price(id)).isEqualTo(1);
    }

    private static Product find(int id) {
        return SharedEntityManagerCreator.createSharedEntityManager(shop.getBean(EntityManagerFactory.class))
                .find(Product.class, id);
    }

    private static int load(String way, int id) {
        return products.priceBy(id, entities -> switch (way) {
            case "find" -> entities.find(Product.class, id).price;
            case "reference" -> Hibernate.unproxy(entities.getReference(Product.class, id), Product.class).price;
            case "association" -> entities.find(Offer.class, id).product.price;
            case "native" ->
                ((Product) entities.createNativeQuery("select * from product where id = " + id, Product.class)
                                .getSingleResult())
                        .price;
            default ->
                entities.createQuery("from product where id = " + id, Product.class)
                        .getSingleResult()
                        .price;
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"find", "reference", "association", "query", "native"})
    void onlyAnEntityThatTheLoadUsesKeepsItsValueFromBeingStored(String way) {
        int other = PRODUCTS.incrementAndGet();
        Runnable work = () -> {
            find(id);
            CompletableFuture.runAsync(() -> products.change(id, 1)).join();

            assertThat(load(way, id)).isEqualTo(10 * id);
            assertThat(load(way, other)).isEqualTo(10 * other);

            await().until(() -> isKept(other));
            assertThat(isKept(id)).isFalse();
        };
        Shop.fill(Shop.cache(shop, "jpa"), 100, () -> products.price(100));
        request(shop, work);
        if (!Shop.ON_MYSQL) { // whose transaction has a snapshot
            products.change(id, 10 * id);
            products.change(other, 10 * other);
            new TransactionTemplate(shop.getBean(PlatformTransactionManager.class))
                    .executeWithoutResult(status -> work.run());
        }
    }

    @Test
    void anOldEntityInAnArgumentCountsAsUsed() {
        Shop.fill(Shop.cache(shop, "jpa"), 100, () -> products.price(100));
        request(shop, () -> {
            List<Optional<Product>> loaded = List.of(Optional.of(find(id)));

            products.priceBy(
                    id, entities -> loaded.get(0).orElseThrow().price + entities.find(Product.class, 99).price);
        });

        assertThat(isKept(id)).isFalse();
    }

    @Test
    void aCacheThatStoresLittleNamesARemedyThatWorks() {
        try (ConfigurableApplicationContext other = pod();
                LogLines log = new LogLines(UnstoredLoads.class.getName())) {
            Products others = other.getBean(Products.class);
            request(other, () -> {
                others.changeSilently(id, 10 * id); // loads the entity
                await().pollInSameThread().pollInterval(Duration.ofMillis(5)).until(() -> {
                    others.price(id);
                    return LockstepHealth.of(other).details().get("cache jpa").contains("not stored");
                });
                others.price(id);
                assertThat(LockstepHealth.of(other).details().get("cache jpa")).contains("JPA entity", "projection");
                assertThat(log.lines())
                        .filteredOn(line -> line.contains("cache 'jpa' has a low hit rate"))
                        .hasSize(1);

                String query = "select p.price from product p where p.id = " + id;
                others.priceBy(
                        id,
                        entities -> entities.createQuery(query, Integer.class).getSingleResult());

                await().until(() -> isKept(id));
            });
        }
    }

    /** The pool's connections are in a transaction always, which is how many tune JPA, and MySQL's default is this isolation. */
    @Test
    void aRequestThatHasReadNothingFillsTheCacheWhateverThePoolDoes() {
        try (ConfigurableApplicationContext other = pod(
                "spring.datasource.hikari.auto-commit=false",
                "spring.datasource.hikari.transaction-isolation=TRANSACTION_REPEATABLE_READ",
                "spring.jpa.properties.hibernate.connection.provider_disables_autocommit=true")) {
            // PostgreSQL refuses this if the question to a new connection has left a transaction open.
            TransactionTemplate first = new TransactionTemplate(other.getBean(PlatformTransactionManager.class));
            first.setIsolationLevel(TransactionDefinition.ISOLATION_SERIALIZABLE);
            first.executeWithoutResult(status -> {});

            Products others = other.getBean(Products.class);
            request(other, () -> {
                assertThat(others.price(id)).isEqualTo(10 * id);
                await().until(() -> isKept(id));
                CompletableFuture.runAsync(() -> products.change(id, 1)).join();
                assertThat(others.price(id)).isEqualTo(10 * id);
                assertThat(isKept(id)).isFalse();
            });
            assertThat(others.price(id)).isEqualTo(1);
        }
    }

    @Test
    void withinATransactionTheSameHolds() {
        assumeThat(Shop.ON_MYSQL)
                .as("a database that keeps no value of an older transaction")
                .isFalse();
        new TransactionTemplate(shop.getBean(PlatformTransactionManager.class)).executeWithoutResult(status -> {
            assertThat(products.price(id)).isEqualTo(10 * id);
            await().until(() -> isKept(id));
            CompletableFuture.runAsync(() -> products.change(id, 1)).join();
            assertThat(products.price(id)).isEqualTo(10 * id);
            assertThat(isKept(id)).isFalse();
        });
        assertThat(products.price(id)).isEqualTo(1);
    }

    @Test
    void aTransactionOfItsOwnFillsTheCacheWithinAnyOther() {
        new TransactionTemplate(shop.getBean(PlatformTransactionManager.class)).executeWithoutResult(status -> {
            assertThat(products.price(id)).isEqualTo(10 * id);
            CompletableFuture.runAsync(() -> products.change(id, 1)).join();
            assertThat(products.priceApart(id)).isEqualTo(1);
            await().until(() -> isKept(id));
        });
    }

    /** What an entity's listener evicts is evicted in time only if JPA writes before the caches get the changes. */
    @Test
    void jpaWritesBeforeTheCachesAreTold() {
        assertThat(products.price(id)).isEqualTo(10 * id);
        Listener.changed =
                product -> shop.getBean(CacheManager.class).getCache("jpa").evict(product.id);
        try {
            new TransactionTemplate(shop.getBean(PlatformTransactionManager.class)).executeWithoutResult(status -> {
                products.changeSilently(id, 1);
                products.change(id + 1, 1); // so that there is something to tell
                TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                    @Override
                    public void afterCommit() {
                        assertThat(CompletableFuture.supplyAsync(() -> products.price(id))
                                        .join())
                                .isEqualTo(1);
                    }
                });
            });
        } finally {
            Listener.changed = product -> {};
        }
        PRODUCTS.incrementAndGet();
    }

    @Test
    void aListenerThatOnlyTheCommitCallsEvictsInTime() {
        try (ConfigurableApplicationContext other = pod();
                LogLines log = new LogLines("dev.lockstep.spring")) {
            Listener.changed = product -> Shop.cache(other, "jpa").evict(product.id);
            for (int price = 1; price <= 2; price++) { // the second transaction is flushed first
                Shop.fill(Shop.cache(shop, "jpa"), id, () -> products.price(id));

                other.getBean(Products.class).changeSilently(id, price);

                assertThat(products.price(id)).isEqualTo(price);
            }
            assertThat(log.hasLineWith("cache 'jpa' is evicted only after")).isFalse();
        } finally {
            Listener.changed = product -> {};
        }
    }

    @Test
    void annotationsOnARepositoryFollowItsTransactions() {
        Repository repository = shop.getBean(Repository.class);
        Product product = repository.findById(id).orElseThrow();
        product.price = 1;
        Listener.changed = written -> assertThat(TransactionSynchronizationManager.getSynchronizations())
                .as("told before the commit")
                .anyMatch(TransactionChanges.class::isInstance);
        try {
            repository.save(product);
        } finally {
            Listener.changed = written -> {};
        }
        assertThat(repository.findById(id).orElseThrow().price).isEqualTo(1);
    }
}
