package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.client.NotDurableException;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.RefusedException;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.internal.cache.ordinary.OutageState.Action;
import dev.lockstep.spring.internal.cache.ordinary.OutageState.Operation;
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
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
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
 * Lets the caches of one connection factory keep working while a Redis shard is unreachable, without serving outdated values afterwards.
 *
 * <ol>
 *   <li>A call that cannot reach a shard starts an {@code Outage} for it. Later reads of that shard count as misses without waiting.
 *   <li>Writes to that shard are deferred: their keys are marked dirty.
 *   <li>A background task tries the repair every 100 ms. Its success ends the outage.
 * </ol>
 *
 * <p>If the application reads from replicas, its reads keep succeeding, and so would never reveal an outage. Therefore any call also starts
 * one while the topology shows no primary. Once that has lasted for the read timeout, the shard counts as unreachable, as if a read had
 * failed. A primary that refuses writes, or is out of memory, starts an outage too, but goes on serving the keys that are not dirty.
 */
public final class OutageTracker implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(OutageTracker.class);
    private static final long RETRY_MILLIS = 100;
    private static final Duration COMPARISON_TIMEOUT = Duration.ofMillis(250);

    /** The key in {@link #byShard} for an outage whose shard is unknown, which affects all keys. */
    private static final String ALL_SHARDS = "";

    private final LockstepConnectionFactory factory;
    private final @Nullable Duration readTimeout;
    /** How long an update waits before it is deferred; null for the client's own timeout, which outlasts a failover. */
    private final @Nullable Duration updateTimeout;

    private final Map<String, Outage> byShard = new ConcurrentHashMap<>();
    /** Incremented whenever writes start to be deferred, so that a write can detect that this happened while it was in flight. */
    private final AtomicInteger outageStarts = new AtomicInteger();

    private final LongAdder bypassedReads = new LongAdder();
    /** The scopes that are being cleared in the background. Reads bypass their keys until that has succeeded. */
    private final PendingClears pendingClears;

    private final AtomicBoolean unconfirmedLogged = new AtomicBoolean();
    private final AtomicBoolean outOfMemoryLogged = new AtomicBoolean();
    private volatile boolean closed;

    /**
     * @param readTimeout how long a read waits before it counts as a miss; null if outages are not tolerated, so that calls fail
     * @param defersEvictions whether an update, too, waits only that long
     */
    public OutageTracker(LockstepConnectionFactory factory, @Nullable Duration readTimeout, boolean defersEvictions) {
        this.factory = factory;
        this.readTimeout = readTimeout;
        this.updateTimeout = defersEvictions ? readTimeout : null;
        this.pendingClears = new PendingClears(factory);
    }

    PendingClears pendingClears() {
        return pendingClears;
    }

    /** The reads that counted as misses because Redis could not be reached. */
    public long bypassedReads() {
        return bypassedReads.sum();
    }

    /** Says whether to skip a call, to send it with the read timeout (SEND_BRIEFLY), or with the update timeout (SEND). Changes nothing. */
    private Action decide(Operation operation, byte[] key, @Nullable Outage outage) {
        boolean clearPending = pendingClears.coversKey(key);
        if (outage == null) {
            return OutageState.NONE.decide(operation, /* dirty= */ false, clearPending, /* replicaReads= */ false);
        }
        // A read asks all outages, since the key may have been marked while it belonged to another or an unknown shard.
        boolean dirty = operation == Operation.READ
                ? byShard.values().stream().anyMatch(any -> any.isDirty(key))
                : outage.isDirty(key);
        return outage.state().decide(operation, dirty, clearPending, factory.readsFromReplicas() && hasReplica(key));
    }

    /** Returns whether a read of this key must bypass Redis now, and counts the read if so. May start an outage. */
    boolean tryBypassRead(byte[] key) {
        Outage outage = detectOutage(key);
        if (decide(Operation.READ, key, outage) != Action.SKIP && (outage == null || outage.tryAdmitRead())) {
            return false;
        }
        bypassedReads.increment();
        return true;
    }

    private boolean hasReplica(byte[] key) {
        Shard shard = ownerOf(key);
        // Until this process has seen a primary, the topology is empty (version 0), so go by earlier replica reads.
        return factory.lockstep().topology().version() == 0
                ? factory.lockstep().stats().replicaReads() > 0
                : shard != null && shard.replicas().stream().anyMatch(Node::reachable);
    }

    /** Whether outages are tolerated and the key's shard has no usable primary. */
    private boolean lacksPrimary(byte[] key) {
        Shard shard = readTimeout == null ? null : ownerOf(key);
        if (shard == null) {
            return false;
        }
        Node primary = shard.primary();
        // isolation() is set if sentinels out of reach may have replaced the primary; problem(), if calls have to wait.
        return (primary == null || !primary.reachable() || factory.lockstep().isolation() != null)
                && factory.lockstep().problem() != null;
    }

    /** Whether a replica already has a value that was loaded during an outage. Marking its key dirty would make all callers load it. */
    private boolean isOnReplica(byte[] key, byte[] value) {
        Outage outage = outageOf(key);
        if (outage == null || outage.isDirty(key) || !hasReplica(key)) {
            return false;
        }
        try {
            byte[] stored = factory.lockstep()
                    .session()
                    .within(COMPARISON_TIMEOUT)
                    .bytes()
                    .sync()
                    .get(key);
            outage.resetReadFailures();
            return Arrays.equals(value, stored);
        } catch (RedisException e) {
            return false;
        }
    }

    /** Marks a missed key dirty in the first moments without a primary, when its fill would still be sent and wait for the failover. */
    void onMiss(Supplier<CacheScope> scope, byte[] key) {
        Outage outage = lacksPrimary(key) ? getOrStartOutage(key) : null;
        if (outage != null && !outage.state().wasUnreachable()) {
            outage.markDirty(scope.get(), key, /* loaded= */ null);
        }
    }

    /**
     * Defers a fill during an outage, and returns true if the caller must not send it. A fill that waited for the failover could restore a
     * value that other processes have evicted meanwhile.
     */
    boolean trySkipFill(CacheScope scope, byte[] key, byte[] value, boolean mayBlock) {
        if (factory.readsFromReplicas() && mayBlock && isOnReplica(key, value)) {
            return true;
        }
        onMiss(() -> scope, key);
        return decideOrDeferWrite(Operation.FILL, scope, key, value) == Action.SKIP;
    }

    /** Whether the key's shard has an outage, or a pending clear covers the key. */
    boolean isUnavailable(byte[] key) {
        return outageOf(key) != null || pendingClears.coversKey(key);
    }

    /** The outage of the key's shard, which begins now if the topology shows one. */
    private @Nullable Outage detectOutage(byte[] key) {
        return lacksPrimary(key) ? getOrStartOutage(key) : outageOf(key);
    }

    private @Nullable Outage outageOf(byte[] key) {
        if (byShard.isEmpty()) {
            return null;
        }
        Outage globalOutage = byShard.get(ALL_SHARDS);
        return globalOutage != null ? globalOutage : byShard.get(shardOf(key));
    }

    /** Reads a key. The result is null if its shard cannot be reached. */
    <T> CompletableFuture<@Nullable T> read(byte[] key, CacheCommand<T> command) {
        if (tryBypassRead(key)) {
            return CompletableFuture.completedFuture(null);
        }
        return command.send(readTimeout).handle((value, failure) -> {
            if (failure != null) {
                onReadFailed(key, CacheCommand.unwrap(failure));
            } else {
                Outage outage = outageOf(key);
                if (outage != null) {
                    outage.resetReadFailures();
                }
            }
            return value;
        });
    }

    private void onReadFailed(byte[] key, RuntimeException failure) {
        throwUnlessTolerated(failure);
        bypassedReads.increment();
        // A read can also be refused like a write, since a cache with time-to-idle reads by GETEX. That is just a miss.
        if (isOutage(failure)) {
            onUnreachable(key, reasonOf(failure)).onReadFailed();
        }
    }

    /** Sends a command that changes a key. During an outage it defers the write instead, and the result is null. */
    <T> CompletableFuture<@Nullable T> write(
            Operation operation, CacheScope scope, byte[] key, CacheCommand<T> command) {
        return write(operation, scope, key, /* value= */ null, command);
    }

    /** @param value what the command stores. If the command times out although Redis has run it, the repair keeps the entry */
    <T> CompletableFuture<@Nullable T> write(
            Operation operation, CacheScope scope, byte[] key, byte @Nullable [] value, CacheCommand<T> command) {
        int startsBefore = outageStarts.get();
        Action action = decideOrDeferWrite(operation, scope, key, /* loaded= */ null);
        if (action == Action.SKIP) {
            return CompletableFuture.completedFuture(null);
        }
        Thread caller = Thread.currentThread();
        Duration timeout = action == Action.SEND_BRIEFLY ? readTimeout : updateTimeout;
        return command.send(timeout).handle((result, failure) -> {
            if (failure != null) {
                onWriteFailed(operation, scope, key, value, CacheCommand.unwrap(failure));
            } else if (outageStarts.get() != startsBefore) {
                // An outage began while this write was in flight. A newer write of the key may have been deferred, so
                // this value must not stay.
                deleteAfterWrite(scope, key, caller);
            }
            return result;
        });
    }

    /** Deletes a key with a blocking call: on the writing thread if that is the current one and may block, else in the background. */
    private void deleteAfterWrite(CacheScope scope, byte[] key, Thread writer) {
        boolean mayBlock = Thread.currentThread() == writer && scope.cache().mayBlock();
        Executor executor = mayBlock ? Runnable::run : CacheCommand.BLOCKING_THREADS;
        CacheCommand<Boolean> deletion = new EntryWrites(factory).deletion(key, /* blocking= */ true);
        executor.execute(() -> CacheCommand.resultOf(write(Operation.UPDATE, scope, key, deletion)));
    }

    /** Decides on a write. If the result is SKIP, the write has been deferred. */
    private Action decideOrDeferWrite(Operation operation, CacheScope scope, byte[] key, byte @Nullable [] loaded) {
        Outage outage = detectOutage(key);
        Action action = decide(operation, key, outage);
        if (action == Action.SKIP && outage != null && !tryDefer(outage, operation, scope, key, loaded)) {
            return decide(operation, key, /* outage= */ null);
        }
        return action;
    }

    /** Marks the key dirty, and makes a shutdown wait for the repair of an update. Returns false if the outage has ended meanwhile. */
    private static boolean tryDefer(
            Outage outage, Operation operation, CacheScope scope, byte[] key, byte @Nullable [] loaded) {
        if (operation == Operation.UPDATE) {
            outage.delayStop();
        }
        return outage.markDirty(scope, key, loaded);
    }

    private void onWriteFailed(
            Operation operation, CacheScope scope, byte[] key, byte @Nullable [] value, RuntimeException failure) {
        throwUnlessTolerated(failure);
        if (isOutOfMemory(failure) && !outOfMemoryLogged.getAndSet(true)) {
            log.warn("Caching is paused because Redis is out of memory. Raise maxmemory, or set a"
                    + " maxmemory-policy that evicts");
        }
        Outage outage;
        do { // again if the outage has ended before the key was marked
            outage = isOutage(failure) ? onUnreachable(key, reasonOf(failure)) : getOrStartOutage(key);
        } while (!tryDefer(outage, operation, scope, key, value) && !closed);
        recordIfRefused(shardOf(key), outage, failure);
    }

    private void throwUnlessTolerated(RuntimeException failure) {
        if (readTimeout == null || !isTemporary(failure)) {
            throw failure;
        }
    }

    private static void recordIfRefused(String shard, Outage outage, RuntimeException failure) {
        if (!isRefusal(failure)) {
            return;
        }
        outage.resetReadFailures();
        OutageState before = outage.getAndUpdateState(OutageState::afterRefusal);
        if (!before.isRefusing()) {
            log.warn(
                    "Caching is paused and evictions are deferred because {} rejects writes: {}",
                    describe(shard),
                    reasonOf(failure));
        }
    }

    /** Clears a scope now, or else in the background as soon as all shards are reachable. */
    void clear(CacheScope scope) {
        if (byShard.values().stream().noneMatch(outage -> outage.state().wasUnreachable())
                && !pendingClears.isDeferred(scope)) {
            try {
                scope.cache().removerOf(scope).removeAll(updateTimeout);
                return;
            } catch (RuntimeException e) {
                throwUnlessTolerated(e);
                log.warn(
                        "Cannot clear the cache '{}' yet; bypassing Redis and loading values from their source until it"
                                + " is cleared. Cause: {}",
                        scope.cache().getName(),
                        reasonOf(e));
            }
        }
        pendingClears.checkCapacity(scope);
        pendingClears.defer(scope);
    }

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

    private Outage onUnreachable(byte[] key, String reason) {
        Outage outage = getOrStartOutage(key);
        OutageState before = outage.getAndUpdateState(OutageState::afterNoAnswer);
        if (!before.wasUnreachable()) {
            outageStarts.incrementAndGet();
            log.warn(
                    "Caches bypass {} until it is reachable again; values are loaded from their source{}. Cause: {}",
                    describe(shardOf(key)),
                    factory.readsFromReplicas() ? " unless a replica has them" : "",
                    reason);
        }
        return outage;
    }

    private static String describe(String shard) {
        return shard.equals(ALL_SHARDS) ? "Redis" : "Redis shard " + shard;
    }

    private void scheduleRepair(String shard, Outage outage) {
        Schedulers.boundedElastic().schedule(() -> tryRepair(shard, outage), RETRY_MILLIS, TimeUnit.MILLISECONDS);
    }

    private void tryRepair(String shard, Outage outage) {
        if (closed) {
            return;
        }
        if (lacksPrimary(outage.probeKey())) { // a replica would answer the probe, and so end the outage
            if (readTimeout != null && outage.age().compareTo(readTimeout) >= 0) {
                onUnreachable(outage.probeKey(), "No primary for " + readTimeout.toMillis() + " ms");
            }
            scheduleRepair(shard, outage);
            return;
        }
        try {
            outage.repair(/* onOutageResumed= */ outageStarts::incrementAndGet);
        } catch (RuntimeException e) {
            recordIfRefused(shard, outage, e);
            if (isTemporary(e) || closed || !factory.isRunning()) { // a stopped application may be started again
                scheduleRepair(shard, outage);
                return;
            }
            log.warn(
                    "Cannot evict the cache entries that changed while Redis was unavailable, and will not retry."
                            + " Reads may return stale values until the entries expire or you clear the caches",
                    e);
            outage.end();
        }
        byShard.remove(shard, outage);
        if (outage.state().wasUnreachable()) {
            log.info("Caches are using {} again", describe(shard));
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
     * Returns true, and warns once, if a write has failed only because the replicas did not confirm it. A cache that tolerates a dead
     * primary should also tolerate a dead replica.
     */
    boolean tryIgnoreUnconfirmed(Throwable failure) {
        NotDurableException cause = readTimeout == null ? null : Causes.find(failure, NotDurableException.class);
        if (cause != null && !unconfirmedLogged.getAndSet(true)) {
            log.warn(
                    "The Redis replicas did not acknowledge a cache update. Caching continues, but a failover"
                            + " may lose such updates and restore stale values. Cause: {}",
                    cause.getMessage());
        }
        return cause != null;
    }

    static String reasonOf(Throwable failure) {
        return String.valueOf(NestedExceptionUtils.getMostSpecificCause(failure).getMessage());
    }

    private static boolean isTemporary(Throwable failure) {
        return isOutage(failure) || isRefusal(failure) || isOutOfMemory(failure);
    }

    /** Unlike a refusal, this fails only puts: deletions still succeed, and free memory. */
    private static boolean isOutOfMemory(Throwable failure) {
        return reasonOf(failure).startsWith("OOM ");
    }

    /** Whether the primary refuses all writes, as it does after a failover until {@code min-replicas-to-write} have connected. */
    private static boolean isRefusal(Throwable failure) {
        String reply = reasonOf(failure);
        return reply.startsWith("NOREPLICAS ") || reply.startsWith("MISCONF ");
    }

    /** Whether no server answered, as opposed to an error reply. */
    public static boolean isOutage(Throwable failure) {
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
            log.warn("The application is shutting down during a Redis outage. Cache entries that could not be"
                    + " evicted remain until they expire");
        }
        List<String> unclearedCaches = pendingClears.cacheNames();
        if (!unclearedCaches.isEmpty()) {
            log.warn(
                    "The application is shutting down before these caches could be cleared: {}. Clear them when"
                            + " Redis is available again",
                    String.join(", ", unclearedCaches));
        }
    }
}
