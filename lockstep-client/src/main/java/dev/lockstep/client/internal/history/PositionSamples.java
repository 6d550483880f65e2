package dev.lockstep.client.internal.history;

import dev.lockstep.topology.Position;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The primary's recent replication positions with their times. They turn a staleness bound such as 50 ms into a comparison of offsets.
 * Thread-safe.
 *
 * <p>If the client requests the position at time t, the reply includes every write acknowledged before t. So a replica at or past that
 * position lacks no write older than t.
 */
public final class PositionSamples {

    private static final int MAX_SAMPLES = 1024;

    private record Sample(long requestedAtNanos, Position position) {}

    private final ArrayDeque<Sample> samples = new ArrayDeque<>();
    private List<Runnable> callbacks = new ArrayList<>();

    public void add(long requestedAtNanos, Position position) {
        List<Runnable> toRun;
        synchronized (this) {
            if (samples.size() == MAX_SAMPLES) {
                samples.pollFirst();
            }
            samples.addLast(new Sample(requestedAtNanos, position));
            toRun = callbacks;
            callbacks = new ArrayList<>();
        }
        toRun.forEach(Runnable::run);
    }

    /** The lowest known position that includes every write acknowledged before {@code timeNanos}; null if there is none. */
    public synchronized @Nullable Position positionAsOf(long timeNanos) {
        for (Sample sample : samples) {
            if (sample.requestedAtNanos() - timeNanos >= 0) {
                return sample.position();
            }
        }
        return null;
    }

    /** Whether the primary is known to have reached {@code position}. */
    public synchronized boolean hasReached(Position position, @Nullable Lineage lineage) {
        Sample last = samples.peekLast();
        return last != null && lineage != null && lineage.reaches(last.position(), position);
    }

    /** Forgets all samples, since a former primary's positions say nothing about the writes of its successor. */
    synchronized void clear() {
        samples.clear();
    }

    /** Runs {@code action} after the next sample. */
    public synchronized void afterNextSample(Runnable action) {
        callbacks.add(action);
    }
}
