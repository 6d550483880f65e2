package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.spring.LockstepConnectionFactory;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.data.redis.RedisConnectionFailureException;
import reactor.core.scheduler.Schedulers;

/**
 * Runs the cache clears that their callers cannot wait for, on an event loop or in an outage, and retries them until they succeed. Until a
 * scope (a cache's entries under one key prefix) is cleared, this process bypasses it, except for the entries that it has put since.
 * Thread-safe.
 */
final class PendingClears implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(PendingClears.class);
    private static final long OUTAGE_RETRY_MILLIS = 100;
    private static final long ERROR_RETRY_MILLIS = 2000;

    static final int MAX_SCOPES = 100_000;

    private final LockstepConnectionFactory factory;

    /** The queue of each cache. It runs one removal at a time, so that many tenants do not occupy all threads in an outage. */
    private final Map<LockstepCache, Map<CacheScope, Clear>> queues = new HashMap<>();

    /** Prefix length to prefix to its clears. Every cache call looks its key up here, without a lock. */
    private final Map<Integer, Map<String, List<Clear>>> byPrefix = new ConcurrentHashMap<>();

    /** The caches whose queue has been held up by a failure. */
    private final Set<LockstepCache> deferred = ConcurrentHashMap.newKeySet();

    private final Set<LockstepCache> warned = ConcurrentHashMap.newKeySet();
    private CompletableFuture<@Nullable Void> drained = new CompletableFuture<>();
    private volatile boolean closed;

    PendingClears(LockstepConnectionFactory factory) {
        this.factory = factory;
    }

    synchronized void checkCapacity(CacheScope scope) {
        if (!has(scope) && queues.getOrDefault(scope.cache(), Map.of()).size() >= MAX_SCOPES) {
            throw capacityExceeded(scope);
        }
    }

    static RuntimeException capacityExceeded(CacheScope scope) {
        return new RedisConnectionFailureException(
                "Cannot update the cache '" + scope.cache().getName() + "' while Redis is unavailable: the"
                        + " limit of " + MAX_SCOPES
                        + " deferred cache clears has been reached. Retry when Redis is available again");
    }

    /** Adds a clear that a failure has prevented. */
    synchronized void defer(CacheScope scope) {
        deferred.add(scope.cache());
        add(scope);
    }

    synchronized void add(CacheScope scope) {
        if (queues.isEmpty()) {
            drained = new CompletableFuture<>();
            factory.client().delayStopUntil(drained);
        }
        Map<CacheScope, Clear> queue = queues.computeIfAbsent(scope.cache(), any -> new LinkedHashMap<>());
        Clear clear = queue.get(scope);
        if (clear != null) {
            clear.laterPuts.reset();
            clear.isRequestedAgain = true;
            return;
        }
        clear = new Clear(scope);
        queue.put(scope, clear);
        byPrefix.computeIfAbsent(scope.prefix().length(), any -> new ConcurrentHashMap<>())
                .computeIfAbsent(scope.prefix(), any -> new CopyOnWriteArrayList<>())
                .add(clear);
        if (queue.size() == 1) {
            clear.start(0);
        }
    }

    /** Completes or requeues a clear, and starts the cache's next removal. */
    private synchronized void onRemovalEnded(Clear clear, boolean isComplete, long pauseMillis) {
        LockstepCache cache = clear.scope.cache();
        Map<CacheScope, Clear> queue = Objects.requireNonNull(queues.get(cache));
        queue.remove(clear.scope);
        if (isComplete && !clear.isRequestedAgain) {
            removePrefix(clear);
        } else {
            queue.put(clear.scope, clear); // at the end, so that a busy or failing tenant does not starve the others
        }
        if (!queue.isEmpty()) {
            queue.values().iterator().next().start(pauseMillis);
            return;
        }
        queues.remove(cache);
        warned.remove(cache);
        if (deferred.remove(cache)) {
            log.info(
                    "Caches are using Redis again: the deferred clear of the cache '{}' has completed",
                    cache.getName());
        }
        if (queues.isEmpty()) {
            drained.complete(null);
        }
    }

    private void removePrefix(Clear clear) {
        String prefix = clear.scope.prefix();
        Map<String, List<Clear>> prefixes = Objects.requireNonNull(byPrefix.get(prefix.length()));
        Objects.requireNonNull(prefixes.get(prefix)).remove(clear);
        if (prefixes.remove(prefix, List.of()) && prefixes.isEmpty()) {
            byPrefix.remove(prefix.length());
        }
    }

    private synchronized boolean has(CacheScope scope) {
        return queues.getOrDefault(scope.cache(), Map.of()).containsKey(scope);
    }

    /** Whether a clear of this scope is waiting for Redis. */
    boolean isDeferred(CacheScope scope) {
        return deferred.contains(scope.cache()) && has(scope);
    }

    /** Whether Redis may still hold an entry of this key that a pending clear is to delete. */
    boolean coversKey(byte[] key) {
        return !byPrefix.isEmpty() && clearsOf(key).anyMatch(clear -> !clear.laterPuts.isStored(key));
    }

    /** The clears of all caches, since those without a prefix share their entries. */
    private Stream<Clear> clearsOf(byte[] key) {
        String text = CacheScope.textOf(key);
        return byPrefix.entrySet().stream()
                .filter(group -> group.getKey() <= text.length())
                .flatMap(group -> group.getValue().getOrDefault(text.substring(0, group.getKey()), List.of()).stream());
    }

    /**
     * Returns a put whose value outlasts the clears that are pending when it is sent.
     *
     * @param isStored whether a result means that the put has replaced the entry
     */
    <T> CacheCommand<T> spare(byte[] key, CacheCommand<T> put, Predicate<@Nullable T> isStored) {
        return timeout -> {
            if (byPrefix.isEmpty()) {
                return put.send(timeout);
            }
            CompletableFuture<Boolean> outcome = new CompletableFuture<>();
            clearsOf(key).forEach(clear -> clear.laterPuts.add(key, outcome));
            return CompletableFuture.completedFuture(put)
                    .thenCompose(command -> command.send(timeout))
                    .whenComplete((result, failure) -> outcome.complete(failure == null && isStored.test(result)));
        };
    }

    synchronized List<String> cacheNames() {
        return queues.keySet().stream().map(LockstepCache::getName).toList();
    }

    @Override
    public void close() {
        closed = true;
    }

    /** The clear of one scope. Each step is scheduled separately, so that it does not hold up other tasks on the same thread. */
    private final class Clear {

        private final CacheScope scope;
        private final LaterPuts laterPuts = new LaterPuts();

        /** A request that comes during a removal needs another removal. Guarded by the enclosing instance. */
        private boolean isRequestedAgain;

        Clear(CacheScope scope) {
            this.scope = scope;
        }

        void start(long delayMillis) {
            isRequestedAgain = false;
            schedule(scope.cache().removerOf(scope).incrementalRemoval(laterPuts), delayMillis);
        }

        private void schedule(BooleanSupplier removal, long delayMillis) {
            if (!closed) {
                Schedulers.boundedElastic().schedule(() -> step(removal), delayMillis, TimeUnit.MILLISECONDS);
            }
        }

        private void step(BooleanSupplier removal) {
            try {
                if (removal.getAsBoolean()) {
                    scope.cache().evictAllNear(scope);
                    onRemovalEnded(this, laterPuts.awaitSpared(), 0);
                } else {
                    schedule(removal, 0);
                }
            } catch (RuntimeException e) {
                deferred.add(scope.cache());
                if (OutageTracker.isOutage(e)) {
                    schedule(removal, OUTAGE_RETRY_MILLIS);
                    return;
                }
                if (!closed && factory.isRunning() && warned.add(scope.cache())) {
                    log.warn(
                            "Cannot clear the cache '{}'. This process bypasses the cache and keeps retrying. Cause: {}",
                            scope.cache().getName(),
                            OutageTracker.reasonOf(e));
                }
                onRemovalEnded(this, false, ERROR_RETRY_MILLIS);
            }
        }
    }
}
