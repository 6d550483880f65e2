package dev.lockstep.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** The threads of one benchmark round. They start on construction. */
final class Workers {

    /** What one thread does. The first has the number 0. */
    interface Work {
        void run(int number) throws Exception;
    }

    private final List<Thread> threads = new ArrayList<>();
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();

    Workers(int count, Work work) {
        for (int i = 0; i < count; i++) {
            int number = i;
            threads.add(Thread.ofPlatform().name("bench-" + number).unstarted(() -> run(work, number)));
        }
        threads.forEach(Thread::start);
    }

    private void run(Work work, int number) {
        try {
            work.run(number);
        } catch (Throwable e) {
            failure.compareAndSet(null, e);
        }
    }

    /** @throws IllegalStateException with this message if any thread failed: then there is nothing to compare */
    void join(String message) throws InterruptedException {
        for (Thread thread : threads) {
            thread.join();
        }
        Throwable cause = failure.get();
        if (cause != null) {
            throw new IllegalStateException(message, cause);
        }
    }
}
