package dev.lockstep.readthrough;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import javax.sql.DataSource;

/**
 * Loads values over connections of the application's pool. In this process one load of a key is under way at a time; a caller
 * gets one that began after its read, and so is not older. That is true only of the primary's answers, so no other is shared.
 */
final class Loads<K, V> {

    /** How many connections to a demoted primary one load ends, before it uses one anyway. */
    private static final int MOST_TRIES = 32;

    /**
     * @param payload that of one key, or those of many
     * @param mayBeKept false if another server than the primary has answered
     * @param nanos how long the loader took
     */
    record Loaded<T>(T payload, boolean mayBeKept, long nanos) {}

    private record Running(long began, CompletableFuture<Loaded<String>> result) {}

    private interface Work<T> {
        T run(Connection connection) throws Exception;
    }

    private final DataSource source;
    private final Loader<K, V> loader;
    private final ValueCodec<V> codec;
    private final Agreement agreement;
    private final ConnectionChecks checks;
    private final LongSupplier clock;
    private final ConcurrentMap<K, Running> running = new ConcurrentHashMap<>();
    final LongAdder count = new LongAdder();

    Loads(DataSource source, Loader<K, V> loader, CacheSpec<V> spec, ConnectionChecks checks, LongSupplier clock) {
        this.source = source;
        this.loader = loader;
        codec = spec.codec();
        agreement = spec.agreement();
        this.checks = checks;
        this.clock = clock;
    }

    /** Loads a key, or shares a load of it that began after this time and that the primary answered. */
    Loaded<String> load(K key, long after) {
        while (true) {
            Running mine = new Running(clock.getAsLong(), new CompletableFuture<>());
            Running other = running.putIfAbsent(key, mine);
            if (other == null) {
                return run(key, mine);
            }
            Throwable failure = other.result.handle((loaded, thrown) -> thrown).join();
            if (other.began - after > 0) {
                if (failure != null) {
                    throw failure(failure);
                }
                Loaded<String> shared = other.result.join();
                // Not in turns: while replicas answer, each caller would wait for all before it.
                return shared.mayBeKept() ? shared : loadNow(key, false);
            }
        }
    }

    private Loaded<String> run(K key, Running mine) {
        try {
            Loaded<String> loaded;
            try {
                loaded = loadNow(key, false);
            } finally {
                running.remove(key);
            }
            mine.result.complete(loaded);
            return loaded;
        } catch (RuntimeException | Error e) {
            mine.result.completeExceptionally(e);
            throw e;
        }
    }

    /** Whether {@link #load} would first have to wait for a load that is too old to be shared. */
    boolean isBusy(K key, long after) {
        Running other = running.get(key);
        return other != null && other.began - after <= 0;
    }

    /** Loads as a caller without a cache would: at once, and without sharing the result. */
    Loaded<String> loadDirectly(K key) {
        return loadNow(key, true);
    }

    private Loaded<String> loadNow(K key, boolean hurried) {
        count.increment();
        return with(hurried, connection -> Payload.of(loader.load(connection, key), codec));
    }

    /** The payloads of many keys, loaded together. */
    Loaded<Map<K, String>> loadAll(Set<K> keys) {
        count.add(keys.size());
        return with(false, connection -> {
            Map<K, V> found = loader.loadAll(connection, new LinkedHashSet<>(keys));
            Map<K, String> payloads = new HashMap<>();
            keys.forEach(key -> payloads.put(key, Payload.of(found.get(key), codec)));
            return payloads;
        });
    }

    private static RuntimeException failure(Throwable e) {
        if (e instanceof RuntimeException known) {
            return known;
        }
        if (e instanceof InterruptedException) {
            Thread.currentThread().interrupt();
        }
        return new LoadException("The value could not be loaded: " + e.getMessage(), e);
    }

    private <T> Loaded<T> with(boolean hurried, Work<T> work) {
        for (int tries = 1; ; tries++) {
            try (Connection connection = source.getConnection()) {
                boolean autocommit = connection.getAutoCommit();
                if (!autocommit) {
                    connection.setAutoCommit(true);
                }
                try {
                    DatabasePrimary.Route route = checks.lead(connection, agreement, hurried);
                    if (route != DatabasePrimary.Route.DEMOTED || tries == MOST_TRIES) {
                        long began = clock.getAsLong();
                        T payload = work.run(connection);
                        return new Loaded<>(
                                payload, route == DatabasePrimary.Route.PRIMARY && !hurried, clock.getAsLong() - began);
                    }
                    Sql.discard(connection);
                } finally {
                    restore(connection, autocommit);
                }
            } catch (Exception e) {
                throw failure(e);
            }
        }
    }

    private static void restore(Connection connection, boolean autocommit) throws SQLException {
        if (!connection.isClosed()) {
            if (!connection.getAutoCommit()) {
                connection.rollback();
            }
            if (connection.getAutoCommit() != autocommit) {
                connection.setAutoCommit(autocommit);
            }
        }
    }
}
