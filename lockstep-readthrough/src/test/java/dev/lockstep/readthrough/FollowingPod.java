package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.client.Lockstep;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import java.sql.SQLException;
import java.time.Duration;
import java.util.function.Predicate;

/** One process of an application whose caches follow a database. Each value is the answer of a query to its key. */
final class FollowingPod implements AutoCloseable {

    static final Duration PATIENCE = Duration.ofSeconds(40);

    /** No name expires during a test, so only the log can explain a new value. */
    static final Duration LONG_BOUND = Duration.ofMinutes(10);

    static final CacheSpec<String> TEXT = CacheSpec.of(ValueCodec.text()).bypass(false);

    final Lockstep redis;
    final CachedDatabase caches;
    private final HikariDataSource pool = new HikariDataSource();

    FollowingPod(String redisUri, String databaseUrl) {
        redis = Lockstep.connect(redisUri);
        pool.setJdbcUrl(databaseUrl);
        pool.setMaximumPoolSize(3);
        caches = CachedDatabase.of(redis, pool);
    }

    /** @param query has {@code %s} for the key */
    <K> ReadThrough<K, String> cache(String name, String query, CacheSpec<String> spec) throws SQLException {
        return caches.cache(name, (database, key) -> Sql.queryString(database, query.formatted(key)), spec);
    }

    /** Returns when a follower has proof. */
    ReadThrough<String, String> following(String name, String rules, String query) throws SQLException {
        ReadThrough<String, String> cache = cache(name, query, TEXT.follow(rules, LONG_BOUND));
        awaitStatus(cache, FollowStatus::isProven);
        return cache;
    }

    static FollowStatus status(ReadThrough<?, ?> cache) {
        return cache.followStatus().orElseThrow();
    }

    static void awaitStatus(ReadThrough<?, ?> cache, Predicate<FollowStatus> wanted) {
        await().atMost(PATIENCE).pollInterval(Duration.ofMillis(20)).until(() -> status(cache), wanted);
    }

    /** Returns when a follower has proven that it has processed everything that was committed before this call. */
    static void awaitNewProof(ReadThrough<?, ?> cache) {
        // Twice, since the status dates a proof too late by the delay of one Redis command.
        for (int i = 0; i < 2; i++) {
            long startNanos = System.nanoTime();
            await().atMost(PATIENCE).pollInterval(Duration.ofMillis(10)).untilAsserted(() -> {
                Duration elapsed = Duration.ofNanos(System.nanoTime() - startNanos);
                assertThat(status(cache))
                        .matches(now -> now.isProven() && now.proofAge().compareTo(elapsed) < 0);
            });
        }
    }

    static <K> void awaitValue(ReadThrough<K, String> cache, K key, String value) {
        await().atMost(PATIENCE)
                .pollInterval(Duration.ofMillis(10))
                .ignoreExceptionsInstanceOf(LoadException.class)
                .until(() -> cache.get(key), value::equals);
    }

    /** Returns the value once it comes from the cache. */
    static <K> String fill(ReadThrough<K, String> cache, K key) {
        await().atMost(PATIENCE)
                .pollInterval(Duration.ofMillis(10))
                .until(() -> cache.get(key) != null && cache.peek(key).isFound());
        return cache.get(key);
    }

    /** A new database with Lockstep's tables, and these statements. */
    static TestDatabase databaseOn(LocalDatabase server, String name, String statements) {
        TestDatabase.runAt(
                server.url(server.isMysql() ? "" : "postgres"),
                "create database " + name + (server.isMysql() ? " character set utf8mb4" : ""));
        TestDatabase database = new TestDatabase(server.url(name));
        run(database, statements);
        return database;
    }

    /** On one connection. */
    static void run(TestDatabase database, String statements) {
        database.run(TestDatabase.statements(statements).toArray(String[]::new));
    }

    static void publish(TestDatabase database, String tables) {
        if (database.kind == Dialect.POSTGRESQL) {
            database.run("create publication lockstep for table " + tables);
        }
    }

    @Override
    public void close() {
        caches.close();
        pool.close();
        redis.close();
    }
}
