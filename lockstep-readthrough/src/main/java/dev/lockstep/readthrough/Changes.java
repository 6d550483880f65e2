package dev.lockstep.readthrough;

import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.cache.write.Invalidator;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What one transaction changes in several caches of a database. The application collects the changes while the transaction runs
 * and reports them together, so a commit waits for Redis only once.
 *
 * <pre>{@code
 * Changes changes = new Changes();
 * changes.add(prices, List.of(17));
 * changes.addAll(lists);
 * changes.beforeCommit(transaction); // the last thing before the commit
 * transaction.commit();
 * }</pre>
 *
 * <p>Belongs to one thread at a time.
 */
public final class Changes {

    /**
     * The Redis keys to delete, by cache and then by namespace (a separately clearable part of a cache). A namespace is identified by the
     * ID of its database lock. The outer key is always {@code cache.root()}: the cache itself, not its view of one namespace.
     */
    private final Map<ReadThrough<?, ?>, Map<Integer, Set<RedisKey>>> keysByCache = new LinkedHashMap<>();

    /** Adds some keys of a cache. */
    public <K> void add(ReadThrough<K, ?> cache, Collection<? extends K> keys) {
        addRedisKeys(cache, cache.keyspace().valueKeysOf(keys));
    }

    /** Adds a whole cache, or the namespace of a {@linkplain ReadThrough#in view}. */
    public void addAll(ReadThrough<?, ?> cache) {
        // Values are valid only while their namespace's generation keys exist, so deleting these keys clears it.
        addRedisKeys(cache, cache.keyspace().generationKeys());
    }

    void addRedisKeys(ReadThrough<?, ?> cache, List<RedisKey> redisKeys) {
        if (!redisKeys.isEmpty()) {
            keysByCache
                    .computeIfAbsent(cache.root(), any -> new HashMap<>())
                    .computeIfAbsent(cache.keyspace().lockId(), any -> new LinkedHashSet<>())
                    .addAll(redisKeys);
        }
    }

    /** Whether this key or its whole cache is among the changes, so that the cached value is outdated. */
    public <K> boolean has(ReadThrough<K, ?> cache, K key) {
        Map<Integer, Set<RedisKey>> keysByLock = keysByCache.get(cache.root());
        if (keysByLock == null) {
            return false;
        }
        Keyspace keyspace = cache.keyspace();
        RedisKey redisKey = keyspace.valueKeyOf(key);
        Set<RedisKey> deleted = keysByLock.getOrDefault(keyspace.lockId(), Set.of());
        // A value is outdated if its own key is deleted, or if its namespace or a parent namespace is cleared.
        return deleted.contains(redisKey)
                || deleted.contains(keyspace.generationKeyFor(redisKey))
                || keyspace.parents().stream()
                        .anyMatch(parent -> keysByLock
                                .getOrDefault(parent.lockId(), Set.of())
                                .contains(parent.generationKeyForChildren()));
    }

    /**
     * Invalidates the changed keys of all never-older caches, which must not return an old value once the commit is visible. Works like
     * {@link ReadThrough#changing}. Skips {@link Agreement#SOON_EQUAL} caches, which are invalidated by {@link #afterCommit}.
     *
     * @param transaction the connection that has changed the rows and will commit them
     * @throws SQLException if the database refuses; then roll back
     */
    public void beforeCommit(Connection transaction) throws SQLException {
        invalidate(Objects.requireNonNull(transaction, "transaction"), /* deferWait= */ false);
    }

    /**
     * As {@link #beforeCommit}, but does not wait for the near-cache lease: the time for which in-process caches may still serve a deleted
     * key. A transaction that reports its changes in several calls thus needs to wait only once.
     *
     * @return how long the caller must wait before it commits
     */
    public Duration prepareCommit(Connection transaction) throws SQLException {
        return invalidateWithoutWaiting(Objects.requireNonNull(transaction, "transaction"));
    }

    private Duration invalidateWithoutWaiting(@Nullable Connection transaction) throws SQLException {
        long waitNanos = invalidate(transaction, /* deferWait= */ true);
        // Drop the keys from this process's near caches at once.
        keysByCache.forEach((cache, keysByLock) -> keysByLock.values().forEach(cache::evictNear));
        return Duration.ofNanos(waitNanos);
    }

