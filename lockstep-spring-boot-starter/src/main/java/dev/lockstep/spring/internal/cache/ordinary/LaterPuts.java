package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.spring.internal.connection.CacheWrite;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * The keys that this process has put since it requested a clear in the background, and that the clear therefore spares. A put is registered
 * before it is sent, and a deletion is sent under the same lock. So either the deletion spares the key, or it reaches Redis first.
 * Thread-safe.
 */
public final class LaterPuts implements CacheWrite.DeletionFilter {

    /** Bounds the memory, since a clear may keep failing. */
    private static final int MAX_KEYS = 100_000;

    /** Each future tells whether its put has replaced the entry. */
    private final Map<ByteBuffer, CompletableFuture<Boolean>> byKey = new HashMap<>();

    /** The puts that were in flight when their keys were spared. Waiting for them then would deadlock a locking cache writer. */
    private final Set<CompletableFuture<Boolean>> unconfirmed = Collections.newSetFromMap(new IdentityHashMap<>());

    synchronized void add(byte[] key, CompletableFuture<Boolean> isStored) {
        ByteBuffer wrappedKey = ByteBuffer.wrap(key);
        if (!isStored(key) && (byKey.size() < MAX_KEYS || byKey.containsKey(wrappedKey))) {
            byKey.put(wrappedKey, isStored);
        }
    }

    synchronized boolean isStored(byte[] key) {
        CompletableFuture<Boolean> isStored = byKey.get(ByteBuffer.wrap(key));
        return isStored != null && isStored.getNow(false);
    }

    /** For another request of the clear, which covers the puts so far. */
    synchronized void reset() {
        byKey.clear();
    }

    @Override
    public synchronized <T> T delete(byte[][] keys, Function<byte[][], T> send) {
        return send.apply(Arrays.stream(keys).filter(key -> !spare(key)).toArray(byte[][]::new));
    }

    private boolean spare(byte[] key) {
        CompletableFuture<Boolean> isStored = byKey.get(ByteBuffer.wrap(key));
        if (isStored != null && !isStored.isDone()) {
            unconfirmed.add(isStored);
            return true;
        }
        return isStored != null && isStored.join();
    }

    /** Waits for the puts whose keys were spared. False if one has failed, and so may have left an old entry. */
    boolean awaitSpared() {
        List<CompletableFuture<Boolean>> puts;
        synchronized (this) {
            puts = List.copyOf(unconfirmed);
            unconfirmed.clear();
        }
        return puts.stream().allMatch(CompletableFuture::join);
    }
}
