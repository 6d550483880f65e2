package dev.lockstep.readthrough.internal.assembly;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.View;
import dev.lockstep.readthrough.Loader;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.config.Warnings;
import dev.lockstep.readthrough.internal.cache.format.PayloadHeader;
import dev.lockstep.readthrough.internal.cache.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.cache.gate.MultiSchemaGate;
import dev.lockstep.readthrough.internal.cache.gate.OutageDetector;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import dev.lockstep.readthrough.internal.cache.primary.ConnectionChecks;
import dev.lockstep.readthrough.internal.cache.protocol.Gate;
import dev.lockstep.readthrough.internal.cache.protocol.GenerationPolicy;
import dev.lockstep.readthrough.internal.cache.protocol.OpenGate;
import dev.lockstep.readthrough.internal.cache.protocol.StaleIfError;
import dev.lockstep.readthrough.internal.cache.read.LoadExecutor;
import dev.lockstep.readthrough.internal.cache.read.NearValues;
import dev.lockstep.readthrough.internal.cache.read.ReadExecutor;
import dev.lockstep.readthrough.internal.cache.read.Refreshes;
import dev.lockstep.readthrough.internal.cache.read.ReplicaLoadHandler;
import dev.lockstep.readthrough.internal.cache.read.StaleValues;
import dev.lockstep.readthrough.internal.cache.read.UnresponsiveShards;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.cache.write.Invalidator;
import dev.lockstep.readthrough.internal.cache.write.WriterTransactions;
import dev.lockstep.readthrough.internal.follow.follower.ChangeLogSettings;
import dev.lockstep.readthrough.internal.follow.follower.FollowerSupervisor;
import dev.lockstep.readthrough.internal.follow.follower.TokenKeeper;
import dev.lockstep.readthrough.internal.follow.login.Login;
import dev.lockstep.readthrough.internal.follow.plan.Planner;
import dev.lockstep.readthrough.internal.follow.sql.QueryCache;
import dev.lockstep.readthrough.internal.follow.tokens.FollowedCache;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.function.LongSupplier;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** Creates and wires the caches of one database, and owns the components that need closing. */
public final class CacheFactory {

    /** How long a writer waits for Redis before it continues without it. It then waits as long again for readers to stop using Redis. */
    private static final Duration WRITE_TIMEOUT = Duration.ofSeconds(1);

    private final Lockstep redis;
    private final DataSource database;
    private final ConnectionChecks connectionChecks;
    private final TimeAndRandom timeAndRandom;
    private final LongSupplier nanoClock;
    private final ThreadPoolExecutor refreshExecutor = Refreshes.newExecutor();
    private final List<NearValues<?, ?>> nearCaches = new ArrayList<>();
    private final ChangeLogSettings changeLogSettings;

    // The caches share these three. Each is null until a followed cache, or one with stale-if-error, needs it.
    private @Nullable FollowerSupervisor followerSupervisor;
    private @Nullable OutageDetector outageDetector;
    private @Nullable QueryCache queries;

    public CacheFactory(
            Lockstep redis, DataSource database, ConnectionChecks connectionChecks, TimeAndRandom timeAndRandom) {
        this.redis = redis;
        this.database = database;
        this.connectionChecks = connectionChecks;
        this.timeAndRandom = timeAndRandom;
        nanoClock = timeAndRandom.nanoClock();
        changeLogSettings = new ChangeLogSettings(database);
    }

    public ChangeLogSettings changeLogSettings() {
        return changeLogSettings;
    }

