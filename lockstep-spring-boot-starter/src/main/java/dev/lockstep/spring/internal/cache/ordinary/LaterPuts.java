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
 * The keys that this process has put since it requested a background clear. Their values are newer than the request, so the clear spares
 * them. A put is registered here before it is sent, and the clear sends each deletion under this object's lock. So a deletion either spares
 * the key, or reaches Redis before the put. Thread-safe.
 */
public final class LaterPuts implements CacheWrite.DeletionFilter {

    /** Bounds the memory, since a clear may keep failing. */
    private static final int MAX_KEYS = 100_000;

    /** Each future tells whether its put has replaced the entry. */
    private final Map<ByteBuffer, CompletableFuture<Boolean>> byKey = new HashMap<>();

    /** The puts in flight when their keys were spared. They are awaited only after the clear, which blocks a locking cache writer. */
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

    /** Forgets all puts, because the clear was requested again and must now delete their values too. */
    synchronized void reset() {
        byKey.clear();
    }

    @Override
    public synchronized <T> T delete(byte[][] keys, Function<byte[][], T> send) {
        return send.apply(Arrays.stream(keys).filter(key -> !trySpare(key)).toArray(byte[][]::new));
    }

    private boolean trySpare(byte[] key) {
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
