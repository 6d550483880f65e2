package dev.lockstep.readthrough;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.View;
import java.math.BigInteger;
import java.security.SecureRandom;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.atomic.AtomicLong;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * A database and the Redis in front of it: where its caches come from. One instance per process, closed at the end.
 *
 * <pre>{@code
 * try (Lockstep redis = Lockstep.connect(uri);
 *         CachedDatabase shop = CachedDatabase.of(redis, dataSource)) {
 *     ReadThrough<Integer, Product> products = shop.cache("products", this::load, CacheSpec.json(Product.class));
 * }
 * }</pre>
 *
 * <p>For caches that are {@link Agreement#NEVER_OLDER} it keeps one connection to the database, and a thread that asks it three
 * times a second which Redis counts. Up to four more threads refresh values, if there are any to be refreshed.
 */
public final class CachedDatabase implements AutoCloseable {

    /** How long a read waits for Redis before it asks the database. */
    private static final Duration READ_PATIENCE = Duration.ofMillis(250);

    /** How long a writer waits for Redis before he goes on without it. With the wait that follows, it is the double. */
    private static final Duration WRITE_PATIENCE = Duration.ofSeconds(1);

    private static final String TRANSACTION_AWARE =
            "org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy";

    private final Lockstep redis;
    private final DataSource database;
    private final DataSource own;
    private final Sources sources;
    private final Origins origins = new Origins(this::primary, System::nanoTime);
    private final ThreadPoolExecutor refreshers = Refreshes.threads();
    private final List<Near<?, ?>> nears = new ArrayList<>();
    private volatile @Nullable Transactions transactions;

    private CachedDatabase(Lockstep redis, DataSource database, DataSource own) {
        this.redis = redis;
        this.database = usable(database);
        this.own = usable(own);
        AtomicLong count = new AtomicLong();
        String process = new BigInteger(96, new SecureRandom()).setBit(96).toString(Character.MAX_RADIX);
        sources = new Sources(
                System::nanoTime,
                System::currentTimeMillis,
                () -> ThreadLocalRandom.current().nextDouble(),
                () -> process + Long.toString(count.getAndIncrement(), Character.MAX_RADIX));
    }

    /**
     * Caches of a database, whose own connection comes out of the same source.
     *
     * @param redis stays its caller's, and open for longer than this
     */
    public static CachedDatabase of(Lockstep redis, DataSource database) {
        return new CachedDatabase(redis, database, database);
    }

    /**
     * Caches of a database, whose own connection comes out of another source.
     *
     * @param own leads to the same database; its default schema has the tables of Lockstep
     */
    public static CachedDatabase of(Lockstep redis, DataSource database, DataSource own) {
        return new CachedDatabase(redis, database, own);
    }

    /**
     * The SQL that makes the tables which a cache needs that is {@link Agreement#NEVER_OLDER}, for this kind of database. It may
     * run again. As files, for tools that migrate databases, the same texts are on the class path: {@code postgresql.sql}, {@code
     * mysql-2.sql} (for MariaDB, too) and {@code h2.sql} in {@code dev/lockstep/readthrough}.
     *
     * @throws SQLException if it cannot be reached, or is not one that this works with
     */
    public static String migration(DataSource database) throws SQLException {
        try (Connection connection = database.getConnection()) {
            return Database.of(connection).migration();
        }
    }

    private static DataSource usable(DataSource source) {
        for (Class<?> type = source.getClass(); type != null; type = type.getSuperclass()) {
            if (type.getName().equals(TRANSACTION_AWARE)) {
                throw new IllegalArgumentException(
                        "This DataSource gives the connection of the current transaction, whose"
                                + " changes nobody else may see. Expected one that gives a connection of its own: the one that the"
                                + " TransactionAwareDataSourceProxy wraps");
            }
        }
        return source;
    }

    /**
     * A cache of this database.
     *
     * @param name begins its keys in Redis, and is the same in every process that shares it
     * @param loader reads what is missing
     * @throws IllegalArgumentException if two settings do not fit together
     * @throws SQLException if it is to be never older, and the database cannot be reached, is not one that this works with, or
     *     lacks a table or a right; the message says which, and what to do
     */
    public <K, V> ReadThrough<K, V> cache(String name, Loader<K, V> loader, CacheSpec<V> spec) throws SQLException {
        if (name.isBlank()) {
            throw new IllegalArgumentException("A cache needs a name; got \"" + name + "\"");
        }
        spec.mustFit();
        boolean neverOlder = spec.agreement() == Agreement.NEVER_OLDER;
        Transactions writers = neverOlder ? transactions() : null;
        DatabaseGate guard = writers == null ? null : writers.gate();
        View<String, String> view = redis.primary()
                .codec(Texts.CODEC)
                .repairing(neverOlder ? RepairPolicy.IGNORE : RepairPolicy.INVALIDATE);
        Texts texts = new Texts(name, view.within(READ_PATIENCE), !neverOlder);
        Cells cells = new Cells(name);
        Loads<K, V> loads = new Loads<>(database, loader, spec, origins, sources.clock());
        Parts<K, V> parts = new Parts<>(cells, spec, gate(guard, cells, texts), texts, loads, sources, new Warnings());
        Refreshes<K, V> refreshes = new Refreshes<>(parts, refreshers);
        Near<K, V> near = near(parts, refreshes, guard);
        Reads<K, V> reads = new Reads<>(parts, (key, payload) -> {
            refreshes.shown(key, Payload.dueAt(payload));
            if (near != null) {
                near.keep(key);
            }
        });
        Writer writer = writers == null
                ? null
                : new Writer(
                        writers, parts, new Texts(name, view.within(WRITE_PATIENCE), false), WRITE_PATIENCE.toNanos());
        return new ReadThrough<>(parts, reads, refreshes, near, view, writer);
    }

    /**
     * A cache whose callers load by themselves what is missing: by {@link ReadThrough#lookUp}, not by {@link ReadThrough#get}.
     *
     * @param name begins its keys in Redis, and is the same in every process that shares it
     * @throws IllegalArgumentException if two settings do not fit together
     * @throws SQLException as {@link #cache(String, Loader, CacheSpec)} does
     */
    public <K, V> ReadThrough<K, V> cache(String name, CacheSpec<V> spec) throws SQLException {
        if (spec.aheadMillis() > 0) {
            throw new IllegalArgumentException(
                    "The cache " + name + " has refreshAhead, but no loader. Give it one, or do without refreshAhead");
        }
        return cache(
                name,
                (connection, key) -> {
                    throw new IllegalStateException("The cache " + name + " has no loader. Use lookUp(key), load by"
                            + " yourself what is missing, and fill it");
                },
                spec);
    }

    /**
     * Whether a value may be {@linkplain Lookup#fill kept} that was read by a connection of the application: whether it is
     * committed, and not older than the lookup. In doubt it is not. Ask after the load.
     *
     * @param older whether its transaction began before the lookup
     */
    public boolean mayKeepWhatWasReadBy(Connection connection, boolean older) {
        return older ? origins.isPublicDespiteItsAge(connection) : origins.isPublic(connection);
    }

    /**
     * As {@link #mayKeepWhatWasReadBy}, for a caller that cannot see the connection of a load. Asks nobody, and so knows less: it says no
     * behind a proxy that was seen to send reads to replicas, and for an hour after a sign that connections lead to a replica.
     */
    public boolean mayKeepWhatWasReadByAnyConnection() {
        return origins.areAllPublic();
    }

    private synchronized <K, V> @Nullable Near<K, V> near(
            Parts<K, V> parts, Refreshes<K, V> refreshes, @Nullable DatabaseGate guard) throws SQLException {
        CacheSpec.NearSpec spec = parts.spec().near();
        if (guard != null) {
            // Rounded up, since writers wait for whole milliseconds.
            guard.near(
                    parts.cells().lock(),
                    spec == null ? 0 : (int) spec.lease().plusNanos(999_999).toMillis());
        }
        if (spec == null) {
            return null;
        }
        Near<K, V> near = new Near<>(parts, refreshes, redis.primary().within(READ_PATIENCE), spec);
        nears.add(near);
        return near;
    }

    private Gate gate(@Nullable DatabaseGate guard, Cells cells, Texts texts) {
        if (guard == null) {
            return OpenGate.INSTANCE;
        }
        return guard.database().isMysql() ? new Schemas(guard, cells, texts, sources) : guard;
    }

    private @Nullable Primary primary() {
        Transactions known = transactions;
        return known == null ? null : known.gate().primary();
    }

    private synchronized Transactions transactions() throws SQLException {
        Transactions known = transactions;
        if (known == null) {
            known = new Transactions(
                    new DatabaseGate(own, redis::topology, sources.clock(), sources.words()), sources.clock());
            transactions = known;
        }
        return known;
    }

    /** Gives back its connection. Its caches go past Redis from then on, and their writers fail. */
    @Override
    public synchronized void close() {
        refreshers.getQueue().clear();
        refreshers.shutdown(); // what is being loaded comes to its end
        nears.forEach(Near::close);
        Transactions known = transactions;
        if (known != null) {
            known.gate().close();
        }
    }
}
