package dev.lockstep.spring.database;

import static dev.lockstep.spring.database.AutoShop.KEY;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.spring.entities.Catalog;
import dev.lockstep.spring.entities.Catalog.Item;
import dev.lockstep.spring.entities.Catalog.Items;
import dev.lockstep.spring.entities.Catalog.Review;
import dev.lockstep.spring.entities.Catalog.ReviewCount;
import dev.lockstep.spring.entities.HeapRegions;
import jakarta.persistence.CacheRetrieveMode;
import jakarta.persistence.EntityManager;
import jakarta.persistence.PersistenceContext;
import jakarta.persistence.spi.PersistenceProvider;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.hibernate.Session;
import org.hibernate.jpa.HibernatePersistenceProvider;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.persistence.autoconfigure.EntityScan;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.data.domain.PageRequest;
import org.springframework.data.jpa.repository.config.EnableJpaRepositories;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.vendor.HibernateJpaDialect;
import org.springframework.test.util.AopTestUtils;
import org.springframework.transaction.annotation.Transactional;

/** {@code follow=auto} with Hibernate, whose second-level and query caches are on, and filled before each load. */
@Execution(ExecutionMode.SAME_THREAD)
@Tag("long")
class AutoFollowJpaIT {

    private static final String RAISE = "update product set price = price + 1 where id = ?";
    private static final String ADD_REVIEW = "insert into review values (1000 + ?, ?)";

    static class Reads {

        @PersistenceContext
        private EntityManager entities;

        @Autowired
        private Items items;

        @Cacheable(cacheNames = "auto", key = KEY)
        public int byId(int id) {
            return items.findById(id).orElseThrow().price;
        }

        @Cacheable(cacheNames = "other")
        public int otherCache(int id) {
            return items.findById(id).orElseThrow().price;
        }

        @Cacheable(cacheNames = "auto", key = KEY)
        public int joined(int id) {
            return entities.createQuery("select r.item.price from Review r where r.id = :id", Integer.class)
                    .setParameter("id", id)
                    .getSingleResult();
        }

        @Cacheable(cacheNames = "auto", key = KEY)
        public int eager(int id) {
            return entities.find(Review.class, id).item.price;
        }

        @Cacheable(cacheNames = "auto", key = KEY)
        @Transactional(readOnly = true)
        public int lazy(int id) {
            return entities.find(Item.class, id).reviews.size();
        }

        @Cacheable(cacheNames = "auto", key = KEY)
        public ReviewCount serialized(int id) {
            return new ReviewCount(entities.find(Item.class, id));
        }

        @Cacheable(cacheNames = "auto", key = KEY)
        @Transactional(readOnly = true)
        @SuppressWarnings("deprecation") // Spring Boot 3 has no successor
        public boolean byNaturalId(int id) {
            return entities.unwrap(Session.class).bySimpleNaturalId(Item.class).load("c" + id) != null;
        }

        @Cacheable(cacheNames = "auto", key = KEY)
        public int cachedQuery(int id) {
            return entities.createQuery("select price from Item where id = :id", Integer.class)
                    .setParameter("id", id)
                    .setHint("org.hibernate.cacheable", true)
                    .setHint("jakarta.persistence.cache.retrieveMode", CacheRetrieveMode.USE)
                    .getSingleResult();
        }

        @Cacheable(cacheNames = "auto", key = KEY)
        public String derived(int id) {
            return items.findByCodeContainingIgnoreCaseOrderByPrice("C", PageRequest.of(1, 3))
                            .getTotalElements()
                    + " " + items.existsByCode("c" + id) + items.existsById(id)
                    + items.findAllById(List.of(id, 1)).size();
        }
    }

    @Configuration(proxyBeanMethods = false)
    @EntityScan(basePackageClasses = Catalog.class)
    @EnableJpaRepositories(basePackageClasses = Catalog.class, considerNestedRepositories = true)
    @Import(Reads.class)
    static class Jpa {}

    /** Where the load's session comes from. */
    enum Caller {
        NO_SESSION,
        TRANSACTION,
        OPEN_IN_VIEW;

        <T> T call(Supplier<T> work) {
            if (this != OPEN_IN_VIEW) {
                return this == TRANSACTION ? shop.inTransaction(work) : work.get();
            }
            AtomicReference<T> result = new AtomicReference<>();
            JpaCacheIT.request(shop.context, () -> result.set(work.get()));
            return result.get();
        }
    }

    private static final AtomicInteger PRODUCTS = new AtomicInteger();

    private static AutoShop shop;
    private static Reads reads;
    private static Reads uncached;

    private final int id = PRODUCTS.incrementAndGet();

