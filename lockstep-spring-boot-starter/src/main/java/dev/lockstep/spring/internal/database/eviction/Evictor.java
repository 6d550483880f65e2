package dev.lockstep.spring.internal.database.eviction;

import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.spring.internal.database.group.CacheGroup;
import dev.lockstep.spring.internal.database.group.CacheOpener;
import dev.lockstep.spring.internal.database.group.Eviction;
import dev.lockstep.spring.internal.database.load.CachedCall;
import dev.lockstep.spring.internal.database.load.NestedEntry;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.dao.DataAccessResourceFailureException;

/** Decides when an eviction runs: with the thread's Spring transaction if there is one, otherwise at once or when its cache is open. */
public final class Evictor {

    private static final Logger log = LoggerFactory.getLogger(Evictor.class);

    private Evictor() {}

    /** @param key the application's key, or null for a clear; it only serves to recognize a repetition of this eviction */
    public static void request(Eviction eviction, @Nullable Object key) {
        NestedEntry.forgetAll(); // a running load must not reuse what nested calls read before this change
        CacheOpener opener = eviction.group().opener;
        TransactionChanges changes = TransactionChanges.currentOrRegister();
        CachedCall call = CachedCall.current();
        if (call != null && !call.isAsync()) {
            repeatAtEndIfNeeded(call, eviction, /* inTransaction= */ changes != null);
        }
        if (changes != null) {
            addToTransaction(changes, eviction, call);
        } else if (opener.getOrNull() != null) {
            evictUnlessAlreadyFailed(eviction, key, call);
        } else {
            opener.openAsync().thenRun(() -> evictNow(eviction, null)).whenComplete((done, failure) -> {
                if (failure != null) {
                    eviction.logFailure(failure);
                }
            });
        }
    }

    private static void addToTransaction(TransactionChanges changes, Eviction eviction, @Nullable CachedCall call) {
        try {
            changes.add(eviction);
            if (call == null || !call.isFailing()) { // a failed method's evictions matter only if it commits anyway
                changes.addForRollback(eviction);
            }
            // A routing DataSource may run its own transaction, which Spring's commit and rollback do not control.
            eviction.group().source().evictInExternalTransaction(eviction);
        } catch (DataAccessResourceFailureException e) {
            changes.failCommit(e);
            throw e;
        }
    }

    private static void repeatAtEndIfNeeded(CachedCall call, Eviction eviction, boolean inTransaction) {
        // Without a transaction, @CacheEvict(beforeInvocation = true) evicts before the method's changes.
        boolean isTooEarly = !inTransaction && !call.hasRun();
        // A soon-equal eviction waits for the caller's commit, but the method may commit its own transaction earlier.
        boolean mayBeTooLate = inTransaction && eviction.group().isSoonEqual();
        if (!isTooEarly && !mayBeTooLate) {
            return;
        }
        call.runAtEnd(() -> {
            try {
                if ((isTooEarly || call.hasCommitted())
                        && eviction.group().opener.getOrNull() != null) {
                    evictNow(eviction, call);
                }
            } catch (RuntimeException e) {
                eviction.logFailure(e);
            }
        });
    }

    /** A failed eviction fails its method, whose evictions {@code FailureEvictor} then repeats. That must not wait for Redis again. */
    private static void evictUnlessAlreadyFailed(Eviction eviction, @Nullable Object key, @Nullable CachedCall call) {
        Object id = Arrays.asList(eviction.cacheName(), eviction.namespaces(), key);
        if (call != null && call.failsBecauseOf(id)) {
            return;
        }
        try {
            evictNow(eviction, call);
        } catch (RuntimeException e) {
            log.error(
                    "Cannot evict an entry of the cache '{}'; it may be stale until it expires. The method call"
                            + " fails, but its committed changes remain. Cause: {}",
                    eviction.cacheName(),
                    e.getMessage() == null ? e.toString() : e.getMessage());
            if (call != null) {
                call.onEvictionFailed(id);
            }
            if (e instanceof NoPrimaryException) { // its own text says that the call is safe to repeat
                throw new NoPrimaryException("Cannot evict an entry of the cache '" + eviction.cacheName()
                        + "': Redis has no primary. The method's changes are committed, so do not retry the call. Evict"
                        + " the entry when Redis is available again, or let it expire");
            }
            throw e;
        }
    }

    /** @param call the annotated call, which takes over the wait for other processes' near caches; null to wait here */
    private static void evictNow(Eviction eviction, @Nullable CachedCall call) {
        CacheGroup group = eviction.group();
        boolean isDone = group.source().evictInExternalTransaction(eviction);
        if (!isDone) {
            if (group.isSoonEqual()) {
                group.retrier.evict(List.of(eviction));
            } else if (call == null || call.isAsync()) {
                eviction.toChanges().committed(); // evicts, and waits for near caches
            } else {
                Duration nearCacheWait = eviction.toChanges().invalidateCommitted();
                // Before the method, only a clear must wait. Single keys are gone from this process's near cache at
                // once, and are evicted again at the end of the call.
                boolean isClear = eviction.keys() == null;
                if (call.hasRun() || isClear) {
                    call.delayBy(nearCacheWait);
                }
            }
        }
        eviction.evictPlain();
    }
}
