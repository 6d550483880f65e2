package dev.lockstep.spring.internal.database.eviction;

import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.spring.internal.database.group.CacheGroup;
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

/** Decides when an eviction runs: with the thread's Spring transaction, at once, or as soon as its cache is open. */
public final class Evictor {

    private static final Logger log = LoggerFactory.getLogger(Evictor.class);

    private Evictor() {}

    /** @param key the application's key; null for the whole cache */
    public static void request(Eviction eviction, @Nullable Object key) {
        NestedEntry.forgetAll();
        CacheGroup group = eviction.group();
        TransactionChanges changes = TransactionChanges.currentOrRegister();
        CachedCall call = CachedCall.current();
        if (call != null && !call.isAsync()) {
            repeatIfTooEarlyOrLate(call, eviction, changes != null);
        }
        if (changes != null) {
            try {
                changes.add(eviction);
                if (call == null || !call.isFailing()) {
                    changes.addForRollback(eviction);
                }
                // A routing DataSource may run its own transaction, which Spring's commit and rollback do not control.
                group.source().evictInExternalTransaction(eviction);
            } catch (DataAccessResourceFailureException e) {
                changes.failCommit(e);
                throw e;
            }
        } else if (group.opener.getOrNull() != null) {
            evictUnlessAlreadyFailed(eviction, key, call);
        } else {
            group.opener.openAsync().thenRun(() -> evictNow(eviction, null)).whenComplete((done, failure) -> {
                if (failure != null) {
                    eviction.logFailure(failure);
                }
            });
        }
    }

    /**
     * Schedules a second eviction for the end of the method, in two cases. Without a transaction, {@code beforeInvocation} evicts before
     * the method's changes. In a transaction at soon-equal, the eviction waits for the caller's commit, although the method may commit its
     * own transaction earlier.
     */
    private static void repeatIfTooEarlyOrLate(CachedCall call, Eviction eviction, boolean inTransaction) {
        if (inTransaction ? !eviction.group().isSoonEqual() : call.hasRun()) {
            return;
        }
        call.runAtEnd(() -> {
            try {
                if ((!inTransaction || call.hasCommitted())
                        && eviction.group().opener.getOrNull() != null) {
                    evictNow(eviction, call);
                }
            } catch (RuntimeException e) {
                eviction.logFailure(e);
            }
        });
    }

    /**
     * Evicts now, unless the same eviction has just failed this call. {@code FailureEvictor} repeats the evictions of a failed method,
     * which would wait for Redis a second time.
     */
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

    /** @param call the annotated call that waits for near caches when it ends; null to wait here */
    private static void evictNow(Eviction eviction, @Nullable CachedCall call) {
        CacheGroup group = eviction.group();
        if (!group.source().evictInExternalTransaction(eviction)) {
            if (group.isSoonEqual()) {
                group.retrier.evict(List.of(eviction));
            } else if (call == null || call.isAsync()) {
                eviction.toChanges().committed();
            } else {
                Duration wait = eviction.toChanges().invalidateCommitted();
                // An evicted key is gone from this process at once, and an early eviction is repeated at the end.
                if (call.hasRun() || eviction.keys() == null) {
                    call.delayBy(wait);
                }
            }
        }
        eviction.evictPlain();
    }
}
