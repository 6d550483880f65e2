package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.spring.internal.support.report.LockstepHealth;
import java.time.Duration;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * A running shop whose cache {@code auto} has {@code follow=auto}. The bound is long, so only the log can explain a new value. Product N has
 * the code cN and the review N.
 */
final class AutoShop implements AutoCloseable {

    /** A SpEL expression for the keys that {@link #assertFollows} expects. */
    static final String KEY = "#root.methodName + #id";

    private static final Duration PATIENCE = Duration.ofSeconds(40);

    private final String database = Shop.database();
    private final LocalDeployment redis = LocalRedis.standalone().start();
    final ConfigurableApplicationContext context;

    AutoShop(Class<?> configuration, String... more) {
        Stream<String> common = Stream.of(
                "lockstep.cache.auto.follow=auto",
                "lockstep.cache.other.database=never-older",
                "lockstep.database.create-tables=true",
                "lockstep.follow.bound=10m");
        try {
            run(
                    "alter table product add code varchar(9)",
                    "update product set code = concat('c', id)",
                    "create table review (id int primary key, item_id int)",
                    "insert into review select id, id from product");
            if (!Shop.ON_MYSQL) {
                run("create publication lockstep for table product, review");
            }
            context = Shop.start(
                    redis,
                    database,
                    configuration,
                    Stream.concat(common, Stream.of(more)).toArray(String[]::new));
        } catch (RuntimeException e) {
            redis.close();
            throw e;
        }
    }

    void run(String... statements) {
        TestDatabase.runAt(database, statements);
    }

    <T> T inTransaction(Supplier<T> work) {
        return context.getBean(TransactionTemplate.class).execute(status -> work.get());
    }

    private Map<String, String> health() {
        return LockstepHealth.of(context).details();
    }

    /** Reads until the method's value is cached. */
    void fill(String method, int id, IntFunction<?> read) {
        await().atMost(PATIENCE).until(() -> health().get("cache auto").contains("confirmed in sync"));
        Shop.fill(Shop.cache(context, "auto"), method + id, () -> read.apply(id));
    }

    String planOf(String method) {
        return health().entrySet().stream()
                .filter(entry -> entry.getKey().endsWith("." + method + "(int)"))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElseThrow();
    }

    /** Caches the method's value, and expects its plan, and another value after a change in which each ? stands for the ID. */
    void assertFollows(String method, int id, IntFunction<?> read, String plan, String change) {
        fill(method, id, read);
        Object old = read.apply(id);
        assertThat(planOf(method)).isEqualTo("follows " + plan);

        run(change.replace("?", String.valueOf(id)));

        await().atMost(PATIENCE).until(() -> !read.apply(id).equals(old));
    }

    @Override
    public void close() {
        context.close();
        redis.close();
    }
}
