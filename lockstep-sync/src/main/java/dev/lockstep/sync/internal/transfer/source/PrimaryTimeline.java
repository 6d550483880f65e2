package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.sync.internal.transfer.spool.ArrivalTimes;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.topology.Position;
import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Records, from polls, when a shard's primary reached which replication offset. Thread-safe.
 *
 * <p>If one poll returns offset 100 and the next one 200, the write at 150 ran between them. That holds wherever the write is delayed
 * afterwards: in a replica, on a link or in the spool. So the timeline gives the lag of a copy, and the time of each write.
 */
public final class PrimaryTimeline {

    private static final int MAX_ENTRIES = 4_096;

    /** {@link #writeTo} saves this many of the latest entries, and about as many of the older ones, evenly spaced. */
    private static final int SAVED_ENTRIES = 128;

    /** A reply that is this late may be queued behind writes, so the wait counts as lag. */
    public static final long OVERDUE_MILLIS = 1_000;

    /**
     * One answered poll. Every write after the position ran later than both times.
     *
     * @param sentNanos when the poll was sent, by the local monotonic clock
     * @param serverMillis the primary's clock
     */
    public record Sample(Position position, long sentNanos, long serverMillis) {}

    /** The first and the last poll that returned one offset, and when the first was answered. */
    private record Span(Sample first, Sample last, long answeredNanos) {}

    private final LongSupplier nanoClock;
    private final TreeMap<Long, Span> spansByOffset = new TreeMap<>();
    private final ArrayDeque<Long> unansweredNanos = new ArrayDeque<>();

    /** When the poll was sent that was overdue at a disconnect, so that the lag keeps growing; null once another poll is answered. */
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
        record(new Sample(position, unansweredNanos.remove(), serverMillis));
    }

    /** Records the end of the stream of a shard that has given away its last slot, and can no longer be polled. */
    public synchronized void onDissolved(Position end) {
        Sample previous = lastSampleUpTo(end.offset());
        record(new Sample(end, nanoClock.getAsLong(), previous == null ? 0 : previous.serverMillis()));
    }

    private void record(Sample sample) {
        Position position = sample.position();
        // The sample extends the entry with its offset. Higher offsets were lost in a failover or a restart.
        NavigableMap<Long, Span> replaced = spansByOffset.tailMap(position.offset(), /* inclusive= */ true);
        Sample first = firstSample(sample, replaced);
        stalledSinceNanos = null;
        lastReplyNanos = nanoClock.getAsLong();
        Span same = spansByOffset.get(position.offset());
        long answeredNanos =
                same != null && same.last().position().equals(position) ? same.answeredNanos() : lastReplyNanos;
        replaced.clear();
        spansByOffset.put(position.offset(), new Span(first, sample, answeredNanos));
        if (spansByOffset.size() > MAX_ENTRIES) {
            halveResolution();
        }
    }

    /** The start of a new entry. It keeps the time of a replaced entry or of a stalled poll, so that the lag is not understated. */
    private Sample firstSample(Sample sample, NavigableMap<Long, Span> replaced) {
        Position position = sample.position();
        if (replaced.isEmpty()) {
            return stalledSinceNanos == null ? sample : new Sample(position, stalledSinceNanos, sample.serverMillis());
        }
        Sample earlier = replaced.firstEntry().getValue().first();
        return earlier.position().equals(position)
                ? earlier
                : new Sample(position, earlier.sentNanos(), sample.serverMillis());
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

    /** The age of the oldest write after this offset. If no poll has shown one: the wait for an overdue poll, or else 0. */
    public synchronized long lagMillis(long offset) {
        Map.Entry<Long, Span> next = spansByOffset.higherEntry(offset);
        Long sinceNanos = next == null
                ? overdueSinceNanos()
                : (Long) next.getValue().first().sentNanos();
        return sinceNanos == null ? 0 : millisSince(sinceNanos);
    }

    /** How long an overdue poll has waited for its reply; 0 if there is none. */
    public long replyDelayMillis() {
        return lagMillis(Long.MAX_VALUE); // no write lies after that offset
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

    /** A time such that the stream up to this offset has all of the primary's earlier writes; null if no poll shows one. */
    public @Nullable Long completeBeforeNanos(Generation generation, long offset) {
        Sample reached = lastSampleUpTo(offset);
        if (reached == null) {
            return null;
        }
        // The poll must belong to this stream, since a primary that has restarted repeats offsets.
        Position position = reached.position();
        return generation.hasPassed(position.replicationId(), position.offset()) ? (Long) reached.sentNanos() : null;
    }

    /** A time by which the write at this offset had run; null if no poll has reached the offset. */
    public synchronized @Nullable Long ranBeforeNanos(long offset) {
        Map.Entry<Long, Span> entry = spansByOffset.ceilingEntry(offset);
        return entry == null ? null : (Long) entry.getValue().answeredNanos();
    }

    /** The earliest known position that includes every write up to this time; null if no later poll was answered. */
    public synchronized @Nullable Position positionAfter(long nanos) {
        return spansByOffset.values().stream()
                .map(Span::last)
                .filter(sample -> sample.sentNanos() - nanos > 0)
                .map(Sample::position)
                .findFirst()
                .orElse(null);
    }

    /** Estimates when the write at an offset ran: its arrival time, clamped to the primary's clock at the polls before and after it. */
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

    /** @param toMillis converts monotonic nanoseconds to milliseconds since 1970, and may round up */
    synchronized void writeTo(DataOutput out, LongUnaryOperator toMillis) throws IOException {
        int left = spansByOffset.size();
        int step = left / SAVED_ENTRIES + 1;
        int index = 0;
        for (Span span : spansByOffset.values()) {
            if (left-- <= SAVED_ENTRIES || index++ % step == 0) {
                out.writeBoolean(true);
                out.writeUTF(span.last().position().replicationId());
                out.writeLong(span.last().position().offset());
                // The two local times are moved apart by a millisecond each, which covers the rounding.
                out.writeLong(toMillis.applyAsLong(span.last().sentNanos()) - 1);
                out.writeLong(span.last().serverMillis());
                out.writeLong(toMillis.applyAsLong(span.answeredNanos()) + 1);
            }
        }
        out.writeBoolean(false);
    }

    /** The opposite of {@link #writeTo}. */
    synchronized void readFrom(DataInput in, LongUnaryOperator toNanos) throws IOException {
        while (in.readBoolean()) {
            Sample sample = new Sample(
                    new Position(in.readUTF(), in.readLong()), toNanos.applyAsLong(in.readLong()), in.readLong());
            spansByOffset.put(sample.position().offset(), new Span(sample, sample, toNanos.applyAsLong(in.readLong())));
        }
    }

    /** Drops the entries before the last one at or below this offset. */
    public synchronized void release(long offset) {
        Long floor = spansByOffset.floorKey(offset);
        if (floor != null) {
            spansByOffset.headMap(floor).clear();
        }
    }
}
