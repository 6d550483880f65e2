package dev.lockstep.readthrough;

import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.readthrough.internal.assembly.CacheComponents;
import dev.lockstep.readthrough.internal.cache.protocol.GenerationPolicy;
import dev.lockstep.readthrough.internal.cache.read.LookupResult.Hit;
import dev.lockstep.readthrough.internal.cache.read.NearValues;
import dev.lockstep.readthrough.internal.cache.read.ReadExecutor;
import dev.lockstep.readthrough.internal.cache.read.WaitMode;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.RecentGenerations;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.cache.write.Invalidator;
import dev.lockstep.readthrough.internal.follow.plan.Planner;
import dev.lockstep.readthrough.internal.follow.plan.Planner.Call;
import dev.lockstep.readthrough.internal.follow.tokens.FollowedCache;
import dev.lockstep.readthrough.internal.follow.tokens.FollowerTokens.Entry;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A cache in Redis of what a database has, filled by a {@link Loader} when it is read.
 *
 * <pre>{@code
 * prices.get(17); // from Redis, or else from the database
 *
 * try (Connection transaction = database.getConnection()) {
 *     transaction.setAutoCommit(false);
 *     update(transaction, 17, newPrice);
 *     prices.changing(transaction, 17); // the last thing before the commit
 *     transaction.commit();
 * }
 * }</pre>
 *
 * <p>How far the two agree is chosen by {@link Agreement}. Reads stay correct whatever other programs do to the keys in
 * Redis: they may delete them at any time, and the cache ignores what they write there.
 *
 * <p>Thread-safe. Needs no closing.
 *
 * @param <K> key type; each key needs a text of its own, as numbers, Strings, UUIDs and records have
 * @param <V> value type
 */
public final class ReadThrough<K, V> {

    /** How long a deletion is retried. Each attempt waits out a failover. */
    private static final long DELETE_RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** How the keys of a view relate to the rules of a followed cache: the arguments of {@code followedBy}. */
    private record KeyOrigin<K>(List<FollowRule> rules, String prefix, Function<? super K, ?> columnValues) {}

    /** The cache that this object is a view of, or this object. */
    private final ReadThrough<K, V> root;

    // A cache shares these with its views.
    private final CacheComponents<K, V> components;
    private final LongAdder changeCount;

    /** Builds the Redis keys of this object's namespace. */
    private final Keyspace keyspace;

    // For a followed cache. Set by followedBy() (null if any rule may apply), fromDefaultSchema() and calledBy().
    private final @Nullable KeyOrigin<K> keyOrigin;
    private final boolean readsDefaultSchema;
    private final Call call;

    ReadThrough(CacheComponents<K, V> components) {
        root = this;
        this.components = components;
        changeCount = new LongAdder();
        keyspace = components.keyspace();
        keyOrigin = null;
        readsDefaultSchema = false;
        call = Call.UNKNOWN;
    }

    private ReadThrough(
            ReadThrough<K, V> root,
            Keyspace keyspace,
            @Nullable KeyOrigin<K> keyOrigin,
            boolean readsDefaultSchema,
            Call call) {
        this.root = root;
        components = root.components;
        changeCount = root.changeCount;
        this.keyspace = keyspace;
        this.keyOrigin = keyOrigin;
        this.readsDefaultSchema = readsDefaultSchema;
        this.call = call;
    }

    /**
     * Returns a view of this cache that reads, changes and clears only one namespace. Views share the cache's near cache and counters, and
     * hold no other state, so create one for each call.
     *
     * @throws IllegalStateException if the cache has a loader
     */
    public ReadThrough<K, V> in(Namespace namespace) {
        GenerationPolicy namespacePolicy = components.namespacePolicy();
        if (namespacePolicy == null) {
            throw new IllegalStateException("The cache '" + keyspace
                    + "' does not support namespaces because it has a loader. Create the cache without a loader, and"
                    + " use lookUp(key)");
        }
        Keyspace other = root.keyspace.forNamespace(namespace, namespacePolicy);
        boolean isSameAsRoot = other == root.keyspace && keyOrigin == null && call.equals(Call.UNKNOWN);
        return isSameAsRoot ? root : new ReadThrough<>(root, other, keyOrigin, /* readsDefaultSchema= */ false, call);
    }

    /** As {@link #in(Namespace)}, for a namespace whose values have another format than the cache's {@link CacheSpec} says. */
    public ReadThrough<K, V> in(Namespace namespace, ValueCodec<V> codec) {
        Keyspace other = in(namespace).keyspace.withCodec(codec);
        return new ReadThrough<>(root, other, keyOrigin, /* readsDefaultSchema= */ false, call);
    }

