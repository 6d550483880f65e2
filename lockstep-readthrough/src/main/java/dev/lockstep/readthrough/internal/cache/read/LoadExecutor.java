package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.LoadException;
import dev.lockstep.readthrough.Loader;
import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.format.Payload;
import dev.lockstep.readthrough.internal.cache.primary.ConnectionChecks;
import dev.lockstep.readthrough.internal.cache.primary.PrimarySearch;
import dev.lockstep.readthrough.internal.cache.primary.PrimaryVerifier;
import dev.lockstep.readthrough.internal.cache.primary.ReadOrigin;
import dev.lockstep.readthrough.internal.cache.store.LoadVerifier;
import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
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
 * Runs a cache's loader on connections of the application's pool, after checking whether they lead to the database's primary.
 *
 * <p>This process runs one load of a key at a time, and concurrent callers share its result. A caller shares only a cacheable result, and
 * only of a load that began after its own read, since an earlier load may have missed a commit.
 */
public final class LoadExecutor<K, V> {

    /**
     * The result of one run of the loader.
     *
     * @param payload the encoded value, or a map of them
     * @param cacheable whether the result may be cached and shared: the known primary answered, or the cache is soon-equal and accepts the
     *     server that did
     * @param durationNanos how long the connection check and the loader took
     * @param statements what the loader has run; null unless the cache verifies that
     */
    record LoadResult<T>(
            T payload,
            boolean cacheable,
            long durationNanos,
            @Nullable StatementLog statements) {}

    private record InFlightLoad(long startNanos, CompletableFuture<LoadResult<String>> result) {}

    private interface Query<T> {
        T run(Connection connection) throws Exception;
    }

    /** @param sqlVerifier null if the statements need not be logged */
    private record Work<T>(@Nullable LoadVerifier sqlVerifier, Query<T> query) {}

    private final DataSource dataSource;
    private final Loader<K, V> loader;
    private final ValueCodec<V> codec;
    private final Agreement agreement;
    final ConnectionChecks connectionChecks;
    public final ReplicaLoadHandler replicaPolicy;
    private final LongSupplier nanoClock;
    private final ConcurrentMap<K, InFlightLoad> inFlightByKey = new ConcurrentHashMap<>();
    public final LongAdder loadCount = new LongAdder();

    public LoadExecutor(
            DataSource dataSource,
            Loader<K, V> loader,
            CacheConfig<V> spec,
            ConnectionChecks connectionChecks,
            ReplicaLoadHandler replicaPolicy,
            LongSupplier nanoClock) {
        this.dataSource = dataSource;
        this.loader = loader;
        codec = spec.codec();
        agreement = spec.agreement();
        this.connectionChecks = connectionChecks;
        this.replicaPolicy = replicaPolicy;
        this.nanoClock = nanoClock;
    }

    /**
     * Loads a key, or shares a running load that began after {@code startedAfterNanos} if its result is cacheable. Waits for an older load
     * to end first.
     */
    LoadResult<String> load(K key, long startedAfterNanos, @Nullable LoadVerifier sqlVerifier) {
        while (true) {
            InFlightLoad ownLoad = new InFlightLoad(nanoClock.getAsLong(), new CompletableFuture<>());
            InFlightLoad otherLoad = inFlightByKey.putIfAbsent(key, ownLoad);
            if (otherLoad == null) {
                return loadAndShare(key, ownLoad, sqlVerifier);
            }
            Throwable failure =
                    otherLoad.result.handle((loaded, thrown) -> thrown).join();
            if (otherLoad.startNanos - startedAfterNanos > 0) {
                if (failure != null) {
                    throw toUnchecked(failure);
                }
                LoadResult<String> shared = otherLoad.result.join();
                // While replicas answer, another round would queue each caller behind all earlier ones.
                return shared.cacheable() ? shared : loadDirectly(key, sqlVerifier);
            }
        }
    }

    private LoadResult<String> loadAndShare(K key, InFlightLoad ownLoad, @Nullable LoadVerifier sqlVerifier) {
        try {
            LoadResult<String> loaded;
            try {
                loaded = loadDirectly(key, sqlVerifier);
            } finally {
                inFlightByKey.remove(key);
            }
            ownLoad.result.complete(loaded);
            return loaded;
        } catch (RuntimeException | Error e) {
            ownLoad.result.completeExceptionally(e);
            throw e;
        }
    }

    /** Whether {@link #load} would first have to wait for a load that is too old to be shared. */
    boolean hasOlderLoadInFlight(K key, long startedAfterNanos) {
        InFlightLoad otherLoad = inFlightByKey.get(key);
        return otherLoad != null && otherLoad.startNanos - startedAfterNanos <= 0;
    }

    /** Loads as a caller without a cache would: at once, and without sharing the result. */
    LoadResult<String> loadDirectly(K key, @Nullable LoadVerifier sqlVerifier) {
        loadCount.increment();
        return withVerifiedConnection(
                new Work<>(sqlVerifier, connection -> Payload.encode(loader.load(connection, key), codec)));
    }

