package dev.lockstep.spring.internal.database.load;

import dev.lockstep.spring.internal.cache.common.BeanMethod;
import dev.lockstep.spring.internal.database.group.CacheGroup;
import dev.lockstep.spring.internal.database.key.ResolvedKey;
import dev.lockstep.spring.internal.support.Waits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.DataAccessResourceFailureException;

/**
 * The thread-local context of one call of a method with cache annotations. Spring looks up a value, calls the method, and puts the result;
 * but it does not tell the cache which operations belong together, nor whether a put stores a loaded or a changed value. This class records
 * that. Nested calls form a stack.
 *
 * <p>Each miss adds a {@link PendingLoad}, and the matching put takes it out again. Loads that start at the application's own
 * {@code Cache.get} belong to no call; {@link ManualLoad} keeps those per thread. A call also records whether its method reached the
 * database, committed or failed. That decides which evictions must be made or repeated at its end.
 *
 * <p>The calling thread uses it, and so does the thread that completes an asynchronous result.
 */
public final class CachedCall {

    private static final ThreadLocal<@Nullable CachedCall> CURRENT = new ThreadLocal<>();

    private final @Nullable CachedCall outer;
    private final Thread thread = Thread.currentThread();
    private final @Nullable BeanMethod method;
    /** What the method or the loader gets from its caller. */
    private final @Nullable Object[] arguments;

    private final boolean putsLoadedValues;
    private final boolean requiresNew;
    /** The cache misses of this call whose values have not been stored yet. */
    private final List<PendingLoad> loads = new ArrayList<>(1);

    private final List<Runnable> endActions = new ArrayList<>(0);
    /** Identifies the last eviction that threw during this call; null if none did. */
    private @Nullable Object failedEviction;

    /** When the near caches of all processes will have dropped what this call has evicted; null if there is nothing to wait for. */
    private @Nullable Long nearCachesClearAtNanos;

    private boolean hadConnection;
    private boolean lackedConnection;
    private boolean failing;
    private boolean inMethodBody;
    private boolean hasRun;
    private boolean committed;
    private boolean rolledBack;
    private volatile boolean async;
    private boolean expectsPut;
    /** One for the calling thread, plus one for a pending asynchronous result. */
    private int referenceCount = 1;

    private CachedCall(
            @Nullable CachedCall outer,
            @Nullable BeanMethod method,
            @Nullable Object[] arguments,
            boolean putsLoadedValues,
            boolean requiresNew) {
        this.method = method;
        this.arguments = arguments;
        this.outer = outer;
        this.putsLoadedValues = putsLoadedValues;
        this.requiresNew = requiresNew;
    }

    /**
     * Begins the call of an annotated method.
     *
     * @param putsLoadedValues whether a put stores a loaded value, as opposed to a {@code @CachePut}
     * @param requiresNew whether the method suspends the current transaction for one of its own
     */
    public static CachedCall begin(
            @Nullable BeanMethod method, @Nullable Object[] arguments, boolean putsLoadedValues, boolean requiresNew) {
        CachedCall call = new CachedCall(CURRENT.get(), method, arguments, putsLoadedValues, requiresNew);
        CURRENT.set(call);
        return call;
    }

    /** Begins a call in which the cache itself runs the loader. */
    public static CachedCall beginLoading(Object key, Object loader) {
        CachedCall enclosing = current();
        if (enclosing == null) {
            Object[] inputs = {key, loader}; // in place of arguments, these are searched for old JPA entities
            return begin(/* method= */ null, inputs, /* putsLoadedValues= */ true, /* requiresNew= */ false);
        }
        enclosing.awaitEvictions();
        return begin(enclosing.method, enclosing.arguments, /* putsLoadedValues= */ true, enclosing.requiresNew);
    }

    public void end() {
        CURRENT.set(outer);
        if (outer == null) {
            CURRENT.remove();
        }
        release();
        endActions.forEach(Runnable::run);
        awaitEvictions();
    }

    /** Notes that near caches need this long to drop an evicted key. {@link #awaitEvictions} then waits once for all such evictions. */
    public void delayBy(Duration wait) {
        long nowNanos = System.nanoTime();
        if (nearCachesClearAtNanos == null || nowNanos + wait.toNanos() - nearCachesClearAtNanos > 0) {
            nearCachesClearAtNanos = nowNanos + wait.toNanos();
        }
    }