    /**
     * Builds the components of one cache.
     *
     * @param namespace the default prefix of the cache's Redis keys
     * @param loader null if callers load by themselves
     * @param writerTransactions takes writers' database locks, and holds the gate; null if the cache is soon-equal
     */
    public <K, V> CacheComponents<K, V> createCache(
            String name,
            String namespace,
            @Nullable Loader<K, V> loader,
            CacheConfig<V> spec,
            @Nullable WriterTransactions writerTransactions)
            throws SQLException {
        boolean neverOlder = writerTransactions != null;
        DatabaseGate databaseGate = writerTransactions == null ? null : writerTransactions.gate();
        // If a failover loses writes, the client deletes their keys for a soon-equal cache. For a never-older cache,
        // the gate invalidates them.
        View<String, String> view = redis.primary()
                .codec(RedisEntries.CODEC)
                .repairing(neverOlder ? RepairPolicy.IGNORE : RepairPolicy.INVALIDATE);
        String description = "the cache '" + name + "'";
        RedisEntries entries = new RedisEntries(
                description, view.within(RedisEntries.READ_TIMEOUT), /* ignoreReplicationId= */ !neverOlder);
        CacheConfig.FollowSpec followSpec = spec.followSpec();
        // The generation token of a followed cache expires within the bound, unless a follower extends it.
        GenerationPolicy generationPolicy = followSpec == null
                ? GenerationPolicy.LONG_LIVED
                : GenerationPolicy.forStalenessBound(followSpec.bound());
        Keyspace keyspace = new Keyspace(name, namespace, generationPolicy);
        FollowedCache followed = null;
        Planner planner = null;
        if (followSpec != null && databaseGate != null) { // a followed cache is always never-older
            followed = follow(keyspace, spec, followSpec, databaseGate);
            planner = Planner.of(name, followed, spec, queriesOf(databaseGate), nanoClock);
        }

        ReplicaLoadHandler replicaPolicy = new ReplicaLoadHandler(name, spec, () -> clear(view, keyspace), nanoClock);
        Loader<K, V> effectiveLoader = loader == null ? failingLoader(name) : loader;
        LoadExecutor<K, V> loads =
                new LoadExecutor<>(database, effectiveLoader, spec, connectionChecks, replicaPolicy, nanoClock);
        // Learn early whether the DataSource leads to a primary. If it never does, replicas' values are accepted.
        if (loader != null && replicaPolicy.autoDetectsReplicas()) {
            runInBackground(loads::probeDataSource);
        }

        Gate gate = selectGate(databaseGate, keyspace, entries);
        Warnings warnings = new Warnings();
        Refreshes<K, V> refreshes = new Refreshes<>(spec, gate, entries, loads, timeAndRandom, refreshExecutor);
        NearValues<K, V> near = createNearCache(keyspace, spec, gate, refreshes, databaseGate);
        UnresponsiveShards shards = new UnresponsiveShards(this::shardOfSlot, entries::get, nanoClock);
        ReadExecutor<K, V> reads = new ReadExecutor<>(
                keyspace,
                spec,
                gate,
                entries,
                shards,
                loads,
                databaseGate == null || spec.staleIfErrorNanos() == 0
                        ? null
                        : createStaleValues(spec, databaseGate, followed, shards),
                timeAndRandom,
                warnings,
                // After each hit in Redis: reload the value if it expires soon, and fetch it into the near cache.
                (hitKeyspace, key, payload) -> {
                    refreshes.onHit(
                            hitKeyspace, key, PayloadHeader.parse(payload).refreshAtMillis());
                    if (near != null) {
                        near.prefetch(hitKeyspace, key);
                    }
                });

        Invalidator invalidator = null;
        if (writerTransactions != null) {
            RedisEntries writerEntries =
                    new RedisEntries(description, view.within(WRITE_TIMEOUT), /* ignoreReplicationId= */ false);
            invalidator = new Invalidator(
                    writerTransactions, keyspace, gate, writerEntries, nanoClock, warnings, WRITE_TIMEOUT.toNanos());
        }
        return new CacheComponents<>(
                keyspace,
                /* namespacePolicy= */ loader == null ? GenerationPolicy.forExpiry(spec.expiryMillis()) : null,
                followed,
                planner,
                reads,
                loads,
                refreshes,
                near,
                invalidator,
                view,
                this::hasPrimary,
                nanoClock,
                warnings);
    }

    /** Registers a cache with the follower. H2 has no change log, so there the cache keeps its values only for the bound. */
    private FollowedCache follow(
            Keyspace keyspace, CacheConfig<?> spec, CacheConfig.FollowSpec followSpec, DatabaseGate gate)
            throws SQLException {
        FollowerSupervisor supervisor = gate.dialect() == Dialect.H2 ? null : getOrStartSupervisor(gate);
        FollowedCache cache = followSpec.isAuto()
                ? FollowedCache.auto(
                        supervisor == null ? keyspace.namespace() : supervisor.schemas(),
                        changeLogSettings.useTables(),
                        spec,
                        nanoClock)
                : new FollowedCache(keyspace, spec, nanoClock);
        if (supervisor != null) {
            return supervisor.add(cache);
        }
        cache.onFollowerStopped(
                "H2 has no change log. To test cache invalidation based on the change log, start PostgreSQL with"
                        + " lockstep-local-database");
        return cache;
    }

    private synchronized QueryCache queriesOf(DatabaseGate gate) {
        if (queries == null) {
            queries = new QueryCache(gate.dialect().isMysql());
        }
        return queries;
    }