    /**
     * Returns a view of a {@linkplain CacheSpec#follow followed} cache, for keys to which only some of its rules apply. If none of these names
     * a table's rows, any change of that table evicts the value. So pass no rule for a search, whose key may look like a column's value.
     */
    public ReadThrough<K, V> followedBy(List<FollowRule> rules) {
        return followedBy(rules, keyspace.namespace(), key -> key);
    }

    /**
     * As {@link #followedBy(List)}, for integrations that convert keys and prefixes.
     *
     * @param prefix what the prefix of a rule is compared with, in place of the namespace's name
     * @param columnValues restores a key as the application has built it: a value, a text, or a list of values
     */
    public ReadThrough<K, V> followedBy(List<FollowRule> rules, String prefix, Function<? super K, ?> columnValues) {
        return new ReadThrough<>(
                root, keyspace, new KeyOrigin<>(List.copyOf(rules), prefix, columnValues), readsDefaultSchema, call);
    }

    /**
     * Declares that the values of this view's namespace come from the default schema, as those of the default namespace do. Otherwise a
     * {@linkplain CacheSpec#follow followed} cache whose rules name no schema takes the namespace for a tenant, who may have other tables of
     * the same names, and keeps its values only for the bound.
     */
    public ReadThrough<K, V> fromDefaultSchema() {
        return new ReadThrough<>(root, keyspace, keyOrigin, /* readsDefaultSchema= */ true, call);
    }

    /**
     * Returns a view for one call of a method. A cache with {@code follow("auto")} learns for each method which arguments name rows, so that
     * a change of other rows leaves the value in place. Without this view, it looks for them in the key.
     *
     * @param method a name for messages and {@link #plans}
     * @param arguments may contain null
     */
    public ReadThrough<K, V> calledBy(String method, List<?> arguments) {
        return new ReadThrough<>(root, keyspace, keyOrigin, readsDefaultSchema, new Call(method, arguments));
    }

    /**
     * What a followed cache has learned from the statements of its loads, by {@linkplain #calledBy method}; the empty name stands for calls
     * without one. The texts are for people, such as {@code follows category, product(id=#0)}. A cache with rules lists only the methods
     * whose statements suggest other rules.
     */
    public Map<String, String> plans() {
        Planner planner = components.planner();
        return planner == null ? Map.of() : planner.describe();
    }

    /** The keyspace in which to read a key. In a followed cache, it has the tokens of the tables and rows on which the value depends. */
    private Keyspace keyspaceOf(K key) {
        Planner planner = components.planner();
        if (planner == null) {
            return keyspace;
        }
        String prefix = keyOrigin == null ? keyspace.namespace() : keyOrigin.prefix;
        Object columnValues = keyOrigin == null ? key : keyOrigin.columnValues.apply(key);
        Entry entry = new Entry(keyspace, key, prefix, columnValues, readsDefaultSchema);
        return planner.keyspaceFor(entry, call, keyOrigin == null ? null : keyOrigin.rules);
    }

    private @Nullable Hit<V> findNear(Keyspace entryKeyspace, K key) {
        NearValues<K, V> near = components.near();
        return near == null ? null : near.find(entryKeyspace, key);
    }

    /**
     * The value of a key; null if the database has none. While Redis is unreachable, the value is loaded from the database.
     *
     * <p>Do not call it in a transaction that has changed the key: the cache does not see what is not committed.
     *
     * @throws LoadException if it has to be loaded, and the database or the loader fails, or a never-older cache cannot reach the primary
     */
    public @Nullable V get(K key) {
        Keyspace entryKeyspace = keyspaceOf(key);
        Hit<V> nearHit = findNear(entryKeyspace, key);
        return nearHit == null ? components.reads().get(entryKeyspace, key) : nearHit.value();
    }

    /**
     * Looks a key up for a caller that loads a missing value itself. The caller must fill or close the result.
     *
     * <p>Waits like {@link #get} while another caller loads the value.
     */
    public Lookup<V> lookUp(K key) {
        return lookUp(key, WaitMode.FULL);
    }

    /**
     * As {@link #lookUp}, but waits until a running load of the key has ended, for up to {@link CacheSpec#longestLoad}. If that load stores
     * nothing, {@link CacheSpec#waitForOthers} applies to the next one, so that failing loads do not run one by one.
     */
    public Lookup<V> lookUpAwaitingLoad(K key) {
        return lookUp(key, WaitMode.WHOLE_LOAD);
    }

    /**
     * As {@link #lookUp}, for cases where a running load of the same key may itself be waiting for this caller, for example through a call
     * to another service. Such a wait always times out, so the cache learns a shorter limit. After a timeout, it measures how long the
     * caller takes to fill or close the result, and limits later waits to twice that time. It waits for one load only: if that
     * stores nothing and another has begun, the result is a miss whose value will not be cached.
     */
    public Lookup<V> lookUpWithAdaptiveWait(K key) {
        return lookUp(key, WaitMode.ADAPTIVE);
    }

