package dev.lockstep.spring.internal.cache.ordinary;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.internal.cache.ordinary.OutageState.Phase;
import dev.lockstep.spring.internal.connection.CacheWrite;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.util.DigestUtils;

/**
 * One outage of a Redis shard. It collects the dirty keys, and {@link #repair} deletes them before this process reads them again. It also
 * throttles the reads from replicas if those keep failing. Thread-safe.
 */
final class Outage {

    private static final Logger log = LoggerFactory.getLogger(Outage.class);

    /** Beyond this, whole scopes are cleared instead. */
    private static final int MAX_DIRTY_KEYS = 100_000;

    private static final int DELETE_BATCH_SIZE = 500;
    /** Stands in place of a digest for a key that must be deleted whatever its value. */
    private static final String ALWAYS_DELETE = "";

    /**
     * Replica reads may fail for just a few keys, whose last writes the replicas lack. So reads are throttled only after this many
     * consecutive failures.
     */
    private static final int MAX_READ_FAILURES = 8;

    private static final int READS_PER_SAMPLE = 100;

    private final LockstepConnectionFactory factory;
    private final byte[] probeKey;
    private final long startNanos = System.nanoTime();
    private final PendingClears pendingClears;

    /** For each dirty key, the digest of the value loaded during the outage, with which the key may stay; or {@link #ALWAYS_DELETE}. */
    @GuardedBy("this")
    private final Map<ByteBuffer, String> digestByDirtyKey = new LinkedHashMap<>();

    /** The keys of the batch that the repair is deleting. They still count as dirty. */
    @GuardedBy("this")
    private Set<ByteBuffer> removing = Set.of();

    /** The scopes with dirty keys that did not fit into the map. While there is one, every key counts as dirty. */
    @GuardedBy("this")
    private final Set<CacheScope> overflowedScopes = new LinkedHashSet<>();

    /** The phase becomes ENDED only under the lock, so that no key is marked dirty afterwards. */
    private final AtomicReference<OutageState> state = new AtomicReference<>(OutageState.INITIAL);

    private final CompletableFuture<@Nullable Void> ended = new CompletableFuture<>();
    private final AtomicBoolean delaysStop = new AtomicBoolean();

    private final AtomicInteger readFailures = new AtomicInteger();
    private final AtomicInteger skippedReads = new AtomicInteger();

    /** @param probeKey a key of the affected shard, which is read to test whether the shard is back */
    Outage(LockstepConnectionFactory factory, byte[] probeKey, PendingClears pendingClears) {
        this.factory = factory;
        this.probeKey = probeKey;
        this.pendingClears = pendingClears;
    }

    byte[] probeKey() {
        return probeKey;
    }

    Duration age() {
        return Duration.ofNanos(System.nanoTime() - startNanos);
    }

    OutageState state() {
        return Objects.requireNonNull(state.get());
    }

    /** Changes the state, and returns the previous one. */
    OutageState getAndUpdateState(UnaryOperator<OutageState> change) {
        return state.getAndUpdate(change);
    }

    private Phase getAndSetPhase(Phase phase) {
        return getAndUpdateState(before -> before.withPhase(phase)).phase();
    }

    /** Makes a shutdown wait for the repair, as it would have waited for the caller of a change that is now deferred. */
    void delayStop() {
        if (!delaysStop.getAndSet(true)) {
            factory.client().delayStopUntil(ended);
        }
    }

    void onReadFailed() {
        readFailures.incrementAndGet();
    }

    void resetReadFailures() {
        readFailures.set(0);
    }

    synchronized boolean isDirty(byte[] key) {
        ByteBuffer wrappedKey = ByteBuffer.wrap(key);
        return digestByDirtyKey.containsKey(wrappedKey) || removing.contains(wrappedKey) || !overflowedScopes.isEmpty();
    }

    /** Whether to try a read on a replica. After too many consecutive failures, only one read in {@code READS_PER_SAMPLE} is tried. */
    boolean tryAdmitRead() {
        return readFailures.get() < MAX_READ_FAILURES || skippedReads.incrementAndGet() % READS_PER_SAMPLE == 0;
    }

    /**
     * Marks a key for deletion; false if the outage has already ended.
     *
     * @param loaded the repair keeps the key if Redis holds this value; null to delete it in any case. During an outage every read loads
     *     its value, so deleting all loaded keys would empty the cache
     */
    boolean markDirty(CacheScope scope, byte[] key, byte @Nullable [] loaded) {
        return markDirty(
                scope, ByteBuffer.wrap(key), loaded == null ? ALWAYS_DELETE : DigestUtils.md5DigestAsHex(loaded));
    }

