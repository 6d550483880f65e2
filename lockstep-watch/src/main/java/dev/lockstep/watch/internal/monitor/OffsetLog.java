package dev.lockstep.watch.internal.monitor;

import dev.lockstep.topology.Position;
import dev.lockstep.topology.Role;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Timestamped samples of one data node's replication offset, used to convert offsets into times, for lag and outage measurements. Times are
 * epoch milliseconds. Thread-safe.
 */
final class OffsetLog {

    private static final int MAX_SAMPLES = 64;
    private static final int SAMPLES_AFTER_THINNING = 48;

    /** A node is polled many times a second during a failover. Those samples must not displace the older ones. */
    private static final long MIN_SPACING_MILLIS = 500;

    /** The number of intervals from which the rate of writes is taken. */
    private static final int RATE_INTERVALS = 2;

    /** The node was at this offset at some moment between request and reply. */
    private record Sample(long sentAtMillis, long repliedAtMillis, long offset) {}

    private final List<Sample> samples = new ArrayList<>();
    private String replicationId = "";
    private Role role = Role.REPLICA;
    private long changes = -1;
    private long primarySinceMillis;
    private @Nullable Long firstWriteAtMillis;

    /**
     * Records the result of one poll. A new replication ID discards the earlier samples.
     *
     * @param changesNow the node's {@code rdb_changes_since_last_save}, whose increase reveals a write; -1 if it was not fetched
     */
    synchronized void addSample(Role roleNow, Position position, long changesNow, long sentAtMillis, long nowMillis) {
        if (!position.replicationId().equals(replicationId)) {
            if (role == Role.PRIMARY && roleNow == Role.PRIMARY) { // the address may lead to a successor now
                primarySinceMillis = nowMillis;
                firstWriteAtMillis = null;
                changes = -1;
            }
            replicationId = position.replicationId();
            samples.clear();
        }
        if (roleNow != role) {
            role = roleNow;
            primarySinceMillis = nowMillis;
            firstWriteAtMillis = null;
        }
        if (role == Role.PRIMARY && firstWriteAtMillis == null && changes >= 0 && changesNow > changes) {
            firstWriteAtMillis = nowMillis;
        }
        changes = changesNow;
        int size = samples.size();
        if (size >= 2
                && samples.get(size - 1).repliedAtMillis - samples.get(size - 2).repliedAtMillis < MIN_SPACING_MILLIS) {
            samples.remove(size - 1);
        }
        samples.add(new Sample(sentAtMillis, nowMillis, position.offset()));
        if (samples.size() > MAX_SAMPLES) { // thinned and not cut off, so that a lag of hours is still known
            while (samples.size() > SAMPLES_AFTER_THINNING) {
                samples.remove(mostRedundantIndex(nowMillis));
            }
        }
    }

    /** The sample whose neighbours are closest to each other, in relation to their age. */
    private int mostRedundantIndex(long nowMillis) {
        int bestIndex = 1;
        double minRelativeGap = Double.MAX_VALUE;
        for (int i = 1; i < samples.size() - 2 - RATE_INTERVALS; i++) {
            double gapMillis = samples.get(i + 1).repliedAtMillis - samples.get(i - 1).repliedAtMillis;
            double relative = gapMillis / (nowMillis - samples.get(i).repliedAtMillis);
            if (relative < minRelativeGap) {
                bestIndex = i;
                minRelativeGap = relative;
            }
        }
        return bestIndex;
    }

    /** A copy that later samples do not change. */
    synchronized OffsetLog snapshot() {
        OffsetLog copy = new OffsetLog();
        copy.samples.addAll(samples);
        copy.replicationId = replicationId;
        return copy;
    }

    synchronized String replicationId() {
        return replicationId;
    }

    synchronized long lastReplyAtMillis() {
        return samples.isEmpty() ? 0 : samples.getLast().repliedAtMillis;
    }

    synchronized long offset() {
        return samples.isEmpty() ? 0 : samples.getLast().offset;
    }

    /** When it first answered as a primary. */
    synchronized long primarySinceMillis() {
        return primarySinceMillis;
    }

    /** When a write was first seen after its promotion; null before. */
    synchronized @Nullable Long firstWriteAtMillis() {
        return firstWriteAtMillis;
    }

    /**
     * A lower bound on a replica's lag, computed on its primary's log. For example, if the replica reports offset 100 at second 10, and the
     * primary was first seen beyond 100 at second 7, the lag is at least 3 seconds.
     */
    synchronized long lagMillisOf(long offset, long atMillis) {
        long lagMillis = 0;
        for (int i = samples.size() - 1; i >= 0 && samples.get(i).offset > offset; i--) {
            lagMillis = Math.max(0, atMillis - samples.get(i).repliedAtMillis);
        }
        return lagMillis;
    }

    /** The latest moment at which the node is known to have had nothing beyond the offset; null if there is none. */
    synchronized @Nullable Long lastMillisAtOrBelow(long offset) {
        Long lastMillis = null;
        for (Sample sample : samples) {
            lastMillis = sample.offset <= offset ? (Long) sample.sentAtMillis : lastMillis;
        }
        return lastMillis;
    }

    /** Extrapolates from the recent write rate when the node reached an offset beyond its last sample. */
    synchronized long estimateMillisAt(long offset) {
        if (samples.isEmpty()) {
            return 0;
        }
        Sample last = samples.getLast();
        Sample earlier = samples.get(Math.max(0, samples.size() - 1 - RATE_INTERVALS));
        long written = last.offset - earlier.offset;
        if (written <= 0 || offset <= last.offset) {
            return last.repliedAtMillis;
        }
        return last.sentAtMillis
                + Math.round((double) (offset - last.offset) / written * (last.sentAtMillis - earlier.sentAtMillis));
    }
}
