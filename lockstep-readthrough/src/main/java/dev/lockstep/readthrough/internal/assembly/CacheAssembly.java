package dev.lockstep.readthrough.internal.assembly;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.View;
import dev.lockstep.readthrough.Loader;
import dev.lockstep.readthrough.Namespace;
import dev.lockstep.readthrough.internal.follow.FollowedCache;
import dev.lockstep.readthrough.internal.follow.Followers;
import dev.lockstep.readthrough.internal.follow.LogAccess;
import dev.lockstep.readthrough.internal.format.Payload;
import dev.lockstep.readthrough.internal.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.gate.SchemaGate;
import dev.lockstep.readthrough.internal.primary.ConnectionChecks;
import dev.lockstep.readthrough.internal.protocol.Gate;
import dev.lockstep.readthrough.internal.protocol.Naming;
import dev.lockstep.readthrough.internal.protocol.OpenGate;
import dev.lockstep.readthrough.internal.read.Loads;
import dev.lockstep.readthrough.internal.read.NearValues;
import dev.lockstep.readthrough.internal.read.Reads;
import dev.lockstep.readthrough.internal.read.Refreshes;
import dev.lockstep.readthrough.internal.read.ReplicaAnswers;
import dev.lockstep.readthrough.internal.read.Tripwires;
import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.Cells;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import dev.lockstep.readthrough.internal.support.TimeAndRandom;
import dev.lockstep.readthrough.internal.support.Warnings;
import dev.lockstep.readthrough.internal.write.Writer;
import dev.lockstep.readthrough.internal.write.WriterTransactions;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.function.Function;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** Puts the parts of each cache of a database together, and owns those that need closing. */
public final class CacheAssembly {

    /** How long a read waits for Redis before it asks the database. */
    private static final Duration READ_PATIENCE = Duration.ofMillis(250);

    /** How long a writer waits for Redis before it continues without it. The wait that follows doubles this. */
    private static final Duration WRITE_PATIENCE = Duration.ofSeconds(1);

    private final Lockstep redis;
    private final DataSource database;
    private final ConnectionChecks checks;
    private final TimeAndRandom sources;
    private final ThreadPoolExecutor refreshers = Refreshes.threads();
    private final List<NearValues<?, ?>> nears = new ArrayList<>();
    private final LogAccess logAccess;
    private @Nullable Followers followers;

    public CacheAssembly(Lockstep redis, DataSource database, ConnectionChecks checks, TimeAndRandom sources) {
        this.redis = redis;
        this.database = database;
        this.checks = checks;
        this.sources = sources;
        logAccess = new LogAccess(database);
    }

    public LogAccess logAccess() {
        return logAccess;
    }

    /**
     * @param loader null if callers load by themselves
     * @param writers null if the cache is soon-equal
     */
    public <K, V> CacheComponents<K, V> cache(
            String name,
            String namespace,
            @Nullable Loader<K, V> loader,
            CacheConfig<V> spec,
            @Nullable WriterTransactions writers)
            throws SQLException {
        boolean neverOlder = writers != null;
        DatabaseGate guard = writers == null ? null : writers.gate();
        View<String, String> view = redis.primary()
                .codec(RedisEntries.CODEC)
                .repairing(neverOlder ? RepairPolicy.IGNORE : RepairPolicy.INVALIDATE);
        RedisEntries entries = new RedisEntries(name, view.within(READ_PATIENCE), !neverOlder);
        CacheConfig.Following following = spec.following();
        Cells cells = new Cells(name, namespace, following == null ? Naming.LASTING : Naming.within(following.bound()));
        FollowedCache followed = following == null || guard == null
                ? null
                : followers(guard).add(new FollowedCache(cells, following, sources.clock()));
        ReplicaAnswers replicas = new ReplicaAnswers(name, spec, () -> clear(view, cells), sources.clock());
        Loads<K, V> loads = new Loads<>(
                database, loader == null ? refusing(name) : loader, spec, checks, replicas, sources.clock());
        if (loader != null && replicas.dependsOnStart()) {
            inBackground(loads::meetDatabase);
        }
        Gate gate = gate(guard, cells, entries);
        Warnings warnings = new Warnings();
        Refreshes<K, V> refreshes = new Refreshes<>(cells, spec, gate, entries, loads, sources, refreshers);
        NearValues<K, V> near = near(cells, spec, gate, refreshes, entries, guard);
        Reads<K, V> reads = new Reads<>(
                cells, spec, followed, gate, entries, loads, sources, warnings, (hitCells, key, payload) -> {
                    refreshes.shown(key, Payload.dueAt(payload));
                    if (near != null) {
                        near.keep(hitCells, key);
                    }
                });
        Writer writer = null;
        if (writers != null) {
            RedisEntries patient = new RedisEntries(name, view.within(WRITE_PATIENCE), false);
            writer = new Writer(writers, cells, gate, patient, sources.clock(), warnings, WRITE_PATIENCE.toNanos());
        }
        Function<Namespace, Naming> namespaceNaming = loader == null ? namespaceNaming(cells, spec) : null;
        return new CacheComponents<>(
                cells, namespaceNaming, reads, loads, refreshes, near, writer, view, sources.clock(), warnings);
    }