    /** Waits for near caches. Call it before the call reads a cache, runs its method or returns. */
    public void awaitEvictions() {
        if (nearCachesClearAtNanos != null) {
            Waits.sleepUninterruptibly(nearCachesClearAtNanos - System.nanoTime());
            nearCachesClearAtNanos = null;
        }
    }

    /** Registers an action for the end of the call, on the calling thread. It must not throw. */
    public void runAtEnd(Runnable action) {
        endActions.add(action);
    }

    public void onEvictionFailed(Object eviction) {
        failedEviction = eviction;
    }

    /** Records that the current call ends with an exception. Spring evicts nothing after that. */
    public static void markFailing() {
        CachedCall call = CURRENT.get();
        if (call != null) {
            call.failing = true;
        }
    }

    public boolean isFailing() {
        return failing;
    }

    /** Whether the call is ending with an exception after this eviction failed. */
    public boolean failsBecauseOf(Object eviction) {
        return failing && eviction.equals(failedEviction);
    }

    /** Whether the method's own code has ended. */
    public boolean hasRun() {
        return hasRun;
    }

    /** Whether the method has committed something by itself, whatever becomes of its caller's transaction. */
    public boolean hasCommitted() {
        return committed;
    }

    /** Records that the method runs outside of its caller's transaction, so that each statement commits. */
    public void markAutocommitted() {
        committed = true;
    }

    /** The call on whose behalf Spring is accessing caches now; null if the application uses a cache directly. */
    public static @Nullable CachedCall current() {
        CachedCall call = CURRENT.get();
        return call == null || call.inMethodBody ? null : call;
    }

    /** The code of the application that loads or changes a value. */
    public interface MethodBody<T extends @Nullable Object, E extends Throwable> {
        T run() throws E;
    }

    /** Runs the method's body, and repeats it while a load requires that, for example because a replica answered. */
    public static <T extends @Nullable Object, E extends Throwable> T runWithRetries(MethodBody<T, E> body) throws E {
        CachedCall call = CURRENT.get();
        if (call == null) {
            return body.run();
        }
        call.awaitEvictions();
        while (true) {
            T result;
            call.inMethodBody = true;
            try {
                result = body.run();
            } catch (DataAccessResourceFailureException e) {
                throw e; // no retry: a nested load may already have searched the pool for a connection to the primary
            } catch (Throwable e) {
                if (call.endRun(/* failed= */ true)) {
                    continue;
                }
                throw e;
            } finally {
                call.inMethodBody = false;
                call.hasRun = true;
            }
            boolean mustRunAgain = call.endRun(/* failed= */ false);
            if (!mustRunAgain) {
                return result;
            }
        }
    }

    /** Has each load check the run that has ended. If one demands another run, restarts all and returns true. */
    private boolean endRun(boolean failed) {
        List<PendingLoad> all = loads();
        boolean again = false;
        for (PendingLoad load : all) {
            again |= load.endRun(failed);
        }
        if (again) {
            all.forEach(PendingLoad::restart);
        }
        return again;
    }

    private synchronized List<PendingLoad> loads() {
        return List.copyOf(loads);
    }

    /** Null if the application has called the cache directly. */
    public @Nullable BeanMethod method() {
        return method;
    }

    public @Nullable Object[] arguments() {
        return arguments;
    }

    public boolean putsLoadedValues() {
        return putsLoadedValues;
    }

    public boolean requiresNewTransaction() {
        return requiresNew;
    }

    /** Whether this thread is loading this key already, and would wait for itself. */
    public static boolean isLoading(CacheGroup group, ResolvedKey key) {
        for (CachedCall call = CURRENT.get(); call != null; call = call.outer) {
            if (call.find(group, key) != null) {
                return true;
            }
        }
        return false;
    }

    /** Whether this thread has any load whose connections must be tracked. */
    public static boolean isLoading() {
        for (CachedCall call = CURRENT.get(); call != null; call = call.outer) {
            synchronized (call) {
                if (!call.loads.isEmpty()) {
                    return true;
                }
            }
        }
        return ManualLoad.isPending();
    }

