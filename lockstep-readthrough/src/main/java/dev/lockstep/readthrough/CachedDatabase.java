package dev.lockstep.readthrough;

import dev.lockstep.client.Lockstep;
import dev.lockstep.readthrough.internal.assembly.CacheFactory;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import dev.lockstep.readthrough.internal.cache.primary.ConnectionChecks;
import dev.lockstep.readthrough.internal.cache.primary.PrimarySearch;
import dev.lockstep.readthrough.internal.cache.primary.PrimaryVerifier;
import dev.lockstep.readthrough.internal.cache.write.WriterTransactions;
import dev.lockstep.readthrough.internal.follow.follower.ChangeLogSettings;
import dev.lockstep.readthrough.internal.follow.follower.GateFailures;
import dev.lockstep.topology.Promise;
import java.math.BigInteger;
import java.security.SecureRandom;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * Creates the Redis caches of one database. Use one instance per process, and close it at shutdown.
 *
 * <pre>{@code
 * try (Lockstep redis = Lockstep.connect(uri);
 *         CachedDatabase shop = CachedDatabase.of(redis, dataSource)) {
 *     ReadThrough<Integer, Product> products = shop.cache("products", this::load, CacheSpec.json(Product.class));
 * }
 * }</pre>
 *
 * <p>A {@linkplain Agreement#NEVER_OLDER never-older} cache returns no value older than the last commit. For such caches this object keeps
 * a dedicated database connection, on which a thread polls the <em>gate</em> three times a second. The gate is a row that records the
 * replication IDs under which Redis entries are valid. Soon-equal caches are invalidated after the commit, and need neither.
 *
 * <p>Up to four more threads refresh values when needed. Caches that follow the database's change log add up to three threads and two
 * unpooled connections.
 */
public final class CachedDatabase implements AutoCloseable {

    /** How long the first never-older cache waits for a Redis that has not answered yet. */
    private static final Duration STARTUP_TIMEOUT = Duration.ofSeconds(2);

    private static final Duration STARTUP_POLL_INTERVAL = Duration.ofMillis(5);

    private static final String TRANSACTION_AWARE_PROXY_CLASS =
            "org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy";

    private final Lockstep redis;
    private final DataSource dedicatedSource;
    private final TimeAndRandom timeAndRandom;
    /** Checks that the application's connections read committed data from the database's primary. */
    private final ConnectionChecks connectionChecks = new ConnectionChecks(this::gateVerifier, System::nanoTime);

    private final CacheFactory cacheFactory;
    /** Takes the database locks of writers, and holds the gate. Null until the first never-older cache is created. */
    private volatile @Nullable WriterTransactions transactions;

    private volatile boolean redisAccepted;

    private CachedDatabase(Lockstep redis, DataSource database, DataSource dedicatedSource) {
        this.redis = redis;
        this.dedicatedSource = requireNotTransactionAware(dedicatedSource);
        AtomicLong count = new AtomicLong();
        // A unique ID is this random prefix plus a counter. Setting bit 96 gives the prefix a fixed length.
        String processId = new BigInteger(96, new SecureRandom()).setBit(96).toString(Character.MAX_RADIX);
        timeAndRandom = new TimeAndRandom(
                System::nanoTime,
                System::currentTimeMillis,
                () -> ThreadLocalRandom.current().nextDouble(),
                () -> processId + Long.toString(count.getAndIncrement(), Character.MAX_RADIX));
        cacheFactory = new CacheFactory(redis, requireNotTransactionAware(database), connectionChecks, timeAndRandom);
    }

    /**
     * Creates an instance that takes its dedicated connection from the application's DataSource.
     *
     * @param redis remains the caller's, and must stay open until this object is closed
     */
    public static CachedDatabase of(Lockstep redis, DataSource database) {
        return new CachedDatabase(redis, database, database);
    }

    /**
     * Creates an instance that takes its dedicated connection from a separate DataSource.
     *
     * @param dedicatedSource leads to the same database; its default schema has the tables of Lockstep
     */
    public static CachedDatabase of(Lockstep redis, DataSource database, DataSource dedicatedSource) {
        return new CachedDatabase(redis, database, dedicatedSource);
    }

    /**
     * Returns the SQL that creates the tables for {@link Agreement#NEVER_OLDER} in this kind of database. It may run repeatedly. For
     * migration tools, the same SQL is on the class path: {@code postgresql.sql}, {@code mysql-2.sql} (also for MariaDB) and {@code h2.sql}
     * in {@code dev/lockstep/readthrough}.
     *
     * @throws SQLException if the database cannot be reached, or is not supported
     */
    public static String migration(DataSource database) throws SQLException {
        try (Connection connection = database.getConnection()) {
            return Dialect.of(connection).migration();
        }
    }

    private static DataSource requireNotTransactionAware(DataSource source) {
        for (Class<?> type = source.getClass(); type != null; type = type.getSuperclass()) {
            if (type.getName().equals(TRANSACTION_AWARE_PROXY_CLASS)) {
                throw new IllegalArgumentException(
                        "Cannot use a TransactionAwareDataSourceProxy: it returns the current transaction's connection,"
                                + " so uncommitted data could be cached. Pass its target DataSource instead");
            }
        }
        return source;
    }

    /**
     * Sets the URL and credentials with which this process reads the database's change log, for caches that {@linkplain CacheSpec#follow
     * follow} it. Call it before creating the first such cache. For a null argument, the DataSource's setting is used.
     *
     * @param url a JDBC address that leads straight to the primary, without a pooler
     */
    public CachedDatabase followAs(@Nullable String url, @Nullable String user, @Nullable String password) {
        cacheFactory.changeLogSettings().overrideLogin(url, user, password);
        return this;
    }

    /**
     * Chooses the tables on which caches with {@code follow("auto")} may depend. By default these are the tables of the publication
     * {@code lockstep} on PostgreSQL, and those of the default schema on MySQL and MariaDB. A value that has read another table lives at
     * most the bound.
     *
     * @param tables such as {@code product, sys_*, tenant_*.offer, dict(code)}. Rows are told apart by the primary key, the first column of
     *     each index, and the columns that are named here
     * @throws IllegalArgumentException if the text cannot be parsed
     * @throws IllegalStateException if such a cache already exists with other tables
     */
    public CachedDatabase followTables(String tables) {
        cacheFactory.changeLogSettings().selectTables(tables);
        return this;
    }

    /**
     * Limits the WAL that this process's replication slot may retain on PostgreSQL; 1 GB by default. Above the limit, the process drops the
     * slot, logs why, and creates another. Until the new slot is ready, caches that follow the change log keep values only for their
     * staleness bound.
     *
     * @throws IllegalArgumentException if it is less than 16 MB
     */
    public CachedDatabase maxSlotWalBytes(long bytes) {
        cacheFactory.changeLogSettings().maxSlotWalBytes(bytes);
        return this;
    }

    /**
     * Checks that Redis reports its replication ID, which {@link Agreement#NEVER_OLDER} needs to detect failovers. Creating such a cache
     * calls this method.
     *
     * <p>If Redis has never answered, the check waits for up to two seconds and then passes, so that an application can start without
     * Redis. A check that has passed is not repeated. If Redis later turns out to hide its replication ID, never-older caches read from the
     * database.
     *
     * @throws DatabaseException if Redis hides its replication ID, as some managed services and proxies do
     */
    public void checkRedis() throws DatabaseException {
        if (redisAccepted) {
            return;
        }
        long startNanos = System.nanoTime();
        // Version 0 means that no topology has been discovered yet.
        while (redis.topology().version() == 0
                && System.nanoTime() - startNanos < STARTUP_TIMEOUT.toNanos()
                && !Thread.currentThread().isInterrupted()) {
            LockSupport.parkNanos(STARTUP_POLL_INTERVAL.toNanos());
        }
        // unkeptPromises() maps each guarantee that this Redis cannot support to the reason.
        String reason = redis.topology().unkeptPromises().get(Promise.DATABASE_CACHE);
        if (reason != null) {
            throw new DatabaseException("Cannot create a cache with the consistency level never-older, because "
                    + reason + ". Use a Redis endpoint that reports its replication state, or switch to the level"
                    + " soon-equal, which allows briefly stale reads. See docs/reference/conditions.md.");
        }
        redisAccepted = true;
    }

    /**
     * Creates a cache of this database.
     *
     * @param name the prefix of its Redis keys; the same in every process that shares the cache
     * @param loader reads missing values from the database
     * @throws IllegalArgumentException if two settings conflict
     * @throws SQLException for a never-older cache: if the database is unreachable or unsupported, a table or privilege is missing, the
     *     change log cannot be followed as specified, or {@link #checkRedis} fails. The message says what to do
     */
    public <K, V> ReadThrough<K, V> cache(String name, Loader<K, V> loader, CacheSpec<V> spec) throws SQLException {
        return createCache(name, name, loader, spec);
    }

    private <K, V> ReadThrough<K, V> createCache(
            String name, String namespace, @Nullable Loader<K, V> loader, CacheSpec<V> spec) throws SQLException {
        if (name.isBlank()) {
            throw new IllegalArgumentException("Invalid cache name \"" + name + "\": a name is required");
        }
        spec.validate();
        CacheConfig<V> config = spec.toConfig();
        boolean neverOlder = config.agreement() == Agreement.NEVER_OLDER;
        if (neverOlder) {
            checkRedis();
        }
        return new ReadThrough<>(cacheFactory.createCache(
                name, Namespace.of(namespace).name(), loader, config, neverOlder ? openGate(name, config) : null));
    }

    private WriterTransactions openGate(String cache, CacheConfig<?> config) throws SQLException {
        try {
            return getOrCreateTransactions();
        } catch (DatabaseException e) {
            CacheConfig.FollowSpec follow = config.followSpec();
            if (follow == null) {
                throw e;
            }
            // Add to the message what the change log lacks too, which would otherwise cost a second failed start.
            ChangeLogSettings settings = cacheFactory.changeLogSettings();
            throw new GateFailures(dedicatedSource, settings, timeAndRandom)
                    .complete(e, cache, follow.isAuto() ? settings.useTables() : follow.rules());
        }
    }

    /**
     * Creates a cache without a loader. Callers use {@link ReadThrough#lookUp} instead of {@link ReadThrough#get}, and load missing values
     * themselves.
     *
     * @param name the prefix of its Redis keys; the same in every process that shares the cache
     * @throws IllegalArgumentException if two settings conflict
     * @throws SQLException as {@link #cache(String, Loader, CacheSpec)} does
     */
    public <K, V> ReadThrough<K, V> cache(String name, CacheSpec<V> spec) throws SQLException {
        return cacheIn(name, name, spec);
    }

    /**
     * As {@link #cache(String, CacheSpec)}, with a default {@link Namespace} that differs from the cache's name.
     *
     * @param namespace begins its keys in Redis
     * @param name identifies it in meters and messages, and is the same in every process that shares it
     */
    public <K, V> ReadThrough<K, V> cacheIn(String namespace, String name, CacheSpec<V> spec) throws SQLException {
        if (spec.toConfig().refreshAheadMillis() > 0) {
            throw new IllegalArgumentException(
                    "The cache '" + name + "' has refreshAhead, but no loader. Add a loader, or remove refreshAhead");
        }
        return createCache(name, namespace, /* loader= */ null, spec);
    }

    /**
     * Whether a value read on an application connection may be {@linkplain Lookup#fill cached}: it must be committed, and not older than
     * the lookup. Returns false if that is uncertain. Call it after the load.
     *
     * @param predatesLookup whether the connection's transaction began before the lookup
     */
    public boolean mayKeepWhatWasReadBy(Connection connection, boolean predatesLookup) {
        return checkConnections(/* mayWantReplica= */ true).mayKeep(connection, predatesLookup);
    }

    /**
     * Creates a check of whether the connections of one cache load, or of other work, lead to the database's primary. The check can discard
     * connections to other servers, so that the pool opens new ones.
     *
     * @param mayWantReplica whether to discard only connections to former primaries, and accept replicas. Implied while there is no
     *     never-older cache
     */
    public PrimaryCheck checkConnections(boolean mayWantReplica) {
        return new PrimaryCheck(
                connectionChecks,
                mayWantReplica || !connectionChecks.hasGate()
                        ? PrimarySearch.Goal.NO_FORMER_PRIMARY
                        : PrimarySearch.Goal.NO_UNWANTED_REPLICA);
    }

    /**
     * As {@link #mayKeepWhatWasReadBy}, for a caller that cannot see the connection of a load. It sends no query, and so knows less: it
     * returns false behind a proxy that was seen to send reads to replicas, and for an hour after a sign that connections lead to a
     * replica.
     */
    public boolean mayKeepWhatWasReadByAnyConnection() {
        return connectionChecks.allReadsReachPrimary();
    }

    /** Returns the verifier that compares a connection's server with the server of the gate; null while there is no gate. */
    private @Nullable PrimaryVerifier gateVerifier() {
        WriterTransactions current = transactions;
        return current == null ? null : current.gate().primaryVerifier();
    }

    private synchronized WriterTransactions getOrCreateTransactions() throws SQLException {
        if (transactions == null) {
            transactions = new WriterTransactions(
                    new DatabaseGate(
                            dedicatedSource, redis::topology, timeAndRandom.nanoClock(), timeAndRandom.uniqueIds()),
                    timeAndRandom.nanoClock());
        }
        return transactions;
    }

    /** Returns its connection to the pool. From then on its caches bypass Redis, and their writers fail. */
    @Override
    public synchronized void close() {
        cacheFactory.close();
        WriterTransactions current = transactions;
        if (current != null) {
            current.gate().close();
        }
    }
}
