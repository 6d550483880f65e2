package dev.lockstep.readthrough.internal.cache.store;

import dev.lockstep.readthrough.internal.cache.protocol.EntryReply;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A short-lived in-process cache of generation tokens. It saves most reads from fetching the token, which may be on another shard than the
 * value. Readers also share a fetch that is still in flight, since a busy or distant Redis may take most of the cache's lifetime to answer.
 *
 * <p>A writer that clears a namespace waits for {@link #TTL_NANOS} between deleting its tokens and committing. So once the commit is
 * visible, no process still uses an old token.
 */
public final class RecentGenerations {

    /** A reader counts it from before its query, and a writer from after the deletion. */
    static final long TTL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** Each namespace has its own tokens. Evicting one costs only a read. */
    static final int MAX_SIZE = 4096;

    private record CachedReply(CompletableFuture<EntryReply> reply, long sentAtNanos) {}

    private final LongSupplier nanoClock;
    private final Map<String, CachedReply> repliesByKey = new ConcurrentHashMap<>();

    public RecentGenerations(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /** How long other processes may still use the deleted keys; 0 if none of them holds a generation token. */
    public static long writerWaitNanos(Collection<RedisKey> deleted) {
        return deleted.stream().anyMatch(RedisKey::isGenerationKey) ? TTL_NANOS : 0;
    }

    /** The reply to a recent fetch of a generation key, unless that has found no token; null if the key must be fetched. */
    public @Nullable CompletableFuture<EntryReply> get(String key) {
        CachedReply cached = repliesByKey.get(key);
        if (cached == null || nanoClock.getAsLong() - cached.sentAtNanos >= TTL_NANOS) {
            return null;
        }
        return cached.reply.isDone() && cached.reply.join().text() == null ? null : cached.reply;
    }

    /** Runs a fetch, and shares its reply with later readers. */
    public CompletableFuture<EntryReply> fetch(String key, Supplier<CompletionStage<EntryReply>> send) {
        long sentAtNanos = nanoClock.getAsLong();
        CompletableFuture<EntryReply> reply = send.get().toCompletableFuture();
        if (repliesByKey.size() >= MAX_SIZE) {
            repliesByKey.clear();
        }
        repliesByKey.put(key, new CachedReply(reply, sentAtNanos));
        return reply;
    }
}
