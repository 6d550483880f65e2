package dev.lockstep.spring.cache;

import dev.lockstep.client.NotDurableException;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.RefusedException;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.dao.QueryTimeoutException;
import org.springframework.data.redis.RedisConnectionFailureException;
import reactor.core.scheduler.Schedulers;

/**
 * Lets Spring caches keep working while a Redis shard is unreachable, without serving outdated values afterwards.
 *
 * <ol>
 *   <li>A call that cannot reach a shard starts an {@code Outage} for it. Later reads of that shard count as misses without waiting.
 *   <li>Writes are <em>deferred</em>: they are not sent, and their keys are marked <em>dirty</em>, since Redis may keep older values.
 *   <li>A background <em>repair</em> deletes the dirty keys once the shard is back, and then ends the outage.
 * </ol>
 *
 * <p>If the application reads from replicas, they keep serving the keys that are not dirty, so no read fails. Therefore a miss also starts
 * an outage and marks its key while the topology shows no primary. Otherwise the <em>fill</em> (the write that stores the loaded value)
 * would wait for the failover.
 *
 * <p>A <em>scope</em> is the set of a cache's entries under one key prefix.
 */
final class OutageTracker implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(OutageTracker.class);
    private static final long RETRY_MILLIS = 100;
    private static final Duration COMPARISON_TIMEOUT = Duration.ofMillis(250);

    /** The key in {@link #byShard} for an outage whose shard is unknown, which affects all keys. */
    private static final String ALL_SHARDS = "";

    private final LockstepConnectionFactory factory;
    private final @Nullable Duration readTimeout;
    private final Map<String, Outage> byShard = new ConcurrentHashMap<>();
    /** Incremented whenever writes start to be deferred, so that a write can detect that this happened while it was in flight. */
    private final AtomicInteger outageStarts = new AtomicInteger();

    private final LongAdder bypassedReads = new LongAdder();
    /** The scopes whose clearing is being retried in the background. Reads bypass their keys until that has succeeded. */
    private final PendingClears pendingClears;

    private final AtomicBoolean unconfirmedLogged = new AtomicBoolean();
    private volatile boolean closed;

    /**
     * Creates a tracker for the caches of one connection factory.
     *
     * @param readTimeout how long a read waits before it counts as a miss; null if outages are not tolerated, so that calls fail
     */
    OutageTracker(LockstepConnectionFactory factory, @Nullable Duration readTimeout) {
        this.factory = factory;
        this.readTimeout = readTimeout;
        this.pendingClears = new PendingClears(factory);
    }

    /** The reads that counted as misses because Redis could not be reached. */
    long bypassedReads() {
        return bypassedReads.sum();
    }

    /** Whether a read of this key must bypass Redis now; counts the read if so. */
    boolean tryBypassRead(byte[] key) {
        Outage outage = outageOf(key);
        if ((outage == null || mayRead(outage, key)) && !pendingClears.coversKey(key)) {
            return false;
        }
        bypassedReads.increment();
        return true;
    }

    private boolean mayRead(Outage outage, byte[] key) {
        // allowsRead() throttles reads after repeated failures.
        if (byShard.values().stream().anyMatch(any -> any.isDirty(key)) || !outage.allowsRead()) {
            return false;
        }
        return !outage.hasFailedCall() || outage.refusesWrites() || (factory.readsFromReplicas() && hasReplica(key));
    }

    private boolean hasReplica(byte[] key) {
        Shard shard = ownerOf(key);
        // The topology is empty (version 0) until this process has seen a primary.
        return factory.lockstep().topology().version() == 0
                ? factory.lockstep().stats().replicaReads() > 0
                : shard != null && shard.replicas().stream().anyMatch(Node::reachable);
    }

    /**
     * Whether outages are tolerated and the key's shard has no usable primary. A miss must then be reported to
     * {@code onMissWithoutPrimary}.
     */
    boolean lacksPrimary(byte[] key) {
        Shard shard = readTimeout == null ? null : ownerOf(key);
        if (shard == null) {
            return false;
        }
        Node primary = shard.primary();
        // isolation() is non-null if unreachable sentinels may have replaced the primary; trouble() if commands cannot
        // be sent.
        return (primary == null || !primary.reachable() || factory.lockstep().isolation() != null)
                && factory.lockstep().trouble() != null;
    }

    /** Whether a replica already has a value that was loaded during an outage. Marking its key dirty would make all callers load it. */
    boolean isOnReplica(byte[] key, byte[] value) {
        Outage outage = outageOf(key);
        if (outage == null || outage.isDirty(key) || !hasReplica(key)) {
            return false;
        }
        try {
            return Arrays.equals(
                    value,
                    onReadSucceeded(
                            key,
                            factory.lockstep()
                                    .session()
                                    .within(COMPARISON_TIMEOUT)
                                    .bytes()
                                    .sync()
                                    .get(key)));
        } catch (RedisException e) {
            return false;
        }
    }

    void onMissWithoutPrimary(CacheScope scope, byte[] key) {
        Outage outage = getOrStartOutage(key);
        if (!outage.hasFailedCall()) {
            outage.markDirty(scope, key);
        }
    }

    boolean isUnavailable(byte[] key) {
        return outageOf(key) != null || pendingClears.coversKey(key);
    }

    private @Nullable Outage outageOf(byte[] key) {
        if (byShard.isEmpty()) {
            return null;
        }
        Outage globalOutage = byShard.get(ALL_SHARDS);
        return globalOutage != null ? globalOutage : byShard.get(shardOf(key));
    }

    /** Reads a key; null if its shard cannot be reached. */
    <T> @Nullable T read(byte[] key, Supplier<@Nullable T> redisRead) {
        if (readTimeout == null) {
            return redisRead.get();
        }
        if (tryBypassRead(key)) {
            return null;
        }
        try {
            return onReadSucceeded(key, LockstepConnectionFactory.within(readTimeout, redisRead));
        } catch (RuntimeException e) {
            onReadFailed(key, e);
            return null;
        }
    }

    private <T> @Nullable T onReadSucceeded(byte[] key, @Nullable T value) {
        Outage outage = outageOf(key);
        if (outage != null) {
            outage.onReadSucceeded();
        }
        return value;
    }

    /**
     * As {@link #read}, for a read that is already in flight. A miss completes on a thread that may block, since the caller then loads the
     * value.
     */
    <T> CompletableFuture<@Nullable T> readAsync(byte[] key, CompletableFuture<@Nullable T> redisRead) {
        CompletableFuture<@Nullable T> result = readTimeout == null
                ? redisRead
                : redisRead
                        .orTimeout(readTimeout.toMillis(), TimeUnit.MILLISECONDS)
                        .<@Nullable T>thenApply(value -> onReadSucceeded(key, value))
                        .exceptionally(failure -> {
                            onReadFailed(key, unwrap(failure));
                            return null;
                        });
        return result.thenCompose(value -> value == null
                ? CompletableFuture.supplyAsync(() -> null, BlockingThreads.EXECUTOR)
                : CompletableFuture.completedFuture(value));
    }

    /** Records an outage if the failure indicates one and outages are tolerated; otherwise rethrows it. */
    void onReadFailed(byte[] key, RuntimeException failure) {
        if (readTimeout == null || !isTemporary(failure)) {
            throw failure;
        }
        bypassedReads.increment();
        if (isOutage(failure)) { // otherwise the primary has refused the GETEX of a cache with time-to-idle
            getOrStartOutage(key, failure).onReadFailed();
        }
    }

    /** Changes a key, or marks it dirty during an outage. */
    void write(CacheScope scope, byte[] key, Runnable change) {
        int startsBefore = outageStarts.get();
        if (tryMarkDirty(scope, key)) {
            return;
        }
        try {
            if (pendingClears.coversKey(key)) {
                runWithReadTimeout(change); // no read has tested whether the shard is reachable
            } else {
                change.run();
            }
            // An outage began while this write was in flight. A newer write of the key may have been deferred, so this
            // value must not stay.
            if (outageStarts.get() != startsBefore && !tryMarkDirty(scope, key)) {
                scope.cache().remove(key);
            }
        } catch (RuntimeException e) {
            onWriteFailed(scope, key, e);
        }
    }

    /** Marks the key dirty if the failure is temporary and outages are tolerated; otherwise rethrows it. */
    void onWriteFailed(CacheScope scope, byte[] key, RuntimeException failure) {
        if (readTimeout == null || !isTemporary(failure)) {
            throw failure;
        }
        Outage outage;
        do {
            // A primary that only refuses writes goes on serving the keys that are not dirty.
            outage = isOutage(failure) ? getOrStartOutage(key, failure) : getOrStartOutage(key);
        } while (!outage.markDirty(scope, key) && !closed);
        recordIfRefused(shardOf(key), outage, failure);
    }

    private static void recordIfRefused(String shard, Outage outage, RuntimeException failure) {
        if (isRefusal(failure) && outage.recordRefusal()) {
            log.warn(
                    "Caches store nothing and postpone their evictions, since {} refuses writes: {}",
                    describe(shard),
                    NestedExceptionUtils.getMostSpecificCause(failure).getMessage());
        }
    }

    /** As {@link #write}, for a value that was loaded: the caller waits no longer than for a read. */
    void fill(CacheScope scope, byte[] key, Runnable change) {
        write(scope, key, () -> runWithReadTimeout(change));
    }

    private void runWithReadTimeout(Runnable change) {
        if (readTimeout == null) {
            change.run();
        } else {
            LockstepConnectionFactory.within(readTimeout, () -> {
                change.run();
                return null;
            });
        }
    }

    /** As {@link #write}, for a change that the caller does not wait for. */
    CompletableFuture<Void> writeAsync(CacheScope scope, byte[] key, Supplier<CompletableFuture<Void>> change) {
        int startsBefore = outageStarts.get();
        if (tryMarkDirty(scope, key)) {
            return CompletableFuture.completedFuture(null);
        }
        CompletableFuture<Void> changed = change.get();
        if (readTimeout != null && pendingClears.coversKey(key)) {
            changed = changed.copy().orTimeout(readTimeout.toMillis(), TimeUnit.MILLISECONDS);
        }
        return changed.exceptionally(failure -> {
                    onWriteFailed(scope, key, unwrap(failure));
                    return null;
                })
                .thenRun(() -> {
                    if (outageStarts.get() != startsBefore) {
                        BlockingThreads.EXECUTOR.execute(
                                () -> write(scope, key, () -> scope.cache().remove(key)));
                    }
                });
    }

    private static RuntimeException unwrap(Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        return cause instanceof RuntimeException unchecked ? unchecked : new CompletionException(cause);
    }

    /** Marks the key dirty if its writes are deferred now, and returns whether it did. */
    private boolean tryMarkDirty(CacheScope scope, byte[] key) {
        Outage outage = outageDeferringWrites(key);
        return outage != null && outage.markDirty(scope, key);
    }

    /** As {@link #tryMarkDirty}, for a loaded value. The key stays if Redis turns out to have that value. */
    boolean deferFill(CacheScope scope, byte[] key, byte[] value) {
        Outage outage = outageDeferringWrites(key);
        return outage != null && outage.markDirtyUnlessEqual(scope, key, value);
    }

    /**
     * The outage that defers writes of this key; null if they should be sent. Until a call has failed, only dirty keys are deferred. Once
     * the repair has reached the shard ({@code acceptsWrites}), none are.
     */
    private @Nullable Outage outageDeferringWrites(byte[] key) {
        Outage outage = outageOf(key);
        return outage != null
                        && !outage.acceptsWrites()
                        && (outage.hasFailedCall() || outage.refusesWrites() || outage.isDirty(key))
                ? outage
                : null;
    }

    /** Clears a cache's entries under one prefix, now or as soon as all shards are reachable. */
    void clear(CacheScope scope) {
        if (byShard.values().stream().noneMatch(Outage::hasFailedCall) && !pendingClears.has(scope)) {
            try {
                scope.cache().removeAll(scope);
                return;
            } catch (RuntimeException e) {
                if (readTimeout == null || !isTemporary(e)) {
                    throw e;
                }
                log.warn(
                        "The cache {} does without Redis until it can be emptied; its values are loaded. {}",
                        scope.cache().getName(),
                        NestedExceptionUtils.getMostSpecificCause(e).getMessage());
            }
        }
        pendingClears.checkCapacity(scope);
        pendingClears.add(scope);
    }

    /** The outage of the key's shard, which begins now if there is none. */
    private Outage getOrStartOutage(byte[] key) {
        Outage existing = outageOf(key);
        if (existing != null) {
            return existing;
        }
        String shard = shardOf(key);
        Outage outage = new Outage(factory, key, pendingClears);
        Outage earlier = byShard.putIfAbsent(shard, outage);
        if (earlier != null) {
            return earlier;
        }
        outageStarts.incrementAndGet();
        scheduleRepair(shard, outage);
        return outage;
    }

    private Outage getOrStartOutage(byte[] key, RuntimeException failure) {
        Outage outage = getOrStartOutage(key);
        if (outage.recordFailedCall()) {
            outageStarts.incrementAndGet();
            log.warn(
                    "Caches do without {} until it can be reached; their values are loaded{}. {}",
                    describe(shardOf(key)),
                    factory.readsFromReplicas() ? " unless a replica has them" : "",
                    NestedExceptionUtils.getMostSpecificCause(failure).getMessage());
        }
        return outage;
    }

    private static String describe(String shard) {
        return shard.equals(ALL_SHARDS) ? "Redis" : "shard " + shard + " of Redis";
    }

    private void scheduleRepair(String shard, Outage outage) {
        Schedulers.boundedElastic().schedule(() -> tryRepair(shard, outage), RETRY_MILLIS, TimeUnit.MILLISECONDS);
    }

    private void tryRepair(String shard, Outage outage) {
        if (closed) {
            return;
        }
        try {
            outage.repair(outageStarts::incrementAndGet);
        } catch (RuntimeException e) {
            recordIfRefused(shard, outage, e);
            if (isTemporary(e) || closed || !factory.isRunning()) { // a stopped application may be started again
                scheduleRepair(shard, outage);
                return;
            }
            log.warn(
                    "Lockstep cannot remove the entries that changed while Redis was away, so readers"
                            + " may get old values",
                    e);
            outage.giveUp();
        }
        byShard.remove(shard, outage);
        if (outage.hasFailedCall()) {
            log.info("Caches use {} again", describe(shard));
        }
    }

    private String shardOf(byte[] key) {
        Shard shard = ownerOf(key);
        return shard == null ? ALL_SHARDS : shard.name();
    }

    private @Nullable Shard ownerOf(byte[] key) {
        Topology topology = factory.lockstep().topology();
        return topology.shards().size() == 1 ? topology.shards().get(0) : topology.shardOf(KeySlot.of(key));
    }

    /**
     * Whether to ignore a write's failure because it only lacks the replicas' confirmation. A cache that tolerates a dead primary should
     * also tolerate a dead replica.
     */
    boolean toleratesUnconfirmed(Throwable failure) {
        for (Throwable cause : Causes.of(failure)) {
            if (readTimeout != null && cause instanceof NotDurableException) {
                if (!unconfirmedLogged.getAndSet(true)) {
                    log.warn("Caches store values that the replicas do not confirm. {}", cause.getMessage());
                }
                return true;
            }
        }
        return false;
    }

    private static boolean isTemporary(Throwable failure) {
        return isOutage(failure) || isRefusal(failure);
    }

    /** Whether the primary refuses all writes, as it does after a failover until {@code min-replicas-to-write} have connected. */
    private static boolean isRefusal(Throwable failure) {
        String reply = String.valueOf(
                NestedExceptionUtils.getMostSpecificCause(failure).getMessage());
        return reply.startsWith("NOREPLICAS ") || reply.startsWith("MISCONF ");
    }

    /** Whether no server answered, as opposed to an error reply. */
    static boolean isOutage(Throwable failure) {
        for (Throwable cause : Causes.of(failure)) {
            // The client rejected the call as invalid. Tested first, since this is a subclass of NotSentException.
            if (cause instanceof RefusedException) {
                return false;
            }
            if (cause instanceof NotSentException
                    || cause instanceof OutcomeUnknownException
                    || cause instanceof RedisConnectionFailureException
                    || cause instanceof QueryTimeoutException
                    || cause instanceof RedisCommandTimeoutException
                    || cause instanceof TimeoutException) {
                return true;
            }
        }
        return false;
    }

    @Override
    public void close() {
        closed = true;
        pendingClears.close();
        if (!byShard.isEmpty()) {
            log.warn(
                    "The application ends during an outage of Redis. Cache entries that it could not evict stay until they expire");
        }
        List<String> unclearedCaches = pendingClears.cacheNames();
        if (!unclearedCaches.isEmpty()) {
            log.warn(
                    "The application ends before it could empty the caches {}. Clear them again when Redis is back",
                    unclearedCaches);
        }
    }
}
