package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.LoadException;
import dev.lockstep.readthrough.Loader;
import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.readthrough.internal.format.Payload;
import dev.lockstep.readthrough.internal.primary.ConnectionChecks;
import dev.lockstep.readthrough.internal.primary.DatabasePrimary;
import dev.lockstep.readthrough.internal.primary.Origin;
import dev.lockstep.readthrough.internal.primary.PrimarySearch;
import dev.lockstep.readthrough.internal.support.CacheConfig;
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
import org.jspecify.annotations.Nullable;

/**
 * Loads values over connections of the application's pool. In this process one load of a key is under way at a time; a caller
 * gets one that began after its read, and so is not older. That is true only of the primary's answers, so no other is shared.
 */
public final class Loads<K, V> {

    /**
     * @param payload that of one key, or those of many
     * @param mayBeKept false if the server that has answered is not known as the primary
     * @param nanos how long the check of the connection and the loader took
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
    final ConnectionChecks checks;
    public final ReplicaAnswers replicas;
    private final LongSupplier clock;
    private final ConcurrentMap<K, Running> running = new ConcurrentHashMap<>();
    public final LongAdder count = new LongAdder();

    public Loads(
            DataSource source,
            Loader<K, V> loader,
            CacheConfig<V> spec,
            ConnectionChecks checks,
            ReplicaAnswers replicas,
            LongSupplier clock) {
        this.source = source;
        this.loader = loader;
        codec = spec.codec();
        agreement = spec.agreement();
        this.checks = checks;
        this.replicas = replicas;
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
                return shared.mayBeKept() ? shared : loadDirectly(key);
            }
        }
    }

    private Loaded<String> run(K key, Running mine) {
        try {
            Loaded<String> loaded;
            try {
                loaded = loadDirectly(key);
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
        count.increment();
        return with(connection -> Payload.of(loader.load(connection, key), codec));
    }

    /** The payloads of many keys, loaded together. */
    Loaded<Map<K, String>> loadAll(Set<K> keys) {
        count.add(keys.size());
        return with(connection -> {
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

    /** Asks the DataSource where it leads before a switchover can change that. */
    public void meetDatabase() {
        try (Connection connection = source.getConnection()) {
            boolean autocommit = connection.getAutoCommit();
            try {
                DatabasePrimary primary = begin(connection, autocommit);
                if (primary != null && primary.lead(connection).isNewest()) {
                    replicas.foundPrimary();
                }
            } finally {
                restore(connection, autocommit);
            }
        } catch (SQLException | RuntimeException e) {
            // The first load will ask, and report what fails.
        }
    }

    private <T> Loaded<T> with(Work<T> work) {
        if (agreement == Agreement.NEVER_OLDER) {
            checks.awaitPrimary();
        }
        PrimarySearch search = null;
        while (true) {
            try (Connection connection = source.getConnection()) {
                boolean autocommit = connection.getAutoCommit();
                try {
                    long began = clock.getAsLong();
                    DatabasePrimary primary = begin(connection, autocommit);
                    if (primary == null) {
                        return run(work, connection, true, began);
                    }
                    Origin origin = primary.lead(connection);
                    if (origin.isNewest()) {
                        replicas.foundPrimary();
                        // The locks were checked at the gate's server.
                        boolean isGuarded = origin.kind() == Origin.Kind.PRIMARY || agreement == Agreement.SOON_EQUAL;
                        return run(work, connection, isGuarded, began);
                    }
                    search = search == null ? new PrimarySearch(primary.failedSearches, replicas.goal()) : search;
                    if (!search.discards(connection, origin)) {
                        return run(work, connection, replicas.mayKeep(origin, primary.known.wasEverThere()), began);
                    }
                } finally {
                    restore(connection, autocommit);
                }
            } catch (Exception e) {
                throw failure(e);
            }
        }
    }

    private @Nullable DatabasePrimary begin(Connection connection, boolean autocommit) throws SQLException {
        if (!autocommit) {
            connection.setAutoCommit(true);
        }
        return checks.ofLoads(connection, agreement);
    }

    private <T> Loaded<T> run(Work<T> work, Connection connection, boolean mayBeKept, long began) throws Exception {
        T payload = work.run(connection);
        return new Loaded<>(payload, mayBeKept, clock.getAsLong() - began);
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