    /** If each change empties the default namespace, its names keep the bound for its children too. */
    private static Function<Namespace, Naming> namespaceNaming(Cells root, CacheConfig<?> spec) {
        Naming lasting = Naming.forExpiry(spec.expiryMillis());
        CacheConfig.Following following = spec.following();
        if (following == null) {
            return namespace -> lasting;
        }
        boolean wholeTables = following.rules().stream().allMatch(rule -> rule.column() == null);
        return namespace -> wholeTables && namespace.parents().contains(root.namespace()) ? lasting : root.naming();
    }

    private synchronized Followers followers(DatabaseGate gate) throws SQLException {
        gate.mustBeOpen();
        if (followers == null) {
            followers = new Followers(logAccess.logs(gate, sources), gate, redis, WRITE_PATIENCE, sources);
        }
        return followers;
    }

    private static <K, V> Loader<K, V> refusing(String name) {
        return (connection, key) -> {
            throw new IllegalStateException("The cache " + name + " has no loader. Use lookUp(key), load by"
                    + " yourself what is missing, and fill it");
        };
    }

    private static void clear(View<String, String> redis, Cells cells) {
        redis.async().del(cells.names().stream().map(Cell::key).toArray(String[]::new));
    }

    /** For what must not delay the application's start, since the database may be away. */
    private void inBackground(Runnable work) {
        try {
            refreshers.execute(work);
        } catch (RejectedExecutionException e) {
            // Closed, or too busy: it was only a precaution.
        }
    }

    private synchronized <K, V> @Nullable NearValues<K, V> near(
            Cells cells,
            CacheConfig<V> spec,
            Gate gate,
            Refreshes<K, V> refreshes,
            RedisEntries entries,
            @Nullable DatabaseGate guard)
            throws SQLException {
        CacheConfig.NearSpec wanted = spec.near();
        if (guard != null) {
            // Rounded up, since writers wait for whole milliseconds.
            guard.near(
                    cells.leaseId(),
                    wanted == null ? 0 : (int) wanted.lease().plusNanos(999_999).toMillis());
        }
        if (wanted == null) {
            return null;
        }
        NearValues<K, V> near = new NearValues<>(
                cells,
                spec,
                gate,
                refreshes,
                new Tripwires(spec, entries),
                redis.primary().within(READ_PATIENCE));
        nears.add(near);
        return near;
    }

    private Gate gate(@Nullable DatabaseGate guard, Cells cells, RedisEntries entries) {
        if (guard == null) {
            return OpenGate.INSTANCE;
        }
        return guard.database().isMysql() ? new SchemaGate(guard, cells, entries, sources) : guard;
    }

    public synchronized void close() {
        refreshers.getQueue().clear();
        refreshers.shutdown(); // running loads finish
        nears.forEach(NearValues::close);
        if (followers != null) {
            followers.close();
        }
    }
}
