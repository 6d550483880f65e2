package dev.lockstep.spring.cache;

import dev.lockstep.spring.LockstepConnectionFactory;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.core.NestedExceptionUtils;
import reactor.core.scheduler.Schedulers;

/** The caches that could not be cleared at once. This process bypasses them until it has cleared them. Thread-safe. */
final class PendingClears implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(PendingClears.class);
    private static final long AFTER_OUTAGE_MILLIS = 100;
    private static final long AFTER_ERROR_MILLIS = 2000;

    private final LockstepConnectionFactory factory;

    /** The number of requests for each cache: a request that comes during a removal needs another removal. */
    private final Map<LockstepCache, Long> demanded = new ConcurrentHashMap<>();

    private volatile boolean closed;

    PendingClears(LockstepConnectionFactory factory) {
        this.factory = factory;
    }

    void add(LockstepCache cache) {
        if (demanded.merge(cache, 1L, Long::sum) == 1) {
            new PendingClear(cache).later(0);
        }
    }

    boolean has(LockstepCache cache) {
        return demanded.containsKey(cache);
    }

    /** Decides by the key, since caches without prefixes share their entries. */
    boolean cover(byte[] key) {
        return !demanded.isEmpty() && demanded.keySet().stream().anyMatch(cache -> cache.mayHave(key));
    }

    List<String> names() {
        return demanded.keySet().stream().map(LockstepCache::getName).toList();
    }

    @Override
    public void close() {
        closed = true;
    }

    /** Each step is a task of its own, since other tasks may queue on the same thread. */
    private final class PendingClear {

        private final LockstepCache cache;
        private BooleanSupplier removal;
        private long serves = 1;
        private boolean warned;

        PendingClear(LockstepCache cache) {
            this.cache = cache;
            this.removal = cache.removal();
        }

        void later(long millis) {
            if (!closed) {
                Schedulers.boundedElastic().schedule(this::step, millis, TimeUnit.MILLISECONDS);
            }
        }

        private void step() {
            try {
                if (removal.getAsBoolean()) {
                    cache.forgetAll();
                    if (demanded.remove(cache, serves)) {
                        log.info("Caches use Redis again for {}, which has been emptied", cache.getName());
                        return;
                    }
                    serves = demanded.getOrDefault(cache, serves);
                    removal = cache.removal();
                }
                later(0);
            } catch (RuntimeException e) {
                failed(e);
            }
        }

        private void failed(RuntimeException failure) {
            boolean outage = Outages.isOutage(failure);
            if (!outage && !warned && !closed && factory.isRunning()) {
                warned = true;
                log.warn(
                        "The cache {} cannot be emptied: {}. This process loads its values and tries again until the cause is gone",
                        cache.getName(),
                        NestedExceptionUtils.getMostSpecificCause(failure).getMessage());
            }
            later(outage ? AFTER_OUTAGE_MILLIS : AFTER_ERROR_MILLIS);
        }
    }
}
