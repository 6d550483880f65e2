package dev.lockstep.sync.internal.spool;

import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;

/**
 * Records when each part of a stream arrived. Servers before Redis 7.0 send expiry times that are relative to the moment of
 * sending. That moment is unknown for bytes that were delayed. Thread-safe.
 */
public final class ArrivalTimes {

    /** Parts that arrive within this time count as one. */
    private static final long STEP_MILLIS = 50;
    /** The first bytes after so long a silence may have been delayed in transit. */
    private static final long SILENCE_MILLIS = 1_000;

    private static final int MOST = 100_000;
    private static final long NOT_KNOWN = -1;

    /** The arrival time of each part of the stream, by the offset of its end. */
    private final TreeMap<Long, Long> times = new TreeMap<>();

    /** No arrival times are known before this offset. */
    private long from = Long.MAX_VALUE;

    /** The server had written the stream up to this offset before the connection began, so those bytes arrive late. */
    private long delayedUntil;

    private long lastArrivalAt;
    private long silenceEndedAt;

    /**
     * Records a new connection to a server.
     *
     * @param end up to which the stream had arrived by then
     * @param written how much of it the server had written by then
     */
    public synchronized void connected(long end, long written, long now) {
        from = times.isEmpty() ? end : from;
        delayedUntil = written;
        lastArrivalAt = now;
    }

    /** The stream has arrived up to this offset. */
    public synchronized void arrived(long end, long now) {
        if (now - lastArrivalAt >= SILENCE_MILLIS) {
            silenceEndedAt = now;
        }
        lastArrivalAt = now;
        boolean isKnown = end > delayedUntil && now - silenceEndedAt >= STEP_MILLIS;
        Map.Entry<Long, Long> last = times.lastEntry();
        long at = isKnown ? now : NOT_KNOWN;
        if (last != null && isKnown == (last.getValue() != NOT_KNOWN) && at - last.getValue() < STEP_MILLIS) {
            at = last.getValue();
            times.remove(last.getKey());
        }
        times.put(end, at);
        if (times.size() > MOST) {
            from = times.pollFirstEntry().getKey();
        }
    }

    /**
     * Some of the stream that arrived together.
     *
     * @param at milliseconds since 1970; empty if the arrival says nothing about when the part was sent
     */
    public record Part(long to, OptionalLong at) {}

    /** The part that contains the unit which ends at this offset. */
    public synchronized Part of(long offset) {
        Map.Entry<Long, Long> part = times.ceilingEntry(offset);
        boolean isKnown = part != null && part.getValue() != NOT_KNOWN && offset > Math.max(from, delayedUntil);
        return isKnown
                ? new Part(part.getKey(), OptionalLong.of(part.getValue()))
                : new Part(offset, OptionalLong.empty());
    }

    /** Drops the times before this offset. */
    synchronized void release(long offset) {
        while (times.size() > 1 && times.firstKey() < offset) {
            from = times.pollFirstEntry().getKey();
        }
    }
}
