package dev.lockstep.spring.database;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A call of a method whose results are cached. Spring asks a cache for a value, calls the method, and puts what it has returned; but
 * a cache is not told which of its calls belong together, nor whether a value that is put was loaded or changed. This tells it.
 *
 * <p>Belongs to the thread that calls, and to the one on which an asynchronous result comes.
 */
final class Call {

    private static final ThreadLocal<@Nullable Call> CURRENT = new ThreadLocal<>();

    private final @Nullable Call outer;
    private final Thread thread = Thread.currentThread();
    private final boolean onlyReads;
    private final boolean apart;
    private final List<Load> loads = new ArrayList<>(1);
    private boolean running;
    private boolean committed;
    private boolean rolledBack;
    private volatile boolean elsewhere;
    private int users = 1;

    private Call(@Nullable Call outer, boolean onlyReads, boolean apart) {
        this.outer = outer;
        this.onlyReads = onlyReads;
        this.apart = apart;
    }

    /**
     * Begins one of a method with annotations.
     *
     * @param onlyReads whether what is put is what was loaded
     * @param apart whether the method has a transaction of its own within the current one
     */
    static Call begin(boolean onlyReads, boolean apart) {
        Call call = new Call(CURRENT.get(), onlyReads, apart);
        CURRENT.set(call);
        return call;
    }

    /** Begins one in which a cache itself calls what loads. */
    static Call beginLoading() {
        Call around = current();
        return begin(true, around != null && around.apart);
    }

    /** The thread has come back from it. */
    void end() {
        CURRENT.set(outer);
        if (outer == null) {
            CURRENT.remove();
        }
        release();
    }

    /** The call for which caches are asked now; null if the application does so by itself. */
    static @Nullable Call current() {
        Call call = CURRENT.get();
        return call == null || call.running ? null : call;
    }

    /** The method itself begins, or has ended. */
    static void running(boolean now) {
        Call call = CURRENT.get();
        if (call != null) {
            call.running = now;
        }
    }

    boolean onlyReads() {
        return onlyReads;
    }

    boolean isApart() {
        return apart;
    }

    /** Whether this thread is loading this already, and would wait for itself. */
    static boolean isLoading(DatabaseCache cache, String key) {
        for (Call call = CURRENT.get(); call != null; call = call.outer) {
            if (call.find(cache, key, false) != null) {
                return true;
            }
        }
        return false;
    }

    /** Everything that this thread is loading. */
    static void eachLoad(Consumer<Load> news) {
        for (Call call = CURRENT.get(); call != null && call.thread == Thread.currentThread(); call = call.outer) {
            List<Load> all;
            synchronized (call) {
                all = List.copyOf(call.loads);
            }
            all.forEach(news);
        }
    }

    /** A transaction of this thread is about to end. */
    static void transactionEnds(boolean commits) {
        for (Call call = CURRENT.get(); call != null; call = call.outer) {
            call.committed |= commits;
            call.rolledBack |= !commits;
        }
        eachLoad(commits ? Load::sawCommit : Load::sawRollback);
    }

    /** Whether transactions have ended within the current call, and none of them by a commit. */
    static boolean sawOnlyRollbacks() {
        Call call = CURRENT.get();
        return call != null && call.rolledBack && !call.committed;
    }

    synchronized void add(Load load) {
        loads.add(load);
    }

    /** The load of this key, which ends now; null if there is none. */
    @Nullable
    Load take(DatabaseCache cache, String key) {
        return find(cache, key, true);
    }

    private synchronized @Nullable Load find(DatabaseCache cache, String key, boolean take) {
        for (Iterator<Load> all = loads.iterator(); all.hasNext(); ) {
            Load load = all.next();
            if (load.cache == cache && load.key.equals(key)) {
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

    /** The same result, for who puts it into a cache when it comes: that belongs to this call, too. */
    static @Nullable Object following(@Nullable Object result) {
        Call call = CURRENT.get();
        if (call == null || !(result instanceof CompletableFuture<?> future) || !call.retain()) {
            return result;
        }
        call.elsewhere = true;
        CompletableFuture<Object> followed = new CompletableFuture<>();
        future.whenComplete((value, failure) -> {
            Call before = CURRENT.get();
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
        if (loads.isEmpty()) {
            return false;
        }
        users++;
        return true;
    }

    /** What was not kept when the last one has gone will not be. */
    private void release() {
        List<Load> left = List.of();
        synchronized (this) {
            users--;
            if (users == 0) {
                left = List.copyOf(loads);
                loads.clear();
            }
        }
        left.forEach(Load::giveUp);
    }
}
