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

/** Tracks the shards that cannot be reached, so that caches bypass them until they are back. */
final class Outages implements AutoCloseable {
    /* Only the read that detects an outage waits. Writes during the outage do not reach Redis, which may keep older values. So this
     * process removes their keys before it reads from that shard again. A write that was under way when an outage began removes its
     * key afterwards, too: a later one for the same key may only have been noted.
     *
     * If the application reads from replicas, they go on answering for all keys that were not noted. No read then fails to detect the
     * outage. So a miss notes its key while the topology has no primary, or storing the loaded value would wait for the failover. */

    private static final Logger log = LoggerFactory.getLogger(Outages.class);
    private static final long RETRY_MILLIS = 100;
    private static final Duration COMPARISON_TIMEOUT = Duration.ofMillis(250);

    /** Stands for all shards. */
    private static final String ALL = "";

    private final LockstepConnectionFactory factory;
    private final @Nullable Duration patience;
    private final Map<String, Outage> byShard = new ConcurrentHashMap<>();
    private final AtomicInteger begun = new AtomicInteger();
    private final LongAdder bypassed = new LongAdder();
    private final PendingClears pendingClears;
    private final AtomicBoolean unconfirmedLogged = new AtomicBoolean();
    private volatile boolean closed;

    /** @param patience how long a read waits for a shard before the value is loaded; null if calls fail instead */
    Outages(LockstepConnectionFactory factory, @Nullable Duration patience) {
        this.factory = factory;
        this.patience = patience;
        this.pendingClears = new PendingClears(factory);
    }

    /** The reads that counted as misses because Redis could not be reached. */
    long bypassed() {
        return bypassed.sum();
    }

    /** Whether a read of this key must bypass Redis now; counts the read if so. */
    boolean bypasses(byte[] key) {
        Outage outage = outageOf(key);
        if ((outage == null || replicasMayAnswer(outage, key)) && !pendingClears.cover(key)) {
            return false;
        }
        bypassed.increment();
        return true;
    }

    private boolean replicasMayAnswer(Outage outage, byte[] key) {
        if (byShard.values().stream().anyMatch(any -> any.isInvalidated(key)) || !outage.allowsRead()) {
            return false;
        }
        return !outage.hasFailedCall() || (factory.readsFromReplicas() && hasReplica(key));
    }

    private boolean hasReplica(byte[] key) {
        Shard shard = ownerOf(key);
        // The topology is empty in a pod that has not had a primary yet.
        return factory.lockstep().topology().version() == 0
                ? factory.lockstep().stats().replicaReads() > 0
                : shard != null && shard.replicas().stream().anyMatch(Node::reachable);
    }

    /** Whether a miss of this key must be reported to {@link #missedWithoutPrimary}. */
    boolean lacksPrimary(byte[] key) {
        Shard shard = patience == null ? null : ownerOf(key);
        if (shard == null) {
            return false;
        }
        Node primary = shard.primary();
        return (primary == null || !primary.reachable() || factory.lockstep().isolation() != null)
                && factory.lockstep().trouble() != null;
    }

