package dev.lockstep.spring.internal.database.group;

import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.Namespace;
import dev.lockstep.spring.internal.database.key.ResolvedKey;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.scheduler.Schedulers;

/**
 * Runs those evictions of a group that come after a transaction's end: all of a soon-equal cache, and any after a rollback. The caller
 * could do nothing about a failure, so a failed eviction stays <em>pending</em>, and is retried in the background. Thread-safe.
 */
public final class EvictionRetrier implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(EvictionRetrier.class);

    private static final long RETRY_MILLIS = 100;
    private static final Duration ROLLBACK_TIMEOUT = Duration.ofMillis(250);
    private static final int BATCH_SIZE = 500;
    /** Beyond this, the whole group is cleared instead. */
    private static final int MAX_PENDING_KEYS = 100_000;

    /** One key of a namespace, or the whole namespace if the key is null. */
    private record Target(String namespace, @Nullable String key) {}

    /** Compared by identity, so that a retry in flight does not complete a later eviction of the same target. */
    private static final class Pending {
        final Eviction eviction;

        Pending(Eviction eviction) {
            this.eviction = eviction;
        }
    }

    private final CacheGroup group;
    private final Supplier<Duration> timeout;
    private final Map<Target, Pending> pending = new ConcurrentHashMap<>();
    private final AtomicBoolean retrying = new AtomicBoolean();
    private volatile boolean closed;

    /** @param timeout how long a caller waits for Redis */
    public EvictionRetrier(CacheGroup group, Supplier<Duration> timeout) {
        this.group = group;
        this.timeout = timeout;
    }

    public void evict(Collection<Eviction> evictions) {
        evict(evictions, timeout.get());
    }

    /** Waits for Redis only briefly: no row has changed, so the eviction is not worth waiting for a failover. */
    public void evictAfterRollback(Collection<Eviction> evictions) {
        evict(evictions, ROLLBACK_TIMEOUT);
    }

    private void evict(Collection<Eviction> evictions, Duration wait) {
        if (tryEvict(evictions, wait)) {
            return;
        }
        if (pending.size() < MAX_PENDING_KEYS) {
            evictions.forEach(this::defer);
        } else {
            defer(group.rootResolver().evictionOfAllPrefixes());
        }
        if (retrying.compareAndSet(false, true)) {
            log.warn(
                    "Cannot evict from the cache '{}'; retrying in the background until Redis accepts the evictions",
                    group.pattern);
            scheduleRetry();
        }
    }

    /** Whether Redis may hold a value of this key that this process has failed to evict. */
    public boolean isPending(ResolvedKey key) {
        if (pending.isEmpty()) {
            return false;
        }
        Namespace namespace = key.namespace();
        return pending.containsKey(new Target(namespace.name(), key.text()))
                || pending.containsKey(new Target(namespace.name(), null))
                || namespace.parents().stream().anyMatch(parent -> pending.containsKey(new Target(parent, null)));
    }

    private boolean tryEvict(Collection<Eviction> evictions, Duration wait) {
        Changes changes = new Changes();
        evictions.forEach(eviction -> eviction.addTo(changes, group.readThrough()));
        return changes.tryAfterwards(wait);
    }

    private void defer(Eviction eviction) {
        for (Namespace namespace : eviction.namespaces()) {
            List<Object> keys = eviction.keys();
            if (keys == null) {
                pending.put(new Target(namespace.name(), null), new Pending(eviction.restrictTo(namespace, null)));
            } else {
                keys.forEach(key -> pending.put(
                        new Target(namespace.name(), key.toString()),
                        new Pending(eviction.restrictTo(namespace, key))));
            }
        }
    }

    private void scheduleRetry() {
        Schedulers.boundedElastic().schedule(this::retry, RETRY_MILLIS, TimeUnit.MILLISECONDS);
    }

    private void retry() {
        if (closed) {
            return;
        }
        if (!tryDrain()) {
            scheduleRetry();
            return;
        }
        log.info("The deferred evictions from the cache '{}' have completed", group.pattern);
        retrying.set(false);
        // An eviction that failed since tryDrain() still saw the flag set, and so has scheduled no retry.
        if (!pending.isEmpty() && retrying.compareAndSet(false, true)) {
            scheduleRetry();
        }
    }

    /** Runs all pending evictions, and returns false at the first batch that fails. */
    private boolean tryDrain() {
        while (!pending.isEmpty()) {
            List<Map.Entry<Target, Pending>> batch =
                    pending.entrySet().stream().limit(BATCH_SIZE).toList();
            if (!tryEvict(batch.stream().map(entry -> entry.getValue().eviction).toList(), timeout.get())) {
                return false;
            }
            batch.forEach(entry -> pending.remove(entry.getKey(), entry.getValue()));
        }
        return true;
    }

    @Override
    public void close() {
        closed = true;
        if (!tryDrain()) {
            log.warn(
                    "The application is shutting down with deferred evictions from the cache '{}'. Stale values"
                            + " remain until they expire, unless you clear the cache when Redis is available again",
                    group.pattern);
        }
    }
}
