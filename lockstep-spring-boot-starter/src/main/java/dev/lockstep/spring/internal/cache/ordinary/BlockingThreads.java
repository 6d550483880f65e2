package dev.lockstep.spring.internal.cache.ordinary;

import io.netty.util.concurrent.FastThreadLocalThread;
import java.util.concurrent.Executor;
import reactor.core.scheduler.Schedulers;

/** Knows which threads may block while they wait for a server. */
final class BlockingThreads {

    /** Runs tasks on threads that may block. */
    static final Executor EXECUTOR = task -> Schedulers.boundedElastic().schedule(task);

    private BlockingThreads() {}

    /** Whether the current thread may block. An event loop may not, since it may serve the connections to Redis. */
    static boolean mayBlockCurrentThread() {
        return !(Thread.currentThread() instanceof FastThreadLocalThread) && !Schedulers.isInNonBlockingThread();
    }
}
