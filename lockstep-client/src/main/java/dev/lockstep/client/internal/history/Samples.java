package dev.lockstep.client.internal.history;

import dev.lockstep.topology.Position;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The primary's recent positions with their times. They turn "not older than 50 ms" into a comparison of offsets. Thread-safe.
 *
 * <p>If the client asks for the position at time t, the reply includes every write that was acknowledged before t. So a replica at or
 * past that position lacks no write older than t.
 */
public final class Samples {

    private static final int KEPT = 1024;

    private record Sample(long askedAt, Position position) {}

    private final ArrayDeque<Sample> samples = new ArrayDeque<>();
    private List<Runnable> waiting = new ArrayList<>();

    public void add(long askedAt, Position position) {
        List<Runnable> toRun;
        synchronized (this) {
            if (samples.size() == KEPT) {
                samples.pollFirst();
            }
            samples.addLast(new Sample(askedAt, position));
            toRun = waiting;
            waiting = new ArrayList<>();
        }
        toRun.forEach(Runnable::run);
    }

    /** The lowest known position that includes every write acknowledged before {@code time}; null if there is none. */
    public synchronized @Nullable Position covering(long time) {
        for (Sample sample : samples) {
            if (sample.askedAt() - time >= 0) {
                return sample.position();
            }
        }
        return null;
    }

    /** Whether the primary is known to have reached {@code position}. */
    public synchronized boolean reach(Position position, @Nullable Lineage lineage) {
        Sample last = samples.peekLast();
        return last != null && lineage != null && lineage.reaches(last.position(), position);
    }

    /** Forgets all samples, since a former primary's positions say nothing about the writes of its successor. */
    synchronized void clear() {
        samples.clear();
    }

    /** Runs {@code action} after the next sample. */
    public synchronized void whenNext(Runnable action) {
        waiting.add(action);
    }
}