    /** The payloads of many keys, loaded together. */
    LoadResult<Map<K, String>> loadAll(Set<K> keys, @Nullable LoadVerifier sqlVerifier) {
        loadCount.add(keys.size());
        return withVerifiedConnection(new Work<>(sqlVerifier, connection -> {
            Map<K, V> values = loader.loadAll(connection, new LinkedHashSet<>(keys));
            Map<K, String> payloads = new HashMap<>();
            keys.forEach(key -> payloads.put(key, Payload.encode(values.get(key), codec)));
            return payloads;
        }));
    }

    private static RuntimeException toUnchecked(Throwable e) {
        if (e instanceof RuntimeException unchecked) {
            return unchecked;
        }
        if (e instanceof InterruptedException) {
            Thread.currentThread().interrupt();
        }
        return new LoadException("The value could not be loaded: " + (e.getMessage() == null ? e : e.getMessage()), e);
    }

    /**
     * Checks at startup whether the DataSource leads to a primary. If so, replicas that answer after a later switchover are not mistaken
     * for the application's choice.
     */
    public void probeDataSource() {
        try (Connection connection = dataSource.getConnection()) {
            boolean autocommit = connection.getAutoCommit();
            try {
                PrimaryVerifier verifier = prepareConnection(connection, autocommit);
                if (verifier != null && verifier.prepareForLoad(connection).hasAllCommits()) {
                    replicaPolicy.onPrimaryFound();
                }
            } finally {
                restore(connection, autocommit);
            }
        } catch (SQLException | RuntimeException e) {
            // The first load checks again, and reports the failure.
        }
    }

    /**
     * Runs the work on a pooled connection. A connection to another server than the primary is discarded, and the next one tried. Once that
     * search gives up, the replica policy either throws, or says whether the result may be cached.
     */
    private <T> LoadResult<T> withVerifiedConnection(Work<T> work) {
        if (agreement == Agreement.NEVER_OLDER) {
            connectionChecks.awaitPrimary();
        }
        PrimarySearch search = null;
        while (true) {
            try (Connection connection = dataSource.getConnection()) {
                boolean autocommit = connection.getAutoCommit();
                try {
                    long startNanos = nanoClock.getAsLong();
                    PrimaryVerifier verifier = prepareConnection(connection, autocommit);
                    // An unsupported database cannot be checked. Only soon-equal caches allow one.
                    if (verifier == null) {
                        return runTimed(work, connection, /* cacheable= */ true, startNanos);
                    }
                    // The server has all commits if it is the known primary, or a newly promoted one.
                    ReadOrigin origin = verifier.prepareForLoad(connection);
                    if (origin.hasAllCommits()) {
                        replicaPolicy.onPrimaryFound();
                        // A never-older read has checked for concurrent writers, but only on the known primary. So it
                        // must not cache a result from a newly promoted one.
                        boolean cacheable =
                                origin.kind() == ReadOrigin.Kind.PRIMARY || agreement == Agreement.SOON_EQUAL;
                        return runTimed(work, connection, cacheable, startNanos);
                    }
                    search = search == null
                            ? new PrimarySearch(verifier.failedSearches, replicaPolicy.searchGoal())
                            : search;
                    if (!search.discardIfWrongServer(connection, origin)) {
                        boolean cacheable = replicaPolicy.admitLoad(origin, verifier.tracker.hasEverSeenPrimary());
                        return runTimed(work, connection, cacheable, startNanos);
                    }
                } finally {
                    restore(connection, autocommit);
                }
            } catch (Exception e) {
                throw toUnchecked(e);
            }
        }
    }

    /** Turns autocommit on, and returns what can tell the connection's server; null if the database is not supported. */
    private @Nullable PrimaryVerifier prepareConnection(Connection connection, boolean autocommit) throws SQLException {
        if (!autocommit) {
            connection.setAutoCommit(true);
        }
        return connectionChecks.verifierForLoad(connection, agreement);
    }

    private <T> LoadResult<T> runTimed(Work<T> work, Connection connection, boolean cacheable, long startNanos)
            throws Exception {
        StatementLog statements = work.sqlVerifier == null ? null : work.sqlVerifier.newLog();
        T payload = statements == null ? work.query.run(connection) : runObserved(work.query, connection, statements);
        return new LoadResult<>(payload, cacheable, nanoClock.getAsLong() - startNanos, statements);
    }

    private static <T> T runObserved(Query<T> query, Connection connection, StatementLog statements) throws Exception {
        try {
            return query.run(statements.observe(connection));
        } catch (ClassCastException e) {
            // The observing proxy cannot be cast to a driver's class. A loader does not write, so it may run again.
            statements.markIncomplete("cast its JDBC connection or statement to a driver class, which hides its"
                    + " queries from Lockstep. Cast to an interface instead");
            return query.run(connection);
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
