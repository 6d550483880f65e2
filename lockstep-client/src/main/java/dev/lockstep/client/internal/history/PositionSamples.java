package dev.lockstep.client.internal.history;

import dev.lockstep.topology.Position;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The primary's recent replication positions with their times. They turn a staleness bound such as 50 ms into a comparison of offsets.
 * Lock-free.
 *
 * <p>If the client requests the position at time t, the reply includes every write acknowledged before t. So a replica at or past that
 * position lacks no write older than t.
 */
public final class PositionSamples {

    private static final int MAX_SAMPLES = 1024;

    private record Sample(long requestedAtNanos, Position position) {}

    /** The newest first. */
    private final Deque<Sample> samples = new ConcurrentLinkedDeque<>();

    private final AtomicInteger size = new AtomicInteger();
    private final Queue<Runnable> callbacks = new ConcurrentLinkedQueue<>();

    public void add(long requestedAtNanos, Position position) {
        samples.addFirst(new Sample(requestedAtNanos, position));
        if (size.incrementAndGet() > MAX_SAMPLES) {
            removeOldest();
        }
        // Taken first, since a callback may ask for the next sample.
        List<Runnable> toRun = new ArrayList<>();
        for (Runnable action = callbacks.poll(); action != null; action = callbacks.poll()) {
            toRun.add(action);
        }
        toRun.forEach(Runnable::run);
    }

    private boolean removeOldest() {
        boolean removed = samples.pollLast() != null;
        if (removed) {
            size.decrementAndGet();
        }
        return removed;
    }

    /** The lowest known position that includes every write acknowledged before {@code timeNanos}; null if there is none. */
    public @Nullable Position positionAsOf(long timeNanos) {
        Position lowest = null;
        for (Sample sample : samples) {
            if (sample.requestedAtNanos() - timeNanos < 0) {
                break;
            }
            lowest = sample.position();
        }
        return lowest;
    }

    /** Whether the primary is known to have reached {@code position}. */
    public boolean hasReached(Position position, @Nullable Lineage lineage) {
        Sample last = samples.peekFirst();
        return last != null && lineage != null && lineage.reaches(last.position(), position);
    }

    /** Forgets all samples, since a former primary's positions say nothing about the writes of its successor. */
    void clear() {
        while (removeOldest()) {}
    }

    public void afterNextSample(Runnable action) {
        callbacks.add(action);
    }
}
