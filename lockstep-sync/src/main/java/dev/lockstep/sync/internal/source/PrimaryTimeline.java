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
    public static final long OVERDUE_MILLIS = 1_000;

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

    /** When the oldest poll was sent that was overdue at a disconnect; null once another poll is answered. */
    private @Nullable Long stalledSinceNanos;

    private long lastReplyNanos;

    public PrimaryTimeline(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        this.lastReplyNanos = nanoClock.getAsLong();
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
                new Sample(position, stalledSinceNanos == null ? sample.sentNanos() : stalledSinceNanos, serverMillis);
        if (!replaced.isEmpty()) {
            Sample earlier = replaced.firstEntry().getValue().first();
            first = earlier.position().equals(position)
                    ? earlier
                    : new Sample(position, earlier.sentNanos(), serverMillis);
        }
        stalledSinceNanos = null;
        lastReplyNanos = nanoClock.getAsLong();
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
        stalledSinceNanos = overdueSinceNanos();
        unansweredNanos.clear();
    }

    /** The age of the oldest write after this offset; 0 if there is no sign of one. */
    public synchronized long lagMillis(long offset) {
        Map.Entry<Long, Span> next = spansByOffset.higherEntry(offset);
        Long sinceNanos = next == null
                ? overdueSinceNanos()
                : (Long) next.getValue().first().sentNanos();
        return sinceNanos == null ? 0 : millisSince(sinceNanos);
    }

    /** How long an overdue poll has waited for its reply; 0 if there is none. */
    public long replyDelayMillis() {
        return lagMillis(Long.MAX_VALUE);
    }

    /** How long the primary has not answered. */
    public synchronized long silenceMillis() {
        return millisSince(lastReplyNanos);
    }

    private @Nullable Long overdueSinceNanos() {
        Long oldestNanos = stalledSinceNanos == null ? unansweredNanos.peek() : stalledSinceNanos;
        return oldestNanos != null && millisSince(oldestNanos) > OVERDUE_MILLIS ? oldestNanos : null;
    }

    private long millisSince(long nanos) {
        return TimeUnit.NANOSECONDS.toMillis(nanoClock.getAsLong() - nanos);
    }

    /** The last poll at which the primary had written nothing after this offset; null if there is none. */
    public synchronized @Nullable Sample lastSampleUpTo(long offset) {
        Map.Entry<Long, Span> entry = spansByOffset.floorEntry(offset);
        return entry == null ? null : entry.getValue().last();
    }

    /** As {@link ArrivalTimes#partAt}, but with the time bounded by the primary's clock at the polls before and after the write. */
    public synchronized ArrivalTimes.Part partAt(long offset, ArrivalTimes arrivals) {
        ArrivalTimes.Part part = arrivals.partAt(offset);
        Map.Entry<Long, Span> next = spansByOffset.ceilingEntry(offset);
        if (part.arrivalMillis().isEmpty()) {
            return part;
        }
        Sample previous = lastSampleUpTo(offset - 1);
        long millis = Math.max(part.arrivalMillis().getAsLong(), previous == null ? 0 : previous.serverMillis());
        return next == null
                ? new ArrivalTimes.Part(part.endOffset(), OptionalLong.of(millis))
                : new ArrivalTimes.Part(
                        Math.min(part.endOffset(), next.getKey()),
                        OptionalLong.of(Math.min(millis, next.getValue().first().serverMillis())));
    }

    /** Drops what only concerns lower offsets. */
    public synchronized void release(long offset) {
        Long floor = spansByOffset.floorKey(offset);
        if (floor != null) {
            spansByOffset.headMap(floor).clear();
        }
    }
}