    private synchronized boolean markDirty(CacheScope scope, ByteBuffer wrappedKey, String digest) {
        if (state().phase() == Phase.ENDED) {
            return false;
        }
        if (digestByDirtyKey.size() < MAX_DIRTY_KEYS || digestByDirtyKey.containsKey(wrappedKey)) {
            merge(wrappedKey, digest);
        } else if (overflowedScopes.size() >= PendingClears.MAX_SCOPES && !overflowedScopes.contains(scope)) {
            throw PendingClears.capacityExceeded(scope);
        } else if (overflowedScopes.add(scope) && !scope.isClearable()) {
            log.warn(
                    "More than {} entries changed while Redis was unavailable, too many to evict individually. The"
                            + " cache '{}' has no key prefix, or its writer changes keys, so it cannot be cleared safely"
                            + " either. It may return stale values until they expire, or until you delete them",
                    MAX_DIRTY_KEYS,
                    scope.cache().getName());
        }
        return true;
    }

    /**
     * Deletes all dirty keys in batches, and ends the outage. Fails if the shard is unreachable, and may then be called again.
     *
     * @param onOutageResumed runs if the shard fails again after it had accepted writes
     */
    void repair(Runnable onOutageResumed) {
        try (RedisConnection connection = factory.getConnection()) {
            connection.stringCommands().get(probeKey); // throws if the shard is still unreachable
            for (Map<ByteBuffer, String> batch = takeBatchOrEnd(); !batch.isEmpty(); batch = takeBatchOrEnd()) {
                try {
                    byte[][] outdated = findOutdated(batch);
                    if (outdated.length > 0) {
                        CacheWrite.deletion(/* filter= */ null)
                                .run(() -> connection.keyCommands().del(outdated));
                    }
                    getAndSetPhase(Phase.REPAIRING);
                } catch (RuntimeException e) {
                    if (getAndSetPhase(Phase.WAITING) == Phase.REPAIRING) {
                        onOutageResumed.run();
                    }
                    requeue(batch);
                    throw e;
                }
            }
        }
    }

    /** The keys of the batch, without those that hold the value that was loaded during the outage. */
    private byte[][] findOutdated(Map<ByteBuffer, String> batch) {
        List<ByteBuffer> loaded = batch.keySet().stream()
                .filter(key -> !ALWAYS_DELETE.equals(batch.get(key)))
                .toList();
        List<?> stored =
                factory.lockstep().primary().bytes().batch(calls -> loaded.forEach(key -> calls.get(bytes(key))));
        Set<ByteBuffer> outdated = new LinkedHashSet<>(batch.keySet());
        for (int i = 0; i < loaded.size(); i++) {
            if (stored.get(i) instanceof RuntimeException failure && OutageTracker.isOutage(failure)) {
                throw failure;
            }
            if (stored.get(i) instanceof byte[] value
                    && DigestUtils.md5DigestAsHex(value).equals(batch.get(loaded.get(i)))) {
                outdated.remove(loaded.get(i));
            }
        }
        return outdated.stream().map(Outage::bytes).toArray(byte[][]::new);
    }

    @SuppressWarnings("ByteBufferBackingArray") // each wraps a whole array
    private static byte[] bytes(ByteBuffer wrappedKey) {
        return wrappedKey.array();
    }

    /** Takes the next keys to delete, and ends the outage if there are none. It first hands the overflowed scopes to the pending clears. */
    private synchronized Map<ByteBuffer, String> takeBatchOrEnd() {
        overflowedScopes.stream().filter(CacheScope::isClearable).forEach(pendingClears::defer);
        overflowedScopes.clear();
        Map<ByteBuffer, String> batch = new LinkedHashMap<>();
        digestByDirtyKey.entrySet().stream()
                .limit(DELETE_BATCH_SIZE)
                .forEach(entry -> batch.put(entry.getKey(), entry.getValue()));
        batch.keySet().forEach(digestByDirtyKey::remove);
        removing = batch.keySet();
        if (batch.isEmpty()) {
            end();
        }
        return batch;
    }

    private synchronized void requeue(Map<ByteBuffer, String> batch) {
        batch.forEach(this::merge);
    }

    /** Marks a key. If it is marked with two different values, neither can be trusted. */
    private synchronized void merge(ByteBuffer key, String digest) {
        digestByDirtyKey.merge(key, digest, (one, other) -> one.equals(other) ? one : ALWAYS_DELETE);
    }

    synchronized void end() {
        getAndSetPhase(Phase.ENDED);
        ended.complete(null);
    }
}
