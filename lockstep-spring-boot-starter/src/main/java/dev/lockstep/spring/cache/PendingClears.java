package dev.lockstep.spring.cache;

import dev.lockstep.spring.LockstepConnectionFactory;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.data.redis.RedisConnectionFailureException;
import reactor.core.scheduler.Schedulers;

/**
 * Retries cache clears that could not run at once, for example during an outage. Until a scope (a cache's entries under one key prefix) is
 * cleared, this process bypasses it. Thread-safe.
 */
final class PendingClears implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(PendingClears.class);
    private static final long OUTAGE_RETRY_MILLIS = 100;
    private static final long ERROR_RETRY_MILLIS = 2000;

    static final int MAX_SCOPES = 100_000;

    private final LockstepConnectionFactory factory;

    /** For each cache, the number of requests for each scope: a request that comes during a removal needs another removal. */
    private final Map<LockstepCache, Map<CacheScope, Long>> requestCounts = new HashMap<>();

    /** Prefix length to prefix to the number of pending scopes. Every cache read looks its key up here, without a lock. */
    private final Map<Integer, Map<String, Integer>> prefixesByLength = new ConcurrentHashMap<>();

    private final Set<LockstepCache> warned = ConcurrentHashMap.newKeySet();
    private volatile boolean closed;

    PendingClears(LockstepConnectionFactory factory) {
        this.factory = factory;
    }

    synchronized void checkCapacity(CacheScope scope) {
        if (!has(scope) && requestCounts.getOrDefault(scope.cache(), Map.of()).size() >= MAX_SCOPES) {
            throw capacityExceeded(scope);
        }
    }

    static RuntimeException capacityExceeded(CacheScope scope) {
        return new RedisConnectionFailureException(
                "Cannot update the cache '" + scope.cache().getName() + "' while Redis is unavailable: the"
                        + " limit of " + MAX_SCOPES
                        + " deferred cache clears has been reached. Retry when Redis is available again");
    }

    synchronized void add(CacheScope scope) {
        Map<CacheScope, Long> pending = requestCounts.computeIfAbsent(scope.cache(), any -> new LinkedHashMap<>());
        if (pending.merge(scope, 1L, Long::sum) == 1) {
            countPrefix(scope.prefix(), 1);
            if (pending.size() == 1) {
                new PendingClear(scope, 1).schedule(0);
            }
        }
    }

    /**
     * Completes or requeues a scope, and starts the cache's next removal. Each cache runs one removal at a time, so that many tenants do
     * not occupy all threads in an outage.
     *
     * @param servedRequests the scope's request count when the removal began; 0 if the removal failed
     */
    private synchronized void onRemovalEnded(CacheScope scope, long servedRequests) {
        Map<CacheScope, Long> pending = Objects.requireNonNull(requestCounts.get(scope.cache()));
        long requested = Objects.requireNonNull(pending.remove(scope));
        if (requested == servedRequests) {
            countPrefix(scope.prefix(), -1);
        } else {
            pending.put(scope, requested); // at the end, so that a busy or failing tenant does not starve the others
        }
        if (pending.isEmpty()) {
            requestCounts.remove(scope.cache());
            warned.remove(scope.cache());
            log.info(
                    "Caches are using Redis again: the deferred clear of the cache '{}' has completed",
                    scope.cache().getName());
        } else {
            Map.Entry<CacheScope, Long> next = pending.entrySet().iterator().next();
            new PendingClear(next.getKey(), next.getValue()).schedule(servedRequests == 0 ? ERROR_RETRY_MILLIS : 0);
        }
    }

    private void countPrefix(String prefix, int delta) {
        Map<String, Integer> prefixes =
                prefixesByLength.computeIfAbsent(prefix.length(), any -> new ConcurrentHashMap<>());
        prefixes.merge(prefix, delta, Integer::sum);
        if (prefixes.remove(prefix, 0) && prefixes.isEmpty()) {
            prefixesByLength.remove(prefix.length());
        }
    }

    synchronized boolean has(CacheScope scope) {
        return requestCounts.getOrDefault(scope.cache(), Map.of()).containsKey(scope);
    }

    /**
     * Whether the key has the prefix of a pending clear of any cache. Caches without prefixes share their entries, so the cache does not
     * matter.
     */
    boolean coversKey(byte[] key) {
        if (prefixesByLength.isEmpty()) {
            return false;
        }
        String text = CacheScope.textOf(key);
        return prefixesByLength.entrySet().stream()
                .anyMatch(group -> group.getKey() <= text.length()
                        && group.getValue().containsKey(text.substring(0, group.getKey())));
    }

    synchronized List<String> cacheNames() {
        return requestCounts.keySet().stream().map(LockstepCache::getName).toList();
    }

    @Override
    public void close() {
        closed = true;
    }

    /**
     * The removal of one scope's entries. Each step is scheduled separately, so that it does not hold up other tasks on the same thread.
     */
    private final class PendingClear {

        private final CacheScope scope;
        /** Runs one step of the removal, such as one SCAN page, and returns true after the last. */
        private final BooleanSupplier removal;

        private final long servedRequests;

        PendingClear(CacheScope scope, long servedRequests) {
            this.scope = scope;
            this.servedRequests = servedRequests;
            this.removal = scope.cache().removerOf(scope).incrementalRemoval();
        }

        void schedule(long delayMillis) {
            if (!closed) {
                Schedulers.boundedElastic().schedule(this::step, delayMillis, TimeUnit.MILLISECONDS);
            }
        }

        private void step() {
            try {
                if (removal.getAsBoolean()) {
                    // Also drop the entries from the in-process cache.
                    scope.cache().evictAllNear(scope);
                    onRemovalEnded(scope, servedRequests);
                } else {
                    schedule(0);
                }
            } catch (RuntimeException e) {
                onFailure(e);
            }
        }

        private void onFailure(RuntimeException failure) {
            boolean outage = OutageTracker.isOutage(failure);
            if (!outage && !closed && factory.isRunning() && warned.add(scope.cache())) {
                log.warn(
                        "Cannot clear the cache '{}'. This process bypasses the cache and keeps retrying. Cause: {}",
                        scope.cache().getName(),
                        NestedExceptionUtils.getMostSpecificCause(failure).getMessage());
            }
            if (outage) {
                schedule(OUTAGE_RETRY_MILLIS);
            } else {
                onRemovalEnded(scope, 0);
            }
        }
    }
}