    @BeforeAll
    static void start() {
        shop = new AutoShop(
                Jpa.class,
                "spring.jpa.properties.hibernate.cache.region.factory_class=" + HeapRegions.class.getName(),
                "spring.jpa.properties.hibernate.cache.use_query_cache=true");
        reads = shop.context.getBean(Reads.class);
        uncached = AopTestUtils.getTargetObject(reads);
    }

    @AfterAll
    static void stop() {
        shop.close();
    }

    private void assertFollows(Caller caller, String method, Read read, String plan, String change) {
        shop.inTransaction(() -> read.from(uncached, id)); // fills Hibernate's caches
        IntFunction<?> cached = key -> caller.call(() -> read.from(reads, key));
        shop.assertFollows(method, id, cached, plan, change);
    }

    private interface Read {
        Object from(Reads reads, int id);
    }

    @ParameterizedTest
    @EnumSource
    void findByIdFollowsItsRow(Caller caller) {
        assertFollows(caller, "byId", Reads::byId, "product(id=#0)", RAISE);
    }

    @Test
    void aJoinFollowsBothTables() {
        assertFollows(Caller.NO_SESSION, "joined", Reads::joined, "product, review(id=#0)", RAISE);
    }

    @ParameterizedTest
    @EnumSource
    void anEagerAssociationIsFollowed(Caller caller) {
        assertFollows(caller, "eager", Reads::eager, "product, review(id=#0)", RAISE);
    }

    @ParameterizedTest
    @EnumSource
    void aLazyCollectionIsFollowed(Caller caller) {
        assertFollows(caller, "lazy", Reads::lazy, "product(id=#0), review", ADD_REVIEW);
    }

    @Test
    void aCollectionThatTheSerializerLoadsIsFollowed() {
        assertFollows(
                Caller.OPEN_IN_VIEW,
                "serialized",
                (from, key) -> from.serialized(key).get(),
                "product(id=#0), review",
                ADD_REVIEW);
    }

    @Test
    void theCacheOfNaturalIdsHidesNoQuery() {
        assertFollows(
                Caller.NO_SESSION,
                "byNaturalId",
                Reads::byNaturalId,
                "product",
                "update product set code = 'x?' where id = ?");
    }

    @ParameterizedTest
    @EnumSource
    void theQueryCacheHidesNoQueryDespiteAHint(Caller caller) {
        assertFollows(caller, "cachedQuery", Reads::cachedQuery, "product(id=#0)", RAISE);
    }

    @Test
    void theQueriesOfARepositoryAreUnderstood() {
        assertFollows(Caller.NO_SESSION, "derived", Reads::derived, "product", "delete from product where id = ?");
    }

    @Test
    void otherCodeKeepsHibernatesCachesAlsoAfterALoadInItsSession() {
        shop.fill("byId", 100, reads::byId);
        uncached.byId(id);
        uncached.cachedQuery(id);
        shop.run("update product set price = 0 where id = " + id);

        assertThat(reads.otherCache(id)).isEqualTo(10 * id);
        JpaCacheIT.request(shop.context, () -> {
            assertThat(reads.cachedQuery(id)).isZero();
            assertThat(uncached.byId(id)).isEqualTo(10 * id);
        });
    }

    @Configuration(proxyBeanMethods = false)
    @Import(Jpa.class)
    static class OtherProvider {

        @Bean
        LocalContainerEntityManagerFactoryBean entityManagerFactory(DataSource source, @Value("${mode}") String mode) {
            PersistenceProvider hibernate = new HibernatePersistenceProvider();
            LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
            factory.setDataSource(source);
            factory.setJpaDialect(new HibernateJpaDialect());
            factory.setPackagesToScan(Catalog.class.getPackageName());
            factory.getJpaPropertyMap().put("jakarta.persistence.sharedCache.mode", mode);
            factory.setPersistenceProvider((PersistenceProvider) Proxy.newProxyInstance(
                    getClass().getClassLoader(),
                    new Class<?>[] {PersistenceProvider.class},
                    (proxy, method, arguments) -> method.invoke(hibernate, arguments)));
            return factory;
        }
    }

    @ParameterizedTest
    @CsvSource({"ENABLE_SELECTIVE, .*a short TTL.*sharedCache.mode=NONE.*", "NONE, follows product\\(id=#0\\)"})
    void theSharedCacheOfAnotherProviderLimitsValuesToTheBound(String mode, String plan) {
        try (AutoShop other = new AutoShop(OtherProvider.class, "mode=" + mode)) {
            other.fill("byId", id, other.context.getBean(Reads.class)::byId);

            assertThat(other.planOf("byId")).matches(plan);
        }
    }
}
