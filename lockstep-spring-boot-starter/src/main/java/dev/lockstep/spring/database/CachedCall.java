package dev.lockstep.spring.database;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.DataAccessResourceFailureException;

/**
 * A call of a method whose results are cached. Spring asks a cache for a value, calls the method, and puts what it has returned; but
 * it does not tell the cache which calls belong together, nor whether a value that is put was loaded or changed. This class records
 * that.
 *
 * <p>Belongs to the thread that calls, and to the one on which an asynchronous result comes.
 */
final class CachedCall {

    private static final ThreadLocal<@Nullable CachedCall> CURRENT = new ThreadLocal<>();

    private final @Nullable CachedCall outer;
    private final Thread thread = Thread.currentThread();
    private final boolean onlyReads;
    private final boolean apart;
    private final List<PendingLoad> loads = new ArrayList<>(1);
    private final List<Runnable> lastSteps = new ArrayList<>(0);
    private @Nullable Object failedEviction;
    private boolean failing;
    private boolean running;
    private boolean hasRun;
    private boolean committed;
    private boolean rolledBack;
    private volatile boolean elsewhere;
    private boolean expectsPut;
    private int users = 1;

    private CachedCall(@Nullable CachedCall outer, boolean onlyReads, boolean apart) {
        this.outer = outer;
        this.onlyReads = onlyReads;
        this.apart = apart;
    }

    /**
     * Begins the call of an annotated method.
     *
     * @param onlyReads whether what is put is what was loaded
     * @param apart whether the method has a transaction of its own within the current one
     */
    static CachedCall begin(boolean onlyReads, boolean apart) {
        CachedCall call = new CachedCall(CURRENT.get(), onlyReads, apart);
        CURRENT.set(call);
        return call;
    }

    /** Begins a call in which the cache itself runs the loader. */
    static CachedCall beginLoading() {
        CachedCall around = current();
        return begin(true, around != null && around.apart);
    }

    /** Ends the call on the calling thread. */
    void end() {
        CURRENT.set(outer);
        if (outer == null) {
            CURRENT.remove();
        }
        release();
        lastSteps.forEach(Runnable::run);
    }

    /** Has something done when the call ends on the calling thread. It must not throw. */
    void atEnd(Runnable step) {
        lastSteps.add(step);
    }

    void evictionFailed(Object eviction) {
        failedEviction = eviction;
    }

    /** Records that the current call ends with an exception. Spring evicts nothing after that. */
    static void fails() {
        CachedCall call = CURRENT.get();
        if (call != null) {
            call.failing = true;
        }
    }

    boolean failsBecauseOf(Object eviction) {
        return failing && eviction.equals(failedEviction);
    }

    /** Whether the method's own code has ended. */
    boolean hasRun() {
        return hasRun;
    }

    /** Whether the method has committed something by itself, whatever becomes of its caller's transaction. */
    boolean hasCommitted() {
        return committed;
    }

    /** Records that the method runs outside of its caller's transaction, so that each statement commits. */
    void commitsByItself() {
        committed = true;
    }

    /** The call for which caches are asked now; null if the application uses a cache directly. */
    static @Nullable CachedCall current() {
        CachedCall call = CURRENT.get();
        return call == null || call.running ? null : call;
    }

    /** The code of the application that loads or changes a value. */
    interface Code<T extends @Nullable Object, E extends Throwable> {
        T run() throws E;
    }

    /** Runs the method's own code, and again for as long as a load of the current call needs another answer. */
    static <T extends @Nullable Object, E extends Throwable> T run(Code<T, E> code) throws E {
        CachedCall call = CURRENT.get();
        if (call == null) {
            return code.run();
        }
        while (true) {
            T result;
            call.running = true;
            try {
                result = code.run();
            } catch (DataAccessResourceFailureException e) {
                throw e; // no connection could be had, for example by an inner load that has searched already
            } catch (Throwable e) {
                if (call.needsAnotherRun(true)) {
                    continue;
                }
                throw e;
            } finally {
                call.running = false;
                call.hasRun = true;
            }
            if (!call.needsAnotherRun(false)) {
                return result;
            }
        }
    }

