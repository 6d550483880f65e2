package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.client.Consistency;
import dev.lockstep.client.Tracked;
import dev.lockstep.client.View;
import dev.lockstep.nearcache.NearCache;
import dev.lockstep.nearcache.NearCacheSpec;
import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.format.KeyText;
import dev.lockstep.readthrough.internal.cache.format.PayloadHeader;
import dev.lockstep.readthrough.internal.cache.protocol.EntryReply;
import dev.lockstep.readthrough.internal.cache.protocol.Gate;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.OpenGate;
import dev.lockstep.readthrough.internal.cache.protocol.ReadState;
import dev.lockstep.readthrough.internal.cache.read.LookupResult.Hit;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.ParentToken;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The near cache of one database cache: local copies of its values and tokens in Redis. A hit must pass the same checks as one in Redis.
 *
 * <p>A copy may outlive its deletion in Redis by one lease. Writers of a never-older cache wait that long before they commit, so nobody
 * gets an older value from here once the commit is visible.
 *
 * <p>A value is fetched in the background after a hit in Redis, and not after its load, when Redis would often still have the claim.
 */
public final class NearValues<K, V> implements AutoCloseable {

    /** Identifies this cache's lease in the gate, from which writers learn how long to wait. */
    private final int leaseId;

    private final CacheConfig<V> spec;
    private final Gate gate;
    /** Reloads values in the background if they are hit shortly before their expiry. */
    private final Refreshes<K, V> refreshes;

    private final long leaseNanos;
    private final NearCache<String, NearEntry<V>> nearCache;
    public final LongAdder hits = new LongAdder();

    /** @param view the Redis client from which values are fetched */
    public NearValues(Keyspace keyspace, CacheConfig<V> spec, Gate gate, Refreshes<K, V> refreshes, View<?, ?> view) {
        leaseId = keyspace.leaseId();
        this.spec = spec;
        this.gate = gate;
        this.refreshes = refreshes;
        CacheConfig.NearSpec near = Objects.requireNonNull(spec.near());
        leaseNanos = near.lease().toNanos();
        // Any consistency will do: only replies that the near cache keeps are used, and the lease bounds their age.
        nearCache = NearCache.over(
                view.codec(NearEntry.<V>codec()).reading(Consistency.any()),
                NearCacheSpec.entries(
                                near.maxEntries() + keyspace.generationKeys().size())
                        .lease(near.lease()));
    }

    /**
     * Returns the near cache's value for a key if it is valid; else null. Does not contact Redis, but may query the database if this
     * process's snapshot of the gate has expired.
     */
    public @Nullable Hit<V> find(Keyspace keyspace, K key) {
        GateState state = gate.currentState(); // a snapshot, up to one second old
        // Serve nothing until all writers are known to wait for this cache's lease.
        if (state == null || !gate.allowsNearHits(leaseId, leaseNanos)) {
            return null;
        }
        KeyText keyText = keyspace.textOf(key);
        RedisKey valueKey = keyspace.valueKey(keyText);
        Tracked<NearEntry<V>> copy = nearCache.kept(valueKey.key());
        NearEntry<V> entry = copy == null ? null : copy.value();
        if (entry == null || !isCurrent(copy, keyspace, valueKey, state)) {
            return null;
        }
        // The entry may carry other parent tokens than were predicted for this read.
        Keyspace stored = keyspace.forStoredLabel(entry.label);
        if (stored == null) {
            return null;
        }
        String fingerprint = expectedFingerprint(stored, keyText, state);
        if (fingerprint == null) {
            return null;
        }
        Hit<V> hit;
        try {
            hit = entry.valueFor(fingerprint, keyspace.codec(spec));
        } catch (RuntimeException e) {
            return null; // written by another release of the application; the read from Redis replaces it
        }
        if (hit != null) {
            hits.increment();
            refreshes.onHit(stored, key, entry.refreshAtMillis);
        }
        return hit;
    }

    /** Whether neither a failover nor a clear of its namespace has invalidated the copy. */
    private boolean isCurrent(
            @Nullable Tracked<NearEntry<V>> copy, Keyspace keyspace, RedisKey valueKey, GateState state) {
        RedisKey generationKey = keyspace.generationKeyFor(valueKey);
        String payload = ReadState.payloadIfHit(
                state.epochAt(valueKey.slot()),
                toReply(copy),
                state.epochAt(generationKey.slot()),
                toReply(nearCache.kept(generationKey.key())),
                keyspace.generationPolicy());
        return payload != null;
    }

    /** The fingerprint that a valid entry has, by the local copies of its parents' tokens; null if one has no valid copy. */
    private @Nullable String expectedFingerprint(Keyspace keyspace, KeyText keyText, GateState state) {
        String fingerprint = keyspace.fingerprintOf(keyText);
        for (ParentToken parent : keyspace.parentTokens()) {
            EntryReply copy = toReply(nearCache.kept(parent.key().key()));
            String token =
                    parent.policy().validToken(copy, state.epochAt(parent.key().slot()));
            fingerprint = PayloadHeader.appendToken(fingerprint, token);
        }
        return fingerprint;
    }

    /** Presents a near-cache entry as a Redis reply, without its payload. */
    private EntryReply toReply(@Nullable Tracked<NearEntry<V>> tracked) {
        if (tracked == null) {
            return EntryReply.UNAVAILABLE;
        }
        // Soon-equal caches do not check the replication ID.
        String replicationId =
                spec.agreement() == Agreement.SOON_EQUAL ? OpenGate.ANY_REPLICATION_ID : tracked.replicationId();
        if (replicationId == null) {
            return EntryReply.UNAVAILABLE;
        }
        NearEntry<V> entry = tracked.value();
        return new EntryReply(entry == null ? null : entry.header, replicationId);
    }

    /** Returns the values in the order of the keys, omitting keys that have no value. Passes near-cache misses to {@code fetchMissing}. */
    public Map<K, V> getAll(
            Function<K, Keyspace> keyspaces,
            Collection<? extends K> keys,
            Function<Collection<K>, Map<K, V>> fetchMissing) {
        Set<K> distinctKeys = new LinkedHashSet<>(keys);
        Map<K, Hit<V>> hitsByKey = new HashMap<>();
        List<K> missing = new ArrayList<>();
        for (K key : distinctKeys) {
            Hit<V> hit = find(keyspaces.apply(key), key);
            if (hit == null) {
                missing.add(key);
            } else {
                hitsByKey.put(key, hit);
            }
        }
        Map<K, V> fetched = missing.isEmpty() ? Map.of() : fetchMissing.apply(missing);
        Map<K, V> values = new LinkedHashMap<>();
        for (K key : distinctKeys) {
            Hit<V> hit = hitsByKey.get(key);
            V value = hit == null ? fetched.get(key) : hit.value();
            if (value != null) {
                values.put(key, value);
            }
        }
        return values;
    }

    /** Fetches a value that was found in Redis, so that the next reader may find it here. */
    public void prefetch(Keyspace keyspace, K key) {
        RedisKey redisKey = keyspace.valueKeyOf(key);
        nearCache.getAsync(redisKey.key());
        nearCache.getAsync(keyspace.generationKeyFor(redisKey).key());
        keyspace.parentTokens()
                .forEach(parent -> nearCache.getAsync(parent.key().key()));
    }

    /** Drops keys that this process has just deleted in Redis, without waiting for the invalidation. */
    public void evict(Collection<RedisKey> redisKeys) {
        redisKeys.forEach(redisKey -> nearCache.invalidate(redisKey.key()));
    }

    @Override
    public void close() {
        nearCache.close();
    }
}
