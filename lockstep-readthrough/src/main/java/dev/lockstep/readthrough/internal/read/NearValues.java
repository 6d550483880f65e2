package dev.lockstep.readthrough.internal.read;

import dev.lockstep.client.Consistency;
import dev.lockstep.client.Tracked;
import dev.lockstep.client.View;
import dev.lockstep.nearcache.NearCache;
import dev.lockstep.nearcache.NearCacheSpec;
import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.internal.format.KeyText;
import dev.lockstep.readthrough.internal.protocol.EntryReply;
import dev.lockstep.readthrough.internal.protocol.Gate;
import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.protocol.OpenGate;
import dev.lockstep.readthrough.internal.protocol.ReadState;
import dev.lockstep.readthrough.internal.redis.Keyspace;
import dev.lockstep.readthrough.internal.redis.RedisKey;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The in-process near cache in front of a cache's Redis entries.
 *
 * <p>A hit is validated by {@link ReadState} like a read from Redis. The value and its generation token (whose deletion clears the
 * namespace) must match the replication ID and epoch ID in the gate, the database row that changes with each failover.
 *
 * <p>The {@link NearCache} serves a key for at most one <em>lease</em> after its deletion in Redis. A writer waits that long between the
 * deletion and its commit. So once the commit is visible, no reader gets an older value from here.
 *
 * <p>A value is fetched in the background after a hit in Redis. Right after a load, that fetch would mostly find only the loader's
 * placeholder.
 */
public final class NearValues<K, V> implements AutoCloseable {

    private final int leaseId;
    private final CacheConfig<V> spec;
    private final Gate gate;
    private final Refreshes<K, V> refreshes;
    private final LegacyKeyGuard legacyGuard;
    private final long leaseNanos;
    private final NearCache<String, NearEntry<V>> nearCache;
    public final LongAdder hits = new LongAdder();

    /** @param view of the servers where the values are */
    public NearValues(
            Keyspace keyspace,
            CacheConfig<V> spec,
            Gate gate,
            Refreshes<K, V> refreshes,
            LegacyKeyGuard legacyGuard,
            View<?, ?> view) {
        leaseId = keyspace.leaseId();
        this.spec = spec;
        this.gate = gate;
        this.refreshes = refreshes;
        this.legacyGuard = legacyGuard;
        CacheConfig.NearSpec near = Objects.requireNonNull(spec.near());
        leaseNanos = near.lease().toNanos();
        // Any consistency will do: the lease bounds the age of cached replies, and others are not used.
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
    public @Nullable LookupResult<V> find(Keyspace keyspace, K key) {
        GateState state = gate.currentState(); // a snapshot, up to one second old
        if (state == null || !gate.allowsNearHits(leaseId, leaseNanos)) {
            return null;
        }
        KeyText keyText = keyspace.textOf(key);
        // Writers of Lockstep's first release delete normalized keys under another name.
        if (keyText.isNormalized() && !state.allowsNormalizedKeys()) {
            return null;
        }
        // Some keys have a guard key under that other name, whose absence reveals such a deletion. Here and below,
        // kept() returns the locally cached reply, or null.
        String guardKey = legacyGuard.guardKeyFor(keyspace, key, keyText);
        if (guardKey != null
                && !LegacyKeyGuard.GUARD_VALUE.equals(
                        toReply(nearCache.kept(guardKey)).text())) {
            return null;
        }
        RedisKey redisKey = keyspace.valueKey(keyText);
        RedisKey generationKey = keyspace.generationKeyFor(redisKey);
        Tracked<NearEntry<V>> tracked = nearCache.kept(redisKey.key());
        NearEntry<V> entry = tracked == null ? null : tracked.value();
        // Feed the cached replies to the state machine of a Redis read. Nothing is written, so the read ID is empty.
        ReadState readState =
                ReadState.start(state, redisKey.slot(), generationKey.slot(), "", keyspace.generationPolicy());
        if (entry == null
                || readState.nextStep() != ReadState.Step.GET_OR_CLAIM
                || readState
                                .afterGetOrClaim(toReply(tracked), toReply(nearCache.kept(generationKey.key())))
                                .nextStep()
                        != ReadState.Step.HIT) {
            return null;
        }
        // The value must also carry the current token of each parent namespace. A missing token makes the fingerprint
        // null.
        String fingerprint = keyText.fingerprint();
        for (Keyspace parent : keyspace.parents()) {
            RedisKey parentGenerationKey = parent.generationKeyForChildren();
            fingerprint = ParentGenerations.append(
                    fingerprint,
                    ParentGenerations.validGeneration(
                            toReply(nearCache.kept(parentGenerationKey.key())),
                            state.epochAt(parentGenerationKey.slot()),
                            parent.generationPolicy()));
        }
        if (fingerprint == null) {
            return null;
        }
        LookupResult<V> hit;
        try {
            hit = entry.valueFor(fingerprint, keyspace.codec(spec));
        } catch (RuntimeException e) {
            return null; // written by another release of the application; the read from Redis replaces it
        }
        if (hit != null) {
            hits.increment();
            refreshes.onHit(key, entry.refreshAtMillis);
        }
        return hit;
    }

    /** Presents a near-cache entry as a Redis reply, without its payload. */
    private EntryReply toReply(@Nullable Tracked<NearEntry<V>> tracked) {
        if (tracked == null) {
            return EntryReply.UNAVAILABLE;
        }
        // history() is the replication ID. Soon-equal (eventually consistent) caches do not check it.
        String replicationId =
                spec.agreement() == Agreement.SOON_EQUAL ? OpenGate.ANY_REPLICATION_ID : tracked.history();
        if (replicationId == null) {
            return EntryReply.UNAVAILABLE;
        }
        NearEntry<V> entry = tracked.value();
        return new EntryReply(entry == null ? null : entry.header, replicationId);
    }

    /** The values of those of the keys that have one, in the order of the keys. */
    public Map<K, V> getAll(
            Keyspace keyspace, Collection<? extends K> keys, Function<Collection<K>, Map<K, V>> fetchMissing) {
        Map<K, Optional<LookupResult<V>>> hitsByKey = new LinkedHashMap<>();
        keys.forEach(key -> hitsByKey.computeIfAbsent(key, any -> Optional.ofNullable(find(keyspace, key))));
        List<K> missing = hitsByKey.entrySet().stream()
                .filter(entry -> entry.getValue().isEmpty())
                .map(Map.Entry::getKey)
                .toList();
        Map<K, V> fetched = missing.isEmpty() ? Map.of() : fetchMissing.apply(missing);
        Map<K, V> values = new LinkedHashMap<>();
        hitsByKey.forEach((key, hit) -> {
            V value = hit.isPresent() ? hit.get().value() : fetched.get(key);
            if (value != null) {
                values.put(key, value);
            }
        });
        return values;
    }

    /** Fetches a value that was found in Redis, so that the next reader may find it here. */
    public void prefetch(Keyspace keyspace, K key) {
        KeyText text = keyspace.textOf(key);
        RedisKey redisKey = keyspace.valueKey(text);
        nearCache.getAsync(redisKey.key());
        nearCache.getAsync(keyspace.generationKeyFor(redisKey).key());
        keyspace.parents()
                .forEach(parent ->
                        nearCache.getAsync(parent.generationKeyForChildren().key()));
        String guardKey = legacyGuard.guardKeyFor(keyspace, key, text);
        if (guardKey != null) {
            nearCache.getAsync(guardKey);
        }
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