    private boolean needsAnotherRun(boolean failed) {
        List<PendingLoad> all = loads();
        boolean again = false;
        for (PendingLoad load : all) {
            again |= load.needsAnotherRun(failed);
        }
        if (again) {
            all.forEach(PendingLoad::restart);
        }
        return again;
    }

    private synchronized List<PendingLoad> loads() {
        return List.copyOf(loads);
    }

    boolean onlyReads() {
        return onlyReads;
    }

    boolean isApart() {
        return apart;
    }

    /** Whether this thread is loading this key already, and would wait for itself. */
    static boolean isLoading(DatabaseCache cache, ResolvedKey key) {
        for (CachedCall call = CURRENT.get(); call != null; call = call.outer) {
            if (call.find(cache, key, false) != null) {
                return true;
            }
        }
        return false;
    }

    /** Whether this thread is loading any value whose connections have to be seen. */
    static boolean isLoading() {
        for (CachedCall call = CURRENT.get(); call != null; call = call.outer) {
            synchronized (call) {
                if (!call.loads.isEmpty()) {
                    return true;
                }
            }
        }
        return ManualLoad.isPending();
    }

    /** Visits every load of this thread. */
    static void eachLoad(Consumer<PendingLoad> news) {
        for (CachedCall call = CURRENT.get();
                call != null && call.thread == Thread.currentThread();
                call = call.outer) {
            call.loads().forEach(news);
        }
        ManualLoad.forEach(news);
    }

    /** Records that a transaction of this thread is about to end. */
    static void transactionEnds(boolean commits) {
        for (CachedCall call = CURRENT.get(); call != null; call = call.outer) {
            call.committed |= commits;
            call.rolledBack |= !commits;
        }
        eachLoad(commits ? PendingLoad::sawCommit : PendingLoad::sawRollback);
    }

    /** Whether transactions have ended within the current call, and none of them by a commit. */
    static boolean sawOnlyRollbacks() {
        CachedCall call = CURRENT.get();
        return call != null && call.rolledBack && !call.committed;
    }

    synchronized void add(PendingLoad load) {
        loads.add(load);
    }

    /** Records a miss in Spring's own cache, so that an asynchronous result counts as loaded, not as changed. */
    synchronized void expectPut() {
        expectsPut = onlyReads;
    }

    /** The load of this key, which ends now; null if there is none. */
    @Nullable
    PendingLoad take(DatabaseCache cache, ResolvedKey key) {
        return find(cache, key, true);
    }

    private synchronized @Nullable PendingLoad find(DatabaseCache cache, ResolvedKey key, boolean take) {
        for (Iterator<PendingLoad> all = loads.iterator(); all.hasNext(); ) {
            PendingLoad load = all.next();
            if (load.isFor(cache, key)) {
                if (take) {
                    all.remove();
                }
                return load;
            }
        }
        return null;
    }

    /** Whether the value comes from another thread than the one that has called, or may do so. */
    boolean isElsewhere() {
        return elsewhere;
    }

    /** Wraps an asynchronous result, so that the code that later puts it into a cache runs within this call. */
    static @Nullable Object following(@Nullable Object result) {
        CachedCall call = CURRENT.get();
        if (call == null || !(result instanceof CompletableFuture<?> future) || !call.retain()) {
            return result;
        }
        call.elsewhere = true;
        CompletableFuture<Object> followed = new CompletableFuture<>();
        future.whenComplete((value, failure) -> {
            CachedCall before = CURRENT.get();
            CURRENT.set(call);
            try {
                if (failure == null) {
                    followed.complete(value);
                } else {
                    followed.completeExceptionally(failure);
                }
            } finally {
                CURRENT.set(before);
                call.release();
            }
        });
        return followed;
    }

    /** False if nothing is being loaded. */
    private synchronized boolean retain() {
        if (loads.isEmpty() && !expectsPut) {
            return false;
        }
        users++;
        return true;
    }

    /** When the last thread leaves the call, gives up the loads that were not kept. */
    private void release() {
        List<PendingLoad> left = List.of();
        synchronized (this) {
            users--;
            if (users == 0) {
                left = List.copyOf(loads);
                loads.clear();
            }
        }
        left.forEach(PendingLoad::giveUp);
    }
}
