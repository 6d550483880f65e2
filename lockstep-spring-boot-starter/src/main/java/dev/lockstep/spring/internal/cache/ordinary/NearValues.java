package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.client.Session;
import dev.lockstep.client.Tracked;
import dev.lockstep.client.View;
import dev.lockstep.nearcache.NearCache;
import dev.lockstep.nearcache.NearCacheSpec;
import dev.lockstep.spring.internal.connection.CallbackThreads;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * The in-process near cache of one Spring cache. It honours a request's read-your-writes session, which may include writes made through
 * other processes.
 */
public final class NearValues implements AutoCloseable {

    private final NearCache<byte[], NearValue> nearCache;
    // The near cache's own counters do not know whether a value was too old for the request.
    private final LongAdder hits = new LongAdder();
    private final LongAdder misses = new LongAdder();

    public NearValues(View<?, ?> view, NearCacheSpec spec) {
        nearCache = NearCache.over(view.codec(NearValue.CODEC), spec);
    }

    /**
     * The cached value, if it is valid without contacting a server; else null.
     *
     * @param session of the request; null if there is none
     */
    public @Nullable Tracked<NearValue> find(byte[] key, @Nullable Session session) {
        // kept() looks only in local memory. With a session, it ignores entries older than what the session has seen.
        Tracked<NearValue> found = session == null ? nearCache.kept(key) : nearCache.kept(key, session);
        if (found != null) {
            hits.increment();
        }
        return found;
    }

    /** Reads a value from Redis and caches it; null if there is none. */
    @Nullable
    NearValue read(byte[] key) {
        misses.increment();
        return nearCache.get(key);
    }

    /** As {@link #read}, without waiting. The result arrives on a callback thread, so that its callbacks do not block the I/O thread. */
    CompletionStage<@Nullable NearValue> readAsync(byte[] key) {
        misses.increment();
        return nearCache.getAsync(key).thenApplyAsync(value -> value, CallbackThreads.SHARED.next()::schedule);
    }

    /** Whether the value just read and cached is new enough for the session. It may come from a replica that lacks the session's writes. */
    boolean isFreshFor(byte[] key, @Nullable Session session) {
        return session == null || nearCache.kept(key, session) != null;
    }

    void evict(byte[] key) {
        nearCache.invalidate(key);
    }

    void evictPrefix(byte[] prefix) {
        nearCache.invalidatePrefix(prefix);
    }

    public long hits() {
        return hits.sum();
    }

    public long misses() {
        return misses.sum();
    }

    @Override
    public void close() {
        nearCache.close();
    }
}