    /** Whether a value that was loaded during an outage need not be stored. Noting its key would make all callers load it. */
    boolean isOnReplica(byte[] key, byte[] value) {
        Outage outage = outageOf(key);
        if (outage == null || outage.isInvalidated(key) || !hasReplica(key)) {
            return false;
        }
        try {
            return Arrays.equals(
                    value,
                    succeeded(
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

    void missedWithoutPrimary(CacheScope scope, byte[] key) {
        Outage outage = begin(key);
        if (!outage.hasFailedCall()) {
            outage.note(scope, key);
        }
    }

    boolean isAway(byte[] key) {
        return outageOf(key) != null || pendingClears.cover(key);
    }

    private @Nullable Outage outageOf(byte[] key) {
        if (byShard.isEmpty()) {
            return null;
        }
        Outage ofAll = byShard.get(ALL);
        return ofAll != null ? ofAll : byShard.get(shardOf(key));
    }

    /** Reads a key; null if its shard cannot be reached. */
    <T> @Nullable T read(byte[] key, Supplier<@Nullable T> question) {
        if (patience == null) {
            return question.get();
        }
        if (bypasses(key)) {
            return null;
        }
        try {
            return succeeded(key, LockstepConnectionFactory.within(patience, question));
        } catch (RuntimeException e) {
            readFailed(key, e);
            return null;
        }
    }

    private <T> @Nullable T succeeded(byte[] key, @Nullable T value) {
        Outage outage = outageOf(key);
        if (outage != null) {
            outage.readSucceeded();
        }
        return value;
    }

    /** As {@link #read}, for a read that was sent; without a value its future completes on a thread that may block. */
    <T> CompletableFuture<@Nullable T> readLater(byte[] key, CompletableFuture<@Nullable T> question) {
        CompletableFuture<@Nullable T> answer = patience == null
                ? question
                : question.orTimeout(patience.toMillis(), TimeUnit.MILLISECONDS)
                        .<@Nullable T>thenApply(value -> succeeded(key, value))
                        .exceptionally(failure -> {
                            readFailed(key, runtime(failure));
                            return null;
                        });
        return answer.thenCompose(value -> value == null
                ? CompletableFuture.supplyAsync(() -> null, BlockingThreads.LATER)
                : CompletableFuture.completedFuture(value));
    }

    /** Throws the exception of a read again, unless it says that the shard cannot be reached. */
    void readFailed(byte[] key, RuntimeException failure) {
        if (patience == null || !isOutage(failure)) {
            throw failure;
        }
        bypassed.increment();
        begin(key, failure).readFailed();
    }

    /** Changes a key of a cache, or notes that it has to be removed. */
    void write(CacheScope scope, byte[] key, Runnable change) {
        int before = begun.get();
        if (noted(scope, key)) {
            return;
        }
        try {
            if (pendingClears.cover(key)) {
                hurried(change); // no read has found out whether the shard is there
            } else {
                change.run();
            }
            if (begun.get() != before && !noted(scope, key)) {
                scope.cache().remove(key);
            }
        } catch (RuntimeException e) {
            writeFailed(scope, key, e);
        }
    }

    /** Throws the exception of a change again, unless it says that the shard cannot be reached: then the key will be removed. */
    void writeFailed(CacheScope scope, byte[] key, RuntimeException failure) {
        if (patience == null || !isOutage(failure)) {
            throw failure;
        }
        Outage outage = begin(key, failure);
        while (!outage.note(scope, key) && !closed) {
            outage = begin(key, failure);
        }
    }

    /** As {@link #write}, for a value that was loaded: the caller waits no longer than for a read. */
    void fill(CacheScope scope, byte[] key, Runnable change) {
        write(scope, key, () -> hurried(change));
    }

    private void hurried(Runnable change) {
        if (patience == null) {
            change.run();
        } else {
            LockstepConnectionFactory.within(patience, () -> {
                change.run();
                return null;
            });
        }
    }

    /** As {@link #write}, for a change that the caller does not wait for. */
    CompletableFuture<Void> writeLater(CacheScope scope, byte[] key, Supplier<CompletableFuture<Void>> change) {
        int before = begun.get();
        if (noted(scope, key)) {
            return CompletableFuture.completedFuture(null);
        }
        CompletableFuture<Void> changed = change.get();
        if (patience != null && pendingClears.cover(key)) {
            changed = changed.copy().orTimeout(patience.toMillis(), TimeUnit.MILLISECONDS);
        }
        return changed.exceptionally(failure -> {
                    writeFailed(scope, key, runtime(failure));
                    return null;
                })
                .thenRun(() -> {
                    if (begun.get() != before) {
                        BlockingThreads.LATER.execute(
                                () -> write(scope, key, () -> scope.cache().remove(key)));
                    }
                });
    }

    private static RuntimeException runtime(Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        return cause instanceof RuntimeException known ? known : new CompletionException(cause);
    }

    /** Whether the key will be removed, in place of a change. */
    private boolean noted(CacheScope scope, byte[] key) {
        Outage outage = deferring(key);
        return outage != null && outage.note(scope, key);
    }

    /** As {@link #noted}, for a loaded value. The key stays if Redis turns out to have that value. */
    boolean deferFill(CacheScope scope, byte[] key, byte[] value) {
        Outage outage = deferring(key);
        return outage != null && outage.noteUnlessEqual(scope, key, value);
    }

    private @Nullable Outage deferring(byte[] key) {
        Outage outage = outageOf(key);
        return outage != null && !outage.takesWrites() && (outage.hasFailedCall() || outage.isInvalidated(key))
                ? outage
                : null;
    }

    /** Empties a scope now, or as soon as all shards can be reached. */
    void empty(CacheScope scope) {
        if (byShard.values().stream().noneMatch(Outage::hasFailedCall) && !pendingClears.has(scope)) {
            try {
                scope.cache().removeAll(scope);
                return;
            } catch (RuntimeException e) {
                if (patience == null || !isOutage(e)) {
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
    private Outage begin(byte[] key) {
        Outage known = outageOf(key);
        if (known != null) {
            return known;
        }
        String shard = shardOf(key);
        Outage outage = new Outage(factory, key, pendingClears);
        Outage earlier = byShard.putIfAbsent(shard, outage);
        if (earlier != null) {
            return earlier;
        }
        begun.incrementAndGet();
        endLater(shard, outage);
        return outage;
    }

    private Outage begin(byte[] key, RuntimeException failure) {
        Outage outage = begin(key);
        if (outage.callFailed()) {
            begun.incrementAndGet();
            log.warn(
                    "Caches do without {} until it can be reached; their values are loaded{}. {}",
                    describe(shardOf(key)),
                    factory.readsFromReplicas() ? " unless a replica has them" : "",
                    NestedExceptionUtils.getMostSpecificCause(failure).getMessage());
        }
        return outage;
    }

    private static String describe(String shard) {
        return shard.equals(ALL) ? "Redis" : "shard " + shard + " of Redis";
    }

    private void endLater(String shard, Outage outage) {
        Schedulers.boundedElastic().schedule(() -> end(shard, outage), RETRY_MILLIS, TimeUnit.MILLISECONDS);
    }

    private void end(String shard, Outage outage) {
        if (closed) {
            return;
        }
        try {
            outage.repair(begun::incrementAndGet);
        } catch (RuntimeException e) {
            if (isOutage(e) || closed || !factory.isRunning()) { // a stopped application may be started again
                endLater(shard, outage);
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
        return shard == null ? ALL : shard.name();
    }

    private @Nullable Shard ownerOf(byte[] key) {
        Topology topology = factory.lockstep().topology();
        return topology.shards().size() == 1 ? topology.shards().get(0) : topology.shardOf(KeySlot.of(key));
    }

    /** Whether a stored value only lacks its replicas. A call that would survive a dead primary must survive a dead replica. */
    boolean toleratesUnconfirmed(Throwable failure) {
        for (Throwable cause : Causes.of(failure)) {
            if (patience != null && cause instanceof NotDurableException) {
                if (!unconfirmedLogged.getAndSet(true)) {
                    log.warn("Caches store values that the replicas do not confirm. {}", cause.getMessage());
                }
                return true;
            }
        }
        return false;
    }

    /** Whether no server answered, as opposed to an error reply. */
    static boolean isOutage(Throwable failure) {
        for (Throwable cause : Causes.of(failure)) {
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
        List<String> left = pendingClears.names();
        if (!left.isEmpty()) {
            log.warn(
                    "The application ends before it could empty the caches {}. Clear them again when Redis is back",
                    left);
        }
    }
}
