package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.internal.log.LogLines;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Callable;
import javax.sql.DataSource;

/** An application with a Redis of its own, built from the public API alone. Closes what it has opened. */
final class Pod implements AutoCloseable {

    static final CacheSpec<Integer> NUMBERS = CacheSpec.json(Integer.class);

    private final Deque<AutoCloseable> open = new ArrayDeque<>();
    final LocalDeployment servers = add(LocalRedis.standalone().start());
    final Lockstep redis = add(Lockstep.connect(servers.uri()));
    /** Of all tests that run meanwhile: look for the name of a cache. */
    final LogLines log = add(new LogLines(CachedDatabase.class.getName()));

    <T extends AutoCloseable> T add(T resource) {
        open.push(resource);
        return resource;
    }

    CachedDatabase beside(TestDatabase database) {
        return add(CachedDatabase.of(redis, add(database.pool(4))));
    }

    ReadThrough<Integer, Integer> prices(TestDatabase database, String name) throws SQLException {
        return beside(database).cache(name, ReadThroughIT::price, NUMBERS);
    }

    Connection transaction(TestDatabase database) throws SQLException {
        Connection transaction = add(database.open());
        transaction.setAutoCommit(false);
        return transaction;
    }

    static TestDatabase withProducts(TestDatabase database) {
        ReadThroughIT.products(database);
        return database;
    }

    static DataSource source(Callable<Connection> connections) {
        return (DataSource) Proxy.newProxyInstance(
                Pod.class.getClassLoader(),
                new Class<?>[] {DataSource.class},
                (proxy, method, arguments) -> connections.call());
    }

    static void commit(Connection transaction, ReadThrough<Integer, Integer> prices, int id, int price)
            throws SQLException {
        transaction.setAutoCommit(false);
        ReadThroughIT.setPrice(transaction, id, price);
        prices.changing(transaction, id);
        transaction.commit();
    }

    /** Reads until the value comes from the cache. Each read must give it. */
    static <K, V> void awaitHit(ReadThrough<K, V> cache, K key, V value) {
        await().pollDelay(Duration.ZERO).atMost(Duration.ofSeconds(30)).until(() -> {
            long hits = cache.stats().hits();
            assertThat(cache.get(key)).isEqualTo(value);
            return cache.stats().hits() > hits;
        });
    }

    @Override
    public void close() {
        while (!open.isEmpty()) {
            try {
                open.pop().close();
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        }
    }
}