    /**
     * As {@link #lookUp}, but never waits for another caller's load. Use it while holding a pooled connection, since the other load may be
     * waiting for that connection. If another load is running, the result is a miss whose value will not be cached.
     */
    public Lookup<V> lookUpWithoutWaiting(K key) {
        return lookUp(key, WaitMode.NONE);
    }

    private Lookup<V> lookUp(K key, WaitMode wait) {
        Keyspace entryKeyspace = keyspaceOf(key);
        Hit<V> nearHit = findNear(entryKeyspace, key);
        return new Lookup<>(nearHit == null ? components.reads().lookUp(entryKeyspace, key, wait) : nearHit);
    }

    /** As {@link #lookUp}, for a caller that will not fill a missing value. Does not wait for other loads. */
    public Lookup<V> peek(K key) {
        Keyspace entryKeyspace = keyspaceOf(key);
        Hit<V> nearHit = findNear(entryKeyspace, key);
        return new Lookup<>(nearHit == null ? components.reads().peek(entryKeyspace, key) : nearHit);
    }

    /** Returns the values in the order of the keys, omitting keys that have no value. Cache misses are loaded together. */
    public Map<K, V> getAll(Collection<? extends K> keys) {
        ReadExecutor<K, V> reads = components.reads();
        NearValues<K, V> near = components.near();
        return near == null
                ? reads.getAll(this::keyspaceOf, keys)
                : near.getAll(this::keyspaceOf, keys, missing -> reads.getAll(this::keyspaceOf, missing));
    }

    /**
     * Reports the keys that a transaction changes, as the last step before its commit. Afterwards no reader gets an older value, whether
     * the transaction commits, rolls back, or ends with this process.
     *
     * <p>If Redis is unreachable, this method waits for about 2 seconds, and then continues without it. Writers take shared locks and so do
     * not block each other, except on H2, which has only exclusive row locks.
     *
     * @param transaction the connection that has changed the rows and will commit them
     * @throws IllegalStateException if this cache is {@link Agreement#SOON_EQUAL}
     * @throws SQLException if the database refuses; then roll back
     */
    public void changing(Connection transaction, Collection<? extends K> keys) throws SQLException {
        invalidateBeforeCommit(transaction, keyspace.valueKeysOf(keys), "changed(keys)");
    }

    /** As {@link #changing(Connection, Collection)}, for one key. */
    public void changing(Connection transaction, K key) throws SQLException {
        invalidateBeforeCommit(transaction, keyspace.valueKeysOf(List.of(key)), "changed(keys)");
    }

    /** As {@link #changing(Connection, Collection)}, but invalidates all keys. Takes 20 ms longer than invalidating one key. */
    public void changingAll(Connection transaction) throws SQLException {
        invalidateBeforeCommit(transaction, keyspace.generationKeys(), "changedAll()");
    }

    private void invalidateBeforeCommit(Connection transaction, List<RedisKey> redisKeys, String alternativeMethod)
            throws SQLException {
        if (invalidator() == null) {
            throw new IllegalStateException("The cache '" + keyspace + "' has the consistency level "
                    + Agreement.SOON_EQUAL.id()
                    + ", so it cannot be invalidated before a commit. Call " + alternativeMethod
                    + " after the commit, or use the level never-older");
        }
        Changes pending = new Changes();
        pending.addRedisKeys(this, redisKeys);
        pending.beforeCommit(transaction);
    }

    /**
     * Reports the keys that a transaction has changed, after its commit. That is all that {@link Agreement#SOON_EQUAL} needs. With any
     * cache, use it after changes that were made outside the application. A never-older cache logs a warning on the first call, since the
     * caller may have meant {@link #changing}; {@link Changes#afterwards} logs no warning.
     *
     * @throws io.lettuce.core.RedisException if Redis cannot be reached: then older values may stay until they expire
     */
    public void changed(Collection<? extends K> keys) {
        warnIfNeverOlder();
        delete(keyspace.valueKeysOf(keys));
    }

    /** As {@link #changed}, for all that is cached here. */
    public void changedAll() {
        warnIfNeverOlder();
        delete(keyspace.generationKeys());
    }

    private void warnIfNeverOlder() {
        if (invalidator() != null) {
            warnOnce(
                    "The cache '{}' may serve stale values, because changed() evicts only after the commit. For"
                            + " strong consistency (never-older), call changing(connection, keys) before the commit instead."
                            + " Use changed() only for writes made by other applications",
                    keyspace);
        }
    }

    void delete(Collection<RedisKey> redisKeys) {
        if (!redisKeys.isEmpty()) {
            try {
                deleteWithRetries(namesOf(redisKeys));
            } catch (RuntimeException e) {
                Invalidator invalidator = invalidator();
                if (invalidator != null) {
                    invalidator.revokeStaleReads(); // or stale-if-error could keep returning the old value
                }
                throw e;
            }
            onDeleted(redisKeys);
        }
    }

