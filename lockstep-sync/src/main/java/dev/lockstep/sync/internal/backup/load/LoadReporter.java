package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.sync.LoadListener;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Delivers throttled progress and deduplicated warnings to a {@link LoadListener}. Confined to one thread, except for {@link #warn}. */
final class LoadReporter {

    private static final Logger LOG = LoggerFactory.getLogger(LoadReporter.class);

    private static final long REPORT_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    /** Failed scripts could otherwise produce any number of distinct warnings. */
    private static final int MAX_WARNINGS = 100;

    private final LoadListener listener;

    private final Set<String> warnings = new LinkedHashSet<>();
    private final Queue<String> pendingWarnings = new ConcurrentLinkedQueue<>();

    /** The thread on which the listener is called; null before the first phase. */
    private volatile @Nullable Thread listenerThread;

    private LoadListener.Phase phase = LoadListener.Phase.READ;
    private long doneBytes;
    private long totalBytes;
    private long lastReportNanos;

    LoadReporter(LoadListener listener) {
        this.listener = listener;
    }

    LoadListener listener() {
        return listener;
    }

    void beginPhase(LoadListener.Phase next, long bytes) {
        listenerThread = Thread.currentThread();
        LOG.debug("Entering load phase {}, with {} bytes to read", next, bytes);
        phase = next;
        totalBytes = bytes;
        doneBytes = 0;
        reportProgress();
    }

    /** Adds processed bytes. Returns whether it has reported progress, so that callers can run their periodic checks at the same rate. */
    boolean advance(long bytes) throws InterruptedException {
        doneBytes += bytes;
        flushWarnings();
        if (System.nanoTime() - lastReportNanos < REPORT_INTERVAL_NANOS) {
            return false;
        }
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        reportProgress();
        return true;
    }

    private void reportProgress() {
        lastReportNanos = System.nanoTime();
        listener.progress(phase, doneBytes, totalBytes);
    }

    /** Reports a warning once. A warning from another thread is queued until the listener's thread next calls {@link #advance}. */
    void warn(String text) {
        synchronized (warnings) {
            if (warnings.size() < MAX_WARNINGS && warnings.add(text)) {
                pendingWarnings.add(text);
            }
        }
        if (listenerThread == null || Thread.currentThread().equals(listenerThread)) {
            flushWarnings();
        }
    }

    void flushWarnings() {
        for (String text = pendingWarnings.poll(); text != null; text = pendingWarnings.poll()) {
            listener.warning(text);
        }
    }

    List<String> warnings() {
        synchronized (warnings) {
            return List.copyOf(warnings);
        }
    }
}
