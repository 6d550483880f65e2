package dev.lockstep.nearcache;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import dev.lockstep.client.Session;
import dev.lockstep.client.Tracked;
import dev.lockstep.client.TrackedReads;
import dev.lockstep.client.View;
import io.lettuce.core.RedisCommandInterruptedException;
import io.lettuce.core.RedisException;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A bounded in-process cache that reads through a {@link View}, and never returns a value older than that view's consistency level allows.
 *
 * <pre>{@code
 * try (NearCache<String, String> near = NearCache.over(cache.session(), NearCacheSpec.entries(100_000))) {
 *     near.get("price"); // reads from the primary
 *     near.get("price"); // contacts no server, until a client writes the key
 * }
 * }</pre>
 *
 * <p>With {@code session()} and {@code replica()}, reads reflect everything that the session has written or read. With
 * {@code boundedStaleness(t)}, they reflect every write acknowledged more than {@code t} ago. Any client's write also becomes visible when
 * its invalidation arrives, normally one network delay after its reply, and at the latest after the {@linkplain NearCacheSpec#lease lease}
 * (the time for which values are served without a heartbeat from the primary). {@code Consistency.primary()} is not supported, since an
 * invalidation may arrive later than the write's reply. Writes go through the view as usual.
 *
 * <p>Every hit returns the same object, so values must not be modified. Byte arrays are copied. Keys need {@code equals} and
 * {@code hashCode}, or must be byte arrays. A key that changes when the view's codec encodes and decodes it is read, but not cached.
 *
 * <p>Thread-safe. Close it before or after its {@code Lockstep}.
 *
 * @param <K> key type
 * @param <V> value type
 */
public final class NearCache<K, V> implements AutoCloseable {

    private final Cache<Object, Tracked<V>> entries;
    private final TrackedReads<K, V> reads;
    private final LongAdder hits = new LongAdder();
    private final LongAdder misses = new LongAdder();

    /**
     * A near cache of what this view reads.
     *
     * @throws IllegalArgumentException if the view reads from the primary only
     */
    public static <K, V> NearCache<K, V> over(View<K, V> view, NearCacheSpec spec) {
        return new NearCache<>(spec, map -> TrackedReads.over(view, map, spec.lease(), spec.maxAge()));
    }

    /**
     * A near cache of the hashes that this view reads, each as a whole; a hash that does not exist is null. A field that expires by
     * itself is seen until the server has removed it.
     *
     * @throws IllegalArgumentException if the view reads from the primary only
     */
    public static <K, V> NearCache<K, Map<K, V>> overHashes(View<K, V> view, NearCacheSpec spec) {
        return new NearCache<>(spec, map -> TrackedReads.overHashes(view, map, spec.lease(), spec.maxAge()));
    }

    private NearCache(
            NearCacheSpec spec, Function<ConcurrentMap<Object, Tracked<V>>, TrackedReads<K, V>> readsFactory) {
        entries = Caffeine.newBuilder().maximumSize(spec.entries()).build();
        reads = readsFactory.apply(entries.asMap());
    }

    /**
     * Returns the key's value; null if it does not exist. A miss reads from the server within the view's timeout, and fails as a GET of the
     * view would.
     */
    public @Nullable V get(K key) {
        Tracked<V> entry = reads.current(key);
        if (entry != null) {
            hits.increment();
            return copyIfArray(entry.value());
        }
        return await(read(key));
    }

    /** As {@link #get}, without waiting. Do not block in callbacks of the future. */
    public CompletionStage<@Nullable V> getAsync(K key) {
        Tracked<V> entry = reads.current(key);
        if (entry != null) {
            hits.increment();
            return CompletableFuture.completedFuture(copyIfArray(entry.value()));
        }
        return read(key);
    }

    /** The values of those of the keys that exist, in the order of the keys. The misses are sent together. */
    public Map<K, V> getAll(Iterable<? extends K> keys) {
        Map<K, CompletionStage<@Nullable V>> futures = new LinkedHashMap<>();
        keys.forEach(key -> futures.computeIfAbsent(key, this::getAsync));
        Map<K, V> values = new LinkedHashMap<>();
        futures.forEach((key, stage) -> {
            V value = await(stage);
            if (value != null) {
                values.put(key, value);
            }
        });
        return values;
    }

    /**
     * Returns the valid cached entry, with the replication ID of its primary; null on a miss. Never contacts a server. For callers that
     * must detect a server that has lost writes.
     */
    public @Nullable Tracked<V> kept(K key) {
        Tracked<V> entry = reads.current(key);
        if (entry != null) {
            hits.increment();
        }
        return entry;
    }

    /**
     * As {@link #kept(Object)}, but also null if the entry may be older than what the session has seen of the key. A token that the
     * session continues from, for example that of an earlier request to another process, counts for all keys of its shards.
     */
    public @Nullable Tracked<V> kept(K key, Session session) {
        Tracked<V> entry = reads.current(key, session);
        if (entry != null) {
            hits.increment();
        }
        return entry;
    }

    private CompletionStage<@Nullable V> read(K key) {
        misses.increment();
        return reads.read(key).thenApply(NearCache::copyIfArray);
    }

    /** Copies an array, since the caller may change it. */
    @SuppressWarnings("unchecked")
    private static <V> @Nullable V copyIfArray(@Nullable V value) {
        return value instanceof byte[] bytes ? (V) bytes.clone() : value;
    }

    private static <T> @Nullable T await(CompletionStage<@Nullable T> stage) {
        try {
            return stage.toCompletableFuture().get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new RedisCommandInterruptedException(e);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException unchecked ? unchecked : new RedisException(e.getCause());
        }
    }

    /** Removes a key from this cache only. Its next read goes to the server. */
    public void invalidate(K key) {
        reads.forget(key);
    }

    /** Removes from this cache the keys whose encoded form starts with the prefix. Visits all entries. */
    public void invalidatePrefix(byte[] prefix) {
        ByteBuffer expected = ByteBuffer.wrap(prefix);
        reads.forgetIf(key -> key.remaining() >= prefix.length
                && key.slice(key.position(), prefix.length).equals(expected));
    }

    /** Removes all entries from this cache. */
    public void invalidateAll() {
        entries.invalidateAll(); // includes the placeholders of reads in flight
    }

    /** The counters of this near cache since its start. */
    public NearCacheStats stats() {
        return new NearCacheStats(hits.sum(), misses.sum(), reads.changes(), reads.losses(), reads.lapses());
    }

    /** Removes all entries and stops caching. Later reads still work, and go to the server. */
    @Override
    public void close() {
        reads.close();
        entries.invalidateAll();
    }
}
