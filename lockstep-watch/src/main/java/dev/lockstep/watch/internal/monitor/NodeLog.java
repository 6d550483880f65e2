package dev.lockstep.watch.internal.monitor;

import dev.lockstep.topology.Position;
import dev.lockstep.topology.Role;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The recent answers of one data node, which turn its offsets into times. Times are milliseconds since 1970. Thread-safe. */
final class NodeLog {

    private static final int MOST_SAMPLES = 64;
    private static final int THINNED = 48;

    /** A node is asked many times a second during a failover. Those answers must not push the older ones out. */
    private static final long SPACING = 500;

    /** The number of intervals from which the rate of writes is taken. */
    private static final int RATE_INTERVALS = 2;

    /** The node was at this offset at some moment between the question and the answer. */
    private record Sample(long asked, long answered, long offset) {}

    private final List<Sample> samples = new ArrayList<>();
    private String history = "";
    private Role role = Role.REPLICA;
    private long changes = -1;
    private long primarySince;
    private @Nullable Long firstWrite;

    /** @param changesNow the node's count of changes; -1 if it was not asked for */
    synchronized void answered(Role roleNow, Position position, long changesNow, long asked, long now) {
        if (!position.history().equals(history)) {
            if (role == Role.PRIMARY && roleNow == Role.PRIMARY) { // the address may lead to a successor now
                primarySince = now;
                firstWrite = null;
                changes = -1;
            }
            history = position.history();
            samples.clear();
        }
        if (roleNow != role) {
            role = roleNow;
            primarySince = now;
            firstWrite = null;
        }
        if (role == Role.PRIMARY && firstWrite == null && changes >= 0 && changesNow > changes) {
            firstWrite = now;
        }
        changes = changesNow;
        int size = samples.size();
        if (size >= 2 && samples.get(size - 1).answered - samples.get(size - 2).answered < SPACING) {
            samples.remove(size - 1);
        }
        samples.add(new Sample(asked, now, position.offset()));
        if (samples.size() > MOST_SAMPLES) { // thinned and not cut off, so that a lag of hours is still known
            while (samples.size() > THINNED) {
                samples.remove(mostCrowded(now));
            }
        }
    }

    /** The sample whose neighbours are closest to each other, in relation to their age. */
    private int mostCrowded(long now) {
        int found = 1;
        double least = Double.MAX_VALUE;
        for (int i = 1; i < samples.size() - 2 - RATE_INTERVALS; i++) {
            double gap = samples.get(i + 1).answered - samples.get(i - 1).answered;
            double relative = gap / (now - samples.get(i).answered);
            if (relative < least) {
                found = i;
                least = relative;
            }
        }
        return found;
    }

    /** A copy that later answers leave alone. */
    synchronized NodeLog frozen() {
        NodeLog copy = new NodeLog();
        copy.samples.addAll(samples);
        copy.history = history;
        return copy;
    }

    synchronized String history() {
        return history;
    }

    synchronized long lastAnswer() {
        return samples.isEmpty() ? 0 : last().answered;
    }

    synchronized long offset() {
        return samples.isEmpty() ? 0 : last().offset;
    }

    /** When it first answered as a primary. */
    synchronized long primarySince() {
        return primarySince;
    }

    /** When a write was first seen after its promotion; null before. */
    synchronized @Nullable Long firstWrite() {
        return firstWrite;
    }

    /** For how long, at least, this primary has had data beyond an offset that a replica reported at a moment. */
    synchronized long lagOf(long offset, long at) {
        long lag = 0;
        for (int i = samples.size() - 1; i >= 0 && samples.get(i).offset > offset; i--) {
            lag = Math.max(0, at - samples.get(i).answered);
        }
        return lag;
    }

    /** The latest moment at which the node is known to have had nothing beyond the offset; null if there is none. */
    synchronized @Nullable Long lastWithin(long offset) {
        Long last = null;
        for (Sample sample : samples) {
            last = sample.offset <= offset ? (Long) sample.asked : last;
        }
        return last;
    }

    /** When the node got to an offset beyond its last answer, if it went on at its recent rate. */
    synchronized long whenAt(long offset) {
        if (samples.isEmpty()) {
            return 0;
        }
        Sample last = last();
        Sample earlier = samples.get(Math.max(0, samples.size() - 1 - RATE_INTERVALS));
        long written = last.offset - earlier.offset;
        if (written <= 0 || offset <= last.offset) {
            return last.answered;
        }
        return last.asked + Math.round((double) (offset - last.offset) / written * (last.asked - earlier.asked));
    }

    private Sample last() {
        return samples.get(samples.size() - 1);
    }
}
