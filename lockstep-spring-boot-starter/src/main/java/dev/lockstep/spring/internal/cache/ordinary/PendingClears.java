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
 * Runs cache clears in the background, and retries them until they succeed. A clear comes here if its caller cannot wait: on an event loop
 * ({@link #add}), or during an outage ({@link #defer}). Until a scope is cleared, this process bypasses its entries, except for those that
 * it has put since. A <em>removal</em> is one attempt to delete a scope's entries; a clear may need several. Thread-safe.
 */
final class PendingClears implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(PendingClears.class);
    private static final long OUTAGE_RETRY_MILLIS = 100;
    private static final long ERROR_RETRY_MILLIS = 2000;

    static final int MAX_SCOPES = 100_000;

    private final LockstepConnectionFactory factory;

    /** The queue of each cache. It runs one removal at a time, so that many tenants do not occupy all threads in an outage. */
    private final Map<LockstepCache, Map<CacheScope, Clear>> queues = new HashMap<>();

    /** The same clears, by the length of their prefix and then by the prefix. Every cache call looks its key up here, without a lock. */
    private final Map<Integer, Map<String, List<Clear>>> byPrefix = new ConcurrentHashMap<>();

    /** The caches whose queue has been held up by a failure. */
    private final Set<LockstepCache> deferred = ConcurrentHashMap.newKeySet();

    private final Set<LockstepCache> warned = ConcurrentHashMap.newKeySet();
    /** Completes when all queues are empty. A shutdown waits for it. */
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
            clear.start(/* delayMillis= */ 0);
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
        if (prefixes.remove(prefix, List.of()) && prefixes.isEmpty()) { // removes the prefix only if its list is empty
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

    /** The clears whose prefix matches the key. They may be of any cache, since caches without a prefix share their entries. */
    private Stream<Clear> clearsOf(byte[] key) {
        String text = CacheScope.textOf(key);
        return byPrefix.entrySet().stream()
                .filter(group -> group.getKey() <= text.length())
                .flatMap(group -> group.getValue().getOrDefault(text.substring(0, group.getKey()), List.of()).stream());
    }

    /**
     * Wraps a put, so that the clears that are pending when it is sent do not delete its value.
     *
     * @param isStored whether a result means that the put has replaced the entry
     */
    <T> CacheCommand<T> sparedByClears(byte[] key, CacheCommand<T> put, Predicate<@Nullable T> isStored) {
        return timeout -> {
            if (byPrefix.isEmpty()) {
                return put.send(timeout);
            }
            CompletableFuture<Boolean> outcome = new CompletableFuture<>();
            clearsOf(key).forEach(clear -> clear.laterPuts.add(key, outcome));
            return CompletableFuture.completedFuture(put) // so that the outcome is also completed if send() throws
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
                boolean wasLastStep = removal.getAsBoolean();
                if (wasLastStep) {
                    scope.cache().evictAllNear(scope);
                    // A spared put that has failed may have left an old entry, so the removal must run again.
                    onRemovalEnded(this, /* isComplete= */ laterPuts.awaitSpared(), /* pauseMillis= */ 0);
                } else {
                    schedule(removal, /* delayMillis= */ 0);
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
                onRemovalEnded(this, /* isComplete= */ false, ERROR_RETRY_MILLIS);
            }
        }
    }
}