    /** Returns whether all keys are deleted. Skips those whose shard has no primary. */
    boolean tryDelete(Collection<RedisKey> redisKeys, Duration timeout) {
        List<RedisKey> reachable = redisKeys.stream()
                .filter(key -> components.hasPrimary().test(key.slot()))
                .toList();
        try {
            if (!reachable.isEmpty()) {
                components.redis().within(timeout).sync().del(namesOf(reachable));
                onDeleted(reachable);
            }
            return reachable.size() == redisKeys.size();
        } catch (RuntimeException e) {
            warnOnce(
                    "Cannot evict from the cache '{}'; stale values may remain until they expire. Cause: {}",
                    keyspace,
                    e.toString());
            return false;
        }
    }

    private void warnOnce(String format, Object... arguments) {
        components.warnings().warnOnce(format, arguments);
    }

    private static String[] namesOf(Collection<RedisKey> redisKeys) {
        return redisKeys.stream().map(RedisKey::key).toArray(String[]::new);
    }

    private void onDeleted(Collection<RedisKey> redisKeys) {
        changeCount.increment();
        evictNear(redisKeys);
        // After a clear, other processes may briefly use the deleted generation tokens from memory.
        sleepUninterruptibly(RecentGenerations.writerWaitNanos(redisKeys));
    }

    void evictNear(Collection<RedisKey> redisKeys) {
        NearValues<K, V> near = components.near();
        if (near != null) {
            near.evict(redisKeys);
        }
    }

    /** Waits for the whole time, even if the thread is interrupted or woken. */
    void sleepUninterruptibly(long nanos) {
        LongSupplier nanoClock = components.nanoClock();
        long deadlineNanos = nanoClock.getAsLong() + nanos;
        for (long remainingNanos = nanos; remainingNanos > 0; remainingNanos = deadlineNanos - nanoClock.getAsLong()) {
            LockSupport.parkNanos(remainingNanos);
        }
    }

    /** Retries if the outcome is unknown, as when the primary dies, since DEL is idempotent. */
    private void deleteWithRetries(String[] keys) {
        long deadlineNanos = components.nanoClock().getAsLong() + DELETE_RETRY_NANOS;
        while (true) {
            try {
                components.redis().sync().del(keys);
                return;
            } catch (OutcomeUnknownException e) {
                if (components.nanoClock().getAsLong() - deadlineNanos > 0) {
                    throw e;
                }
            }
        }
    }

    /** The counters of this cache's reads and writes. */
    public ReadThroughStats stats() {
        ReadExecutor<K, V> reads = components.reads();
        NearValues<K, V> near = components.near();
        long nearHits = near == null ? 0 : near.hits.sum();
        return new ReadThroughStats(
                nearHits + reads.hits.sum(),
                nearHits,
                components.loads().loadCount.sum(),
                components.refreshes().refreshCount.sum(),
                reads.unfilled.sum(),
                reads.waits.sum(),
                changeCount.sum());
    }

    /** Adds a load to {@link #stats} that could not fill the cache: it followed a miss of {@link #peek}, or bypassed the cache. */
    public void recordUncachedLoad() {
        components.loads().loadCount.increment();
        components.reads().unfilled.increment();
    }

    /** Empty unless the cache {@linkplain CacheSpec#follow follows} the database's log. It asks no server. */
    public Optional<FollowStatus> followStatus() {
        return Optional.ofNullable(components.followed()).map(FollowedCache::status);
    }

    /** How many of the hits were returned during an outage of the database, by {@link CacheSpec#staleIfError}. */
    public long staleHits() {
        return components.reads().staleHits.sum();
    }

    /** How many loads a replica or a former primary has answered. Their callers may have got old values. */
    public long replicaAnswers() {
        return components.loads().replicaPolicy.replicaLoadCount.sum();
    }

    /** Records that a caller's own load was answered by a replica or a former primary. Logs a warning the first time. */
    public void answeredByReplica() {
        components.loads().replicaPolicy.onUncachedReplicaLoad();
    }

    ReadThrough<K, V> root() {
        return root;
    }

    Keyspace keyspace() {
        return keyspace;
    }

    /** Null if the cache is soon-equal. */
    @Nullable
    Invalidator invalidator() {
        return components.invalidator();
    }

    void countChange() {
        changeCount.increment();
    }

    String name() {
        return keyspace.toString();
    }

    @Override
    public String toString() {
        Agreement agreement = invalidator() == null ? Agreement.SOON_EQUAL : Agreement.NEVER_OLDER;
        return "ReadThrough[" + keyspace + ", " + agreement.id() + "]";
    }
}