    /** The loads whose methods or loaders this thread is running now, so that what it reads may become part of their values. */
    public static List<PendingLoad> runningLoads() {
        List<PendingLoad> running = new ArrayList<>(0);
        for (CachedCall call = CURRENT.get();
                call != null && call.thread == Thread.currentThread();
                call = call.outer) {
            if (call.inMethodBody) {
                running.addAll(call.loads());
            }
        }
        return running;
    }

    /** Visits every load of this thread, manual ones too. A thread that only completes another thread's call skips that call's loads. */
    public static void forEachLoad(Consumer<PendingLoad> action) {
        for (CachedCall call = CURRENT.get();
                call != null && call.thread == Thread.currentThread();
                call = call.outer) {
            call.loads().forEach(action);
        }
        ManualLoad.forEach(action);
    }

    /** Records that a transaction of this thread is about to end. */
    public static void onTransactionEnding(boolean commits) {
        for (CachedCall call = CURRENT.get(); call != null; call = call.outer) {
            call.committed |= commits;
            call.rolledBack |= !commits;
        }
        forEachLoad(commits ? PendingLoad::onCommit : PendingLoad::onRollback);
    }

    /** Records a request for a connection. A thread that holds one already counts as served. */
    public static void onConnectionRequested(boolean served) {
        for (CachedCall call = CURRENT.get(); call != null; call = call.outer) {
            call.hadConnection |= served;
            call.lackedConnection |= !served;
        }
    }

    /** Whether the current call has asked for a connection and never had one, so that it has changed no row. */
    public static boolean neverReachedDatabase() {
        CachedCall call = CURRENT.get();
        return call != null && call.lackedConnection && !call.hadConnection;
    }

    public boolean hasRequestedConnection() {
        return hadConnection || lackedConnection;
    }

    /** Whether transactions have ended within the current call, and none of them by a commit. */
    public static boolean sawOnlyRollbacks() {
        CachedCall call = CURRENT.get();
        return call != null && call.rolledBack && !call.committed;
    }

    public synchronized void add(PendingLoad load) {
        loads.add(load);
    }

    /** Records a miss that starts no load. The call then stays open for an asynchronous result, whose put would otherwise evict. */
    public synchronized void expectPut() {
        expectsPut = putsLoadedValues;
    }

    /** Removes and returns the load of this key; null if there is none. */
    public synchronized @Nullable PendingLoad takeLoad(CacheGroup group, ResolvedKey key) {
        PendingLoad load = find(group, key);
        loads.remove(load);
        return load;
    }

    private synchronized @Nullable PendingLoad find(CacheGroup group, ResolvedKey key) {
        for (PendingLoad load : loads) {
            if (load.isFor(group, key)) {
                return load;
            }
        }
        return null;
    }

    /** Whether the method returned a future, so that the value may come from another thread. */
    public boolean isAsync() {
        return async;
    }

    /** Wraps an asynchronous result, so that the code that later puts it into a cache runs within this call. */
    public static @Nullable Object propagateToAsyncResult(@Nullable Object result) {
        CachedCall call = CURRENT.get();
        if (call == null || !(result instanceof CompletableFuture<?> future) || !call.tryRetain()) {
            return result;
        }
        call.async = true;
        CompletableFuture<Object> wrapped = new CompletableFuture<>();
        future.whenComplete((value, failure) -> {
            CachedCall previous = CURRENT.get();
            CURRENT.set(call);
            try {
                if (failure == null) {
                    wrapped.complete(value);
                } else {
                    wrapped.completeExceptionally(failure);
                }
            } finally {
                CURRENT.set(previous);
                call.release();
            }
        });
        return wrapped;
    }

    /** Keeps the call open for an asynchronous result. Returns false, and does nothing, if no put will follow. */
    private synchronized boolean tryRetain() {
        if (loads.isEmpty() && !expectsPut) {
            return false;
        }
        referenceCount++;
        return true;
    }

    /** When the last thread leaves the call, abandons the loads that stored no value, so that other callers may load those keys. */
    private void release() {
        List<PendingLoad> unfinished = List.of();
        synchronized (this) {
            referenceCount--;
            if (referenceCount == 0) {
                unfinished = List.copyOf(loads);
                loads.clear();
            }
        }
        unfinished.forEach(PendingLoad::abandon);
    }
}