    private synchronized FollowerSupervisor getOrStartSupervisor(DatabaseGate gate) throws SQLException {
        gate.requireNotShutDown();
        if (followerSupervisor == null) {
            followerSupervisor = new FollowerSupervisor(
                    changeLogSettings.createLogContext(gate, timeAndRandom), gate, redis, WRITE_TIMEOUT, timeAndRandom);
        }
        return followerSupervisor;
    }

    private synchronized <V> StaleValues<V> createStaleValues(
            CacheConfig<V> spec, DatabaseGate gate, @Nullable FollowedCache followed, UnresponsiveShards shards)
            throws SQLException {
        gate.requireNotShutDown();
        if (outageDetector == null) {
            Login fallback; // for a pool that does not reveal its URL; the detector logs in to test for an outage
            try (Connection connection = database.getConnection()) {
                fallback = Login.fromMetaData(connection, gate.dialect().isMysql());
            }
            outageDetector = new OutageDetector(
                    gate.snapshots(), () -> Login.ofPool(database, fallback).reachesServer(), nanoClock);
        }
        StaleIfError policy = new StaleIfError(spec.staleIfErrorNanos());
        // No follower extends a followed cache's tokens during an outage, so the keeper remembers the last live ones.
        TokenKeeper keeper =
                followed == null ? null : getOrStartSupervisor(gate).newTokenKeeper(followed, policy);
        if (keeper != null) {
            outageDetector.whileOverdue(keeper::check);
        }
        return new StaleValues<>(
                spec, policy, outageDetector, keeper == null ? StaleValues.LiveTokens.NONE : keeper::seenAlive, shards);
    }

    private static <K, V> Loader<K, V> failingLoader(String name) {
        return (connection, key) -> {
            throw new IllegalStateException(
                    "The cache '" + name + "' has no loader. Call lookUp(key) instead, and on a miss load the value and"
                            + " pass it to Lookup.fill");
        };
    }

    private static void clear(View<String, String> redis, Keyspace keyspace) {
        redis.async().del(keyspace.generationKeys().stream().map(RedisKey::key).toArray(String[]::new));
    }

    /** Runs work that must not delay startup, since the database may be unreachable. */
    private void runInBackground(Runnable work) {
        try {
            refreshExecutor.execute(work);
        } catch (RejectedExecutionException e) {
            // Closed, or too busy: it was only a precaution.
        }
    }

    private synchronized <K, V> @Nullable NearValues<K, V> createNearCache(
            Keyspace keyspace,
            CacheConfig<V> spec,
            Gate gate,
            Refreshes<K, V> refreshes,
            @Nullable DatabaseGate databaseGate)
            throws SQLException {
        CacheConfig.NearSpec nearSpec = spec.near();
        if (databaseGate != null) {
            // Make writers wait for the lease, rounded up to whole milliseconds. Zero clears one that a dead process
            // has left.
            databaseGate.requestNearLease(
                    keyspace.leaseId(),
                    nearSpec == null
                            ? 0
                            : (int) nearSpec.lease().plusNanos(999_999).toMillis());
        }
        if (nearSpec == null) {
            return null;
        }
        NearValues<K, V> near = new NearValues<>(
                keyspace, spec, gate, refreshes, redis.primary().within(RedisEntries.READ_TIMEOUT));
        nearCaches.add(near);
        return near;
    }

    private boolean hasPrimary(int slot) {
        Shard shard = redis.topology().shardOf(slot);
        Node primary = shard == null ? null : shard.primary();
        return primary != null && primary.reachable();
    }

    private String shardOfSlot(int slot) {
        Shard shard = redis.topology().shardOf(slot);
        return shard == null ? "" : shard.name();
    }

    /**
     * Returns the gate that readers consult. A soon-equal cache gets a no-op gate that accepts all entries. On MySQL, where each schema has
     * its own lock table, the gate is wrapped to check writers' locks in all schemas.
     */
    private Gate selectGate(@Nullable DatabaseGate databaseGate, Keyspace keyspace, RedisEntries entries) {
        if (databaseGate == null) {
            return OpenGate.INSTANCE;
        }
        return databaseGate.dialect().isMysql()
                ? new MultiSchemaGate(databaseGate, keyspace, entries, timeAndRandom)
                : databaseGate;
    }

    public synchronized void close() {
        refreshExecutor.getQueue().clear();
        refreshExecutor.shutdown(); // running loads finish
        nearCaches.forEach(NearValues::close);
        if (outageDetector != null) {
            outageDetector.close();
        }
        if (followerSupervisor != null) {
            followerSupervisor.close();
        }
    }
}
