package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.spool.ArrivalTimes;
import dev.lockstep.topology.Position;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Records when a shard's primary reached which replication offset. This dates a write wherever it is delayed: in a replica, on a link or
 * in the spool. Thread-safe.
 */
public final class PrimaryTimeline {

    private static final int MAX_ENTRIES = 4_096;

    /** A reply that is this late may be queued behind writes, so the wait counts as lag. */
    private static final long OVERDUE_MILLIS = 1_000;

    /**
     * One answered poll. Every write after the position ran later than both times.
     *
     * @param sentNanos when the poll was sent, by the local monotonic clock
     * @param serverMillis the primary's clock
     */
    public record Sample(Position position, long sentNanos, long serverMillis) {}

    /** The first and the last poll that returned one offset. */
    private record Span(Sample first, Sample last) {}

    private final LongSupplier nanoClock;
    private final TreeMap<Long, Span> spansByOffset = new TreeMap<>();
    private final ArrayDeque<Long> unansweredNanos = new ArrayDeque<>();

    public PrimaryTimeline(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    public synchronized void onPollSent() {
        unansweredNanos.add(nanoClock.getAsLong());
    }

    /** Records the reply to the oldest unanswered poll. */
    public synchronized void onReply(Position position, long serverMillis) {
        Sample sample = new Sample(position, unansweredNanos.remove(), serverMillis);
        // Higher offsets were lost in a failover or a restart.
        NavigableMap<Long, Span> replaced = spansByOffset.tailMap(position.offset(), true);
        Sample first =
                replaced.isEmpty() ? sample : replaced.firstEntry().getValue().first();
        replaced.clear();
        spansByOffset.put(position.offset(), new Span(first, sample));
        if (spansByOffset.size() > MAX_ENTRIES) {
            halveResolution();
        }
    }

    /** Drops the entries that are closest to their predecessors, so that old and new writes are dated equally well. */
    private void halveResolution() {
        long keptNanos = spansByOffset.firstEntry().getValue().last().sentNanos();
        long minGapNanos = (nanoClock.getAsLong() - keptNanos) / (MAX_ENTRIES / 2);
        Iterator<Span> spans = spansByOffset
                .subMap(spansByOffset.firstKey(), false, spansByOffset.lastKey(), false)
                .values()
                .iterator();
        while (spans.hasNext()) {
            long sentNanos = spans.next().last().sentNanos();
            if (sentNanos - keptNanos < minGapNanos) {
                spans.remove();
            } else {
                keptNanos = sentNanos;
            }
        }
    }

    synchronized void onDisconnected() {
        unansweredNanos.clear();
    }

    /** The age of the oldest write after this offset; 0 if there is no sign of one. */
    public synchronized long lagMillis(long offset) {
        Map.Entry<Long, Span> next = spansByOffset.higherEntry(offset);
        if (next != null) {
            return millisSince(next.getValue().first().sentNanos());
        }
        long waitedMillis = unansweredNanos.isEmpty() ? 0 : millisSince(unansweredNanos.element());
        return waitedMillis > OVERDUE_MILLIS ? waitedMillis : 0;
    }

    private long millisSince(long nanos) {
        return TimeUnit.NANOSECONDS.toMillis(nanoClock.getAsLong() - nanos);
    }

    /** The last poll at which the primary had written nothing after this offset; null if there is none. */
    public synchronized @Nullable Sample lastSampleUpTo(long offset) {
        Map.Entry<Long, Span> entry = spansByOffset.floorEntry(offset);
        return entry == null ? null : entry.getValue().last();
    }

    /** As {@link ArrivalTimes#partAt}, but with the primary's time if a poll shows that the write ran before it arrived. */
    public synchronized ArrivalTimes.Part partAt(long offset, ArrivalTimes arrivals) {
        ArrivalTimes.Part part = arrivals.partAt(offset);
        Map.Entry<Long, Span> next = spansByOffset.ceilingEntry(offset);
        if (next == null || part.arrivalMillis().isEmpty()) {
            return part;
        }
        return new ArrivalTimes.Part(
                Math.min(part.endOffset(), next.getKey()),
                OptionalLong.of(Math.min(
                        part.arrivalMillis().getAsLong(),
                        next.getValue().first().serverMillis())));
    }

    /** Drops what only concerns lower offsets. */
    public synchronized void release(long offset) {
        Long floor = spansByOffset.floorKey(offset);
        if (floor != null) {
            spansByOffset.headMap(floor).clear();
        }
    }
}
