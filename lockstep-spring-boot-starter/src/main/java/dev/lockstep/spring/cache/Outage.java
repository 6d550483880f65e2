package dev.lockstep.spring.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.spring.LockstepConnectionFactory;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.util.DigestUtils;

/**
 * One outage of a Redis shard. It collects the <em>dirty</em> cache keys, whose changes could not be sent, and deletes them when the shard
 * is back, before this process reads them again. Thread-safe.
 */
final class Outage {

    private static final Logger log = LoggerFactory.getLogger(Outage.class);

    /** Beyond this, whole scopes (all entries under a cache's key prefix) are cleared instead. */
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
    /** Clears whole scopes in the background, with retries. */
    private final PendingClears pendingClears;

    /**
     * For each dirty key, the digest of the value loaded during the outage, or {@link #ALWAYS_DELETE}. The key is kept if Redis turns out
     * to hold that value.
     */
    @GuardedBy("this")
    private final Map<ByteBuffer, String> digestByDirtyKey = new LinkedHashMap<>();

    /** The keys whose removal is under way. */
    @GuardedBy("this")
    private Set<ByteBuffer> removing = Set.of();

    /** The scopes whose dirty keys exceeded the limit. */
    @GuardedBy("this")
    private final Set<CacheScope> overflowedScopes = new LinkedHashSet<>();

    @GuardedBy("this")
    private boolean ended;

    private volatile boolean acceptsWrites;
    private final AtomicInteger readFailures = new AtomicInteger();
    private final AtomicInteger skippedReads = new AtomicInteger();
    private final AtomicBoolean callFailed = new AtomicBoolean();
    private final AtomicBoolean writeRefused = new AtomicBoolean();

    /**
     * Starts an outage.
     *
     * @param probeKey a key of the affected shard, which is read to test whether the shard is back
     */
    Outage(LockstepConnectionFactory factory, byte[] probeKey, PendingClears pendingClears) {
        this.factory = factory;
        this.probeKey = probeKey;
        this.pendingClears = pendingClears;
    }

    /**
     * Whether a call has failed in this outage. Until then the outage is known only from the topology, and callers still send writes of
     * keys that are not dirty.
     */
    boolean hasFailedCall() {
        return callFailed.get();
    }

    /** Records a failed call, and returns whether it is the first of this outage. */
    boolean recordFailedCall() {
        writeRefused.set(false);
        return !callFailed.getAndSet(true);
    }

    /** Whether the latest failure was a refusal of writes, by a primary that answers reads. */
    boolean refusesWrites() {
        return writeRefused.get();
    }

    /** Returns whether the refusal is news. */
    boolean recordRefusal() {
        readFailures.set(0);
        return !writeRefused.getAndSet(true);
    }

    void onReadFailed() {
        readFailures.incrementAndGet();
    }

    void onReadSucceeded() {
        readFailures.set(0);
    }

    synchronized boolean isDirty(byte[] key) {
        ByteBuffer wrappedKey = ByteBuffer.wrap(key);
        return digestByDirtyKey.containsKey(wrappedKey) || removing.contains(wrappedKey) || !overflowedScopes.isEmpty();
    }

    /** Whether to try a read on a replica. After too many consecutive failures, only one read in {@code READS_PER_SAMPLE} is tried. */
    boolean allowsRead() {
        return readFailures.get() < MAX_READ_FAILURES || skippedReads.incrementAndGet() % READS_PER_SAMPLE == 0;
    }

    /** Marks a key for deletion; false if the outage has already ended. */
    boolean markDirty(CacheScope scope, byte[] key) {
        return markDirty(scope, key, ALWAYS_DELETE);
    }

    /**
     * Marks a key for deletion unless Redis holds this value. Every read during the outage loads its value, so deleting all loaded keys
     * would empty the cache on recovery.
     */
    boolean markDirtyUnlessEqual(CacheScope scope, byte[] key, byte[] value) {
        return markDirty(scope, key, DigestUtils.md5DigestAsHex(value));
    }

    private synchronized boolean markDirty(CacheScope scope, byte[] key, String digest) {
        ByteBuffer wrappedKey = ByteBuffer.wrap(key);
        if (ended) {
            return false;
        }
        if (digestByDirtyKey.size() < MAX_DIRTY_KEYS || digestByDirtyKey.containsKey(wrappedKey)) {
            merge(wrappedKey, digest);
        } else if (overflowedScopes.size() >= PendingClears.MAX_SCOPES && !overflowedScopes.contains(scope)) {
            throw PendingClears.capacityExceeded(scope);
        } else if (overflowedScopes.add(scope) && !scope.hasPrefix()) {
            log.warn(
                    "More than {} entries have changed while Redis was away, and the cache {} may show old values until they expire."
                            + " It has no key prefix, so emptying it would empty the database. Set spring.cache.redis.use-key-prefix=true",
                    MAX_DIRTY_KEYS,
                    scope.cache().getName());
        }
        return true;
    }

    /**
     * Whether the shard is back and its dirty keys are being deleted. Writes then go to the shard again; if they were still marked dirty,
     * the repair of a busy cache would never end.
     */
    boolean acceptsWrites() {
        return acceptsWrites;
    }

    /**
     * Deletes all dirty keys. Fails if the shard is unreachable, and may then be called again.
     *
     * @param onOutageResumed runs if the shard fails again after it had accepted writes
     */
    void repair(Runnable onOutageResumed) {
        try (RedisConnection connection = factory.getConnection()) {
            connection.stringCommands().get(probeKey);
            for (Map<ByteBuffer, String> batch = takeBatch(); !batch.isEmpty(); batch = takeBatch()) {
                try {
                    byte[][] outdated = findOutdated(batch);
                    if (outdated.length > 0) {
                        connection.keyCommands().del(outdated);
                    }
                    acceptsWrites = true;
                } catch (RuntimeException e) {
                    if (acceptsWrites) {
                        acceptsWrites = false;
                        onOutageResumed.run();
                    }
                    requeue(batch);
                    throw e;
                }
            }
        }
    }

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

    /** Takes the next keys to delete. A key that is marked again is deleted again. The outage ends when none is left. */
    private synchronized Map<ByteBuffer, String> takeBatch() {
        overflowedScopes.stream().filter(CacheScope::hasPrefix).forEach(pendingClears::add);
        overflowedScopes.clear();
        Map<ByteBuffer, String> batch = new LinkedHashMap<>();
        digestByDirtyKey.entrySet().stream()
                .limit(DELETE_BATCH_SIZE)
                .forEach(entry -> batch.put(entry.getKey(), entry.getValue()));
        batch.keySet().forEach(digestByDirtyKey::remove);
        removing = batch.keySet();
        ended = batch.isEmpty();
        return batch;
    }

    private synchronized void requeue(Map<ByteBuffer, String> batch) {
        batch.forEach(this::merge);
    }

    private synchronized void merge(ByteBuffer key, String digest) {
        digestByDirtyKey.merge(key, digest, (one, other) -> one.equals(other) ? one : ALWAYS_DELETE);
    }

    synchronized void giveUp() {
        ended = true;
    }
}