    /**
     * Invalidates the keys of never-older caches, and returns in nanoseconds how long reads may still get their values.
     *
     * @param transaction null if the changes are already committed
     * @param deferWait whether the caller waits for that time itself
     */
    private long invalidate(@Nullable Connection transaction, boolean deferWait) throws SQLException {
        Map<Integer, List<RedisKey>> keysByLock = new HashMap<>();
        // A lease ID is the key under which the database records a cache's near-cache lease.
        Set<Integer> leaseIds = new HashSet<>();
        List<Invalidator> invalidators = new ArrayList<>();
        for (Map.Entry<ReadThrough<?, ?>, Map<Integer, Set<RedisKey>>> entry : keysByCache.entrySet()) {
            ReadThrough<?, ?> cache = entry.getKey();
            Invalidator invalidator = cache.invalidator();
            if (invalidator == null) {
                continue; // a soon-equal cache
            }
            if (!invalidators.isEmpty() && !invalidator.hasSameDatabase(invalidators.get(0))) {
                throw new IllegalArgumentException(
                        "One transaction cannot invalidate caches of different CachedDatabase instances: "
                                + cacheNames() + ". Invalidate each cache in a transaction on that cache's database");
            }
            invalidators.add(invalidator);
            entry.getValue()
                    .forEach((lock, redisKeys) -> keysByLock
                            .computeIfAbsent(lock, any -> new ArrayList<>())
                            .addAll(redisKeys));
            leaseIds.add(cache.keyspace().leaseId());
            cache.countChange();
        }
        if (invalidators.isEmpty()) {
            return 0;
        }
        // Another process may have a cache with the same name as one of these namespaces. That cache's lease ID equals
        // the namespace's lock ID, so wait for those leases too.
        leaseIds.addAll(keysByLock.keySet());
        try {
            // On MySQL each schema has its own lock table. Wait until all readers know which table this process uses.
            for (Invalidator invalidator : invalidators) {
                invalidator.publishLockLocation();
            }
            // The invalidators share one database, so any of them can handle all keys.
            return invalidators.get(0).invalidate(transaction, keysByLock, leaseIds, deferWait);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SQLTransientException(
                    "Interrupted while invalidating the cache " + cacheNames()
                            + " before the commit. Roll back the transaction",
                    e);
        }
    }

    /**
     * Deletes the changed keys of all {@link Agreement#SOON_EQUAL} caches, like {@link ReadThrough#changed}. Call it after the commit.
     *
     * @throws io.lettuce.core.RedisException if Redis cannot be reached: then older values may stay until they expire
     */
    public void afterCommit() {
        keysByCache.keySet().stream()
                .filter(cache -> cache.invalidator() == null) // soon-equal
                .forEach(this::delete);
    }

    /**
     * As {@link #afterwards}, for a caller that retries. It does not wait for a shard that is known to have no primary.
     *
     * @param timeout how long the deletion from each cache may take
     * @return false if some keys may not have been deleted
     */
    public boolean tryAfterwards(Duration timeout) {
        boolean deleted = true;
        for (ReadThrough<?, ?> cache : keysByCache.keySet()) {
            deleted &= cache.tryDelete(keysOf(cache), timeout);
        }
        return deleted;
    }

    /**
     * Deletes the changed keys of all caches, of either consistency level, like {@link ReadThrough#changed}. Use it for changes that were
     * committed without {@link #beforeCommit}.
     *
     * @throws io.lettuce.core.RedisException if Redis cannot be reached: then older values may stay until they expire
     */
    public void afterwards() {
        keysByCache.keySet().forEach(this::delete);
    }

    /**
     * A stronger form of {@link #afterwards}, for caches of one database. Like {@link #beforeCommit}, it waits for near caches, and makes
     * readers bypass an unreachable Redis. Once it has returned, no read of a never-older cache gets an older value.
     *
     * <p>That guarantee needs the database. If the database fails, or the thread is interrupted, this method falls back to a plain DEL and
     * the wait for near caches. It then does not verify that the DEL reached the Redis primary that readers trust.
     *
     * @throws io.lettuce.core.RedisException if Redis cannot be reached, and a cache is soon-equal or cannot reach its database either
     */
    public void committed() {
        Duration wait = invalidateCommitted();
        // Any cache can do the waiting: it only supplies the clock.
        keysByCache.keySet().stream().findAny().ifPresent(cache -> cache.sleepUninterruptibly(wait.toNanos()));
        afterCommit();
    }

    /**
     * The part of {@link #committed} for never-older caches, without its wait. Several calls thus need to wait only once.
     *
     * @return how long reads may still get older values
     * @throws io.lettuce.core.RedisException if neither Redis nor the database can be reached
     */
    public Duration invalidateCommitted() {
        try {
            return invalidateWithoutWaiting(/* transaction= */ null);
        } catch (SQLException e) {
            // The database is unreachable. Delete in Redis, and report the longest lease of a near cache as the wait.
            long leaseNanos = 0;
            for (ReadThrough<?, ?> cache : keysByCache.keySet()) {
                Invalidator invalidator = cache.invalidator();
                if (invalidator != null) {
                    delete(cache);
                    leaseNanos = Math.max(leaseNanos, invalidator.leaseNanos());
                }
            }
            return Duration.ofNanos(leaseNanos);
        }
    }

    private void delete(ReadThrough<?, ?> cache) {
        cache.delete(keysOf(cache));
    }

    private List<RedisKey> keysOf(ReadThrough<?, ?> cache) {
        return keysByCache.getOrDefault(cache, Map.of()).values().stream()
                .flatMap(Set::stream)
                .toList();
    }

    private String cacheNames() {
        return keysByCache.keySet().stream().map(ReadThrough::name).collect(Collectors.joining(", "));
    }

    @Override
    public String toString() {
        return "Changes[" + cacheNames() + "]";
    }
}
