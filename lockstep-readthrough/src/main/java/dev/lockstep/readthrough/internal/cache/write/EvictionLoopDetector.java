package dev.lockstep.readthrough.internal.cache.write;

import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.TimeUnit;

/** Detects a thread that waits for near caches for 500 ms within a second, as one that evicts in a loop does. Thread-safe. */
final class EvictionLoopDetector {

    private static final long WINDOW_NANOS = TimeUnit.SECONDS.toNanos(1);

    private record Window(long startNanos, long waitedNanos, long lastUntilNanos) {}

    private final Map<Thread, Window> windows = new WeakHashMap<>();

    /** Records a wait that ends at this time; overlapping waits count once. Returns whether the thread evicts in a loop. */
    synchronized boolean recordWait(Thread thread, long waitNanos, long untilNanos) {
        Window last = windows.get(thread);
        Window window = last == null || untilNanos - last.startNanos > WINDOW_NANOS
                ? new Window(untilNanos - waitNanos, waitNanos, untilNanos)
                : new Window(
                        last.startNanos,
                        last.waitedNanos + Math.min(waitNanos, untilNanos - last.lastUntilNanos),
                        untilNanos);
        windows.put(thread, window);
        return window.waitedNanos >= WINDOW_NANOS / 2;
    }
}
