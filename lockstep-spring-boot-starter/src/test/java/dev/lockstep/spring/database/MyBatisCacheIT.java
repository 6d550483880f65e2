package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.internal.log.LogLines;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import javax.sql.DataSource;
import org.apache.ibatis.annotations.Param;
import org.apache.ibatis.annotations.Select;
import org.apache.ibatis.annotations.Update;
import org.apache.ibatis.session.ExecutorType;
import org.apache.ibatis.session.SqlSessionFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.mybatis.spring.SqlSessionFactoryBean;
import org.mybatis.spring.SqlSessionTemplate;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** Caches beside a database that is read and written by MyBatis, whose batches are written late. */
@Tag("long")
class MyBatisCacheIT {

    interface Mapper {

        @Select("select price from product where id = #{id}")
        int price(int id);

        @Update("update product set price = #{price} where id = #{id}")
        void set(@Param("id") int id, @Param("price") int price);
    }

    static class Products {

        private final Mapper mapper;

        Products(Mapper mapper) {
            this.mapper = mapper;
        }

        @Cacheable("mybatis")
        public int price(int id) {
            return mapper.price(id);
        }

        @CacheEvict(cacheNames = "mybatis", key = "#id")
        @Transactional
        public void change(int id, int price) {
            mapper.set(id, price);
        }
    }

    @Configuration(proxyBeanMethods = false)
    static class MyBatis {

        @Bean
        SqlSessionFactoryBean sessions(DataSource source) {
            SqlSessionFactoryBean sessions = new SqlSessionFactoryBean();
            sessions.setDataSource(source);
            return sessions;
        }

        @Bean
        Products mappedProducts(SqlSessionFactory sessions) {
            sessions.getConfiguration().addMapper(Mapper.class);
            return new Products(new SqlSessionTemplate(sessions, ExecutorType.BATCH).getMapper(Mapper.class));
        }
    }

    /** As older projects declare it. */
    @Configuration(proxyBeanMethods = false)
    static class OnlyATemplate {

        @Bean
        SqlSessionTemplate template(DataSource source) throws Exception {
            SqlSessionFactory sessions = new MyBatis().sessions(source).getObject();
            sessions.getConfiguration().addMapper(Mapper.class);
            return new SqlSessionTemplate(sessions);
        }

        @Bean
        Products mappedProducts(SqlSessionTemplate template) {
            return new Products(template.getMapper(Mapper.class));
        }
    }

    @Test
    void aFactoryThatIsNoBeanIsWatchedAndARollbackIsNoLateChange() {
        try (LogLines log = new LogLines("dev.lockstep.spring");
                LocalDeployment redis = LocalRedis.standalone().start();
                ConfigurableApplicationContext shop = Shop.start(
                        redis,
                        Shop.database(),
                        OnlyATemplate.class,
                        "spring.autoconfigure.exclude=" + Shop.JPA,
                        "lockstep.cache.undone.database=never-older",
                        "lockstep.database.create-tables=true")) {
            assertThat(shop.getBean(SqlSessionTemplate.class)
                            .getConfiguration()
                            .getEnvironment()
                            .getDataSource())
                    .isNotSameAs(shop.getBean(DataSource.class));

            Cache cache = Shop.cache(shop, "undone");
            Predicate<String> isLate = line -> line.startsWith("An entry of the cache 'undone' is evicted only after");
            new TransactionTemplate(shop.getBean(PlatformTransactionManager.class)).executeWithoutResult(status -> {
                cache.evict(1);
                status.setRollbackOnly();
            });
            assertThat(log.lines()).noneMatch(isLate);
            cache.evict(1);
            assertThat(log.lines()).noneMatch(isLate);
            new TransactionTemplate(new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:")))
                    .executeWithoutResult(status -> cache.evict(1));
            assertThat(log.lines()).anyMatch(isLate);
        }
    }

    @Test
    void batchesAreWrittenBeforeTheCacheIsToldAndResultsAreNotOlder() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                ConfigurableApplicationContext shop = Shop.start(
                        redis,
                        Shop.database(),
                        MyBatis.class,
                        "spring.autoconfigure.exclude=" + Shop.JPA,
                        "lockstep.cache.mybatis.database=never-older",
                        "spring.datasource.hikari.transaction-isolation=TRANSACTION_READ_COMMITTED",
                        "lockstep.database.create-tables=true")) {
            Products products = shop.getBean(Products.class);
            assertThat(products.price(1)).isEqualTo(10);
            products.change(1, 11);
            assertThat(products.price(1)).isEqualTo(11);
            new TransactionTemplate(shop.getBean(PlatformTransactionManager.class)).executeWithoutResult(status -> {
                assertThat(products.price(2)).isEqualTo(20);
                CompletableFuture.runAsync(() -> products.change(2, 21)).join();
                assertThat(products.price(2)).isEqualTo(21); // not what this session has kept
            });
            if (!Shop.ON_MYSQL) {
                assertThat(shop.getBean(CacheManager.class)
                                .getCache("mybatis")
                                .get(2)
                                .get())
                        .isEqualTo(21);
            }
        }
    }
}
