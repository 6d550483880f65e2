package dev.lockstep.spring.database;

import static dev.lockstep.spring.database.AutoShop.KEY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.sql.Statement;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.apache.ibatis.annotations.CacheNamespace;
import org.apache.ibatis.annotations.One;
import org.apache.ibatis.annotations.Result;
import org.apache.ibatis.annotations.Select;
import org.apache.ibatis.cursor.Cursor;
import org.apache.ibatis.executor.Executor;
import org.apache.ibatis.executor.statement.StatementHandler;
import org.apache.ibatis.mapping.FetchType;
import org.apache.ibatis.plugin.Interceptor;
import org.apache.ibatis.plugin.Intercepts;
import org.apache.ibatis.plugin.Invocation;
import org.apache.ibatis.plugin.Signature;
import org.apache.ibatis.session.ExecutorType;
import org.apache.ibatis.session.SqlSessionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.mybatis.spring.SqlSessionFactoryBean;
import org.mybatis.spring.SqlSessionTemplate;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.test.util.AopTestUtils;

/** {@code follow=auto} with MyBatis, its mapper cache and its REUSE executor. */
@Execution(ExecutionMode.SAME_THREAD)
@Tag("long")
class AutoFollowMyBatisIT {

    private static final String RAISE = "update product set price = price + 1 where id = ?";

    @CacheNamespace(blocking = true)
    interface CachedPrices {
        @Select("select price from product where id = #{id}")
        Integer of(int id);
    }

    public static class Review {
        private Integer price;

        public Integer getPrice() {
            return price;
        }
    }

    interface Reviews {
        String PRICE = "dev.lockstep.spring.database.AutoFollowMyBatisIT$CachedPrices.of";

        @Select("select item_id from review where id = #{id}")
        @Result(property = "price", column = "item_id", one = @One(select = PRICE))
        Review nested(int id);

        @Select("select item_id from review where id = #{id}")
        @Result(property = "price", column = "item_id", one = @One(select = PRICE, fetchType = FetchType.LAZY))
        Review lazy(int id);

        @Select("select price from product where id = #{id}")
        int price(int id);

        @Select("select id from review order by id")
        Cursor<Integer> ids();
    }

    /** Wraps each executor, as plugins for pagination do, and collects the statements. */
    @Intercepts({
        @Signature(type = Executor.class, method = "commit", args = boolean.class),
        @Signature(type = StatementHandler.class, method = "parameterize", args = Statement.class)
    })
    static class OwnPlugin implements Interceptor {
        @Override
        public Object intercept(Invocation invocation) throws Throwable {
            if (invocation.getArgs()[0] instanceof Statement statement) {
                STATEMENTS.add(statement);
            }
            return invocation.proceed();
        }
    }

    static class Reads {
        private final CachedPrices prices;
        private final Reviews reviews;

        Reads(SqlSessionFactory sessions) {
            sessions.getConfiguration().addMapper(CachedPrices.class);
            sessions.getConfiguration().addMapper(Reviews.class);
            SqlSessionTemplate reusing = new SqlSessionTemplate(sessions, ExecutorType.REUSE);
            prices = reusing.getMapper(CachedPrices.class);
            reviews = reusing.getMapper(Reviews.class);
        }

        @Cacheable(cacheNames = "auto", key = KEY)
        public int cached(int id) {
            return prices.of(id);
        }

        @Cacheable("other")
        public int otherCache(int id) {
            return prices.of(id);
        }

        @Cacheable(cacheNames = "auto", key = KEY)
        public int nested(int id) {
            return reviews.nested(id).getPrice();
        }

        @Cacheable(cacheNames = "auto", key = KEY)
        public int lazy(int id) {
            return reviews.lazy(id).getPrice();
        }

        @Cacheable(cacheNames = "auto", key = KEY)
        public int reused(int id) {
            return reviews.price(id);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @Import(Reads.class)
    static class MyBatis {

        @Bean
        SqlSessionFactoryBean sessions(DataSource source) {
            SqlSessionFactoryBean sessions = new SqlSessionFactoryBean();
            sessions.setDataSource(source);
            sessions.setPlugins(new OwnPlugin());
            return sessions;
        }
    }

    private static final AtomicInteger PRODUCTS = new AtomicInteger(1);

    private static final List<Statement> STATEMENTS = new CopyOnWriteArrayList<>();

    private static AutoShop shop;
    private static Reads reads;
    private static Reads uncached;

    private final int id = PRODUCTS.incrementAndGet();

    @BeforeAll
    static void start() {
        shop = new AutoShop(MyBatis.class, "spring.autoconfigure.exclude=" + Shop.JPA);
        reads = shop.context.getBean(Reads.class);
        uncached = AopTestUtils.getTargetObject(reads);
    }

    @AfterAll
    static void stop() {
        shop.close();
    }

    @Test
    void theMapperCacheHidesNoQuery() {
        uncached.cached(id);
        shop.assertFollows("cached", id, reads::cached, "product(id=#0)", RAISE);
    }

    @Test
    void theMapperCacheHidesNoNestedSelect() {
        uncached.nested(id);
        shop.assertFollows("nested", id, reads::nested, "product(id=#0), review(id=#0)", RAISE);
    }

    @Test
    void theMapperCacheHidesNoLazyLoad() {
        uncached.lazy(id);
        shop.assertFollows("lazy", id, reads::lazy, "product(id=#0), review(id=#0)", RAISE);
    }

    @Test
    void otherCodeKeepsTheMapperCache() {
        shop.fill("cached", 100, reads::cached);
        uncached.cached(id);
        shop.run("update product set price = 0 where id = " + id);

        assertThat(reads.cached(id)).isZero();
        assertThat(List.of(uncached.cached(id), reads.otherCache(id))).containsOnly(10 * id);
    }

    @Test
    void aStatementOfTheCallerOrOfAnEarlierLoadIsNotReused() {
        assumeThat(Shop.ON_MYSQL)
                .as("a database that keeps no value of an older transaction")
                .isFalse();
        shop.assertFollows(
                "reused",
                id,
                key -> shop.inTransaction(() -> {
                    uncached.reused(100);
                    reads.reused(99);
                    return reads.reused(key);
                }),
                "product(id=#0)",
                RAISE);
    }

    @Test
    void aLongTransactionKeepsItsCursorButNotTheStatementsOfItsLoads() {
        shop.fill("reused", 100, reads::reused);
        STATEMENTS.clear();
        shop.inTransaction(() -> {
            try (Cursor<Integer> cursor = uncached.reviews.ids()) {
                Iterator<Integer> ids = cursor.iterator();
                for (int i = 1; i <= 5; i++) {
                    assertThat(ids.next()).isEqualTo(i);
                    assertThat(reads.reused(50 + i)).isEqualTo(500 + 10 * i);
                }
                assertThat(STATEMENTS.subList(1, 5))
                        .allSatisfy(
                                statement -> assertThat(statement.isClosed()).isTrue());
                return null;
            }
        });
    }
}
