package dev.lockstep.sync.internal.load;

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

/** Tells a {@link LoadListener} of the progress and the warnings of a load. Confined to one thread, except for {@link #warn}. */
final class LoadReport {

    private static final Logger LOG = LoggerFactory.getLogger(LoadReport.class);

    private static final long REPORT_EVERY_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    /** The texts of failed scripts could be endless. */
    private static final int MOST_WARNINGS = 100;

    private final LoadListener listener;

    private final Set<String> warnings = new LinkedHashSet<>();
    private final Queue<String> untold = new ConcurrentLinkedQueue<>();

    /** The thread on which the listener is called; null before the first phase. */
    private volatile @Nullable Thread owner;

    private LoadListener.Phase phase = LoadListener.Phase.READ;
    private long done;
    private long total;
    private long reportedAt;

    LoadReport(LoadListener listener) {
        this.listener = listener;
    }

    LoadListener listener() {
        return listener;
    }

    void begin(LoadListener.Phase next, long bytes) {
        owner = Thread.currentThread();
        LOG.debug("The load enters phase {}, with {} bytes to read", next, bytes);
        phase = next;
        total = bytes;
        done = 0;
        reportProgress();
    }

    /** Returns whether it has called the listener, which is a good time for other checks too. */
    boolean advance(long bytes) throws InterruptedException {
        done += bytes;
        tellWarnings();
        if (System.nanoTime() - reportedAt < REPORT_EVERY_NANOS) {
            return false;
        }
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        reportProgress();
        return true;
    }

    private void reportProgress() {
        reportedAt = System.nanoTime();
        listener.progress(phase, done, total);
    }

    /** The listener gets the warning of another thread with the next progress. */
    void warn(String text) {
        synchronized (warnings) {
            if (warnings.size() < MOST_WARNINGS && warnings.add(text)) {
                untold.add(text);
            }
        }
        if (owner == null || Thread.currentThread().equals(owner)) {
            tellWarnings();
        }
    }

    void tellWarnings() {
        for (String text = untold.poll(); text != null; text = untold.poll()) {
            listener.warning(text);
        }
    }

    List<String> warnings() {
        synchronized (warnings) {
            return List.copyOf(warnings);
        }
    }
}
