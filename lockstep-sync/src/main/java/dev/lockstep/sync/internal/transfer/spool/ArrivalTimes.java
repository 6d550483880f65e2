package dev.lockstep.sync.internal.transfer.spool;

import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;

/**
 * Records when each part of a replication stream arrived. Servers before Redis 7.0 replicate relative expiry times, and the arrival time
 * approximates the time that they are relative to. For bytes that may have been delayed, the time is recorded as unknown. Thread-safe.
 */
public final class ArrivalTimes {

    /** Parts that arrive within this time count as one. */
    private static final long STEP_MILLIS = 50;
    /** After so long a silence, the bytes of the first {@link #STEP_MILLIS} may have been held up in transit. */
    private static final long SILENCE_MILLIS = 1_000;

    private static final int MAX_ENTRIES = 100_000;
    private static final long NOT_KNOWN = -1;

    /** The arrival time of each part of the stream, by the offset of its end. */
    private final TreeMap<Long, Long> arrivalMillisByOffset = new TreeMap<>();

    /** No arrival times are known before this offset. */
    private long knownFromOffset = Long.MAX_VALUE;

    /** The server had written the stream up to this offset before the connection began, so those bytes arrive late. */
    private long delayedUntilOffset;

    private long lastArrivalMillis;
    private long silenceEndMillis;

    /**
     * Records a new connection to a server.
     *
     * @param receivedOffset up to which the stream had arrived by then
     * @param serverOffset how much of it the server had written by then
     */
    public synchronized void onConnected(long receivedOffset, long serverOffset, long nowMillis) {
        if (arrivalMillisByOffset.isEmpty()) {
            knownFromOffset = receivedOffset;
        }
        delayedUntilOffset = serverOffset;
        lastArrivalMillis = nowMillis;
    }

    /** The stream has arrived up to this offset. */
    public synchronized void onReceived(long receivedOffset, long nowMillis) {
        if (nowMillis - lastArrivalMillis >= SILENCE_MILLIS) {
            silenceEndMillis = nowMillis;
        }
        lastArrivalMillis = nowMillis;
        boolean followsSilence = nowMillis - silenceEndMillis < STEP_MILLIS;
        boolean isKnown = receivedOffset > delayedUntilOffset && !followsSilence;
        Map.Entry<Long, Long> last = arrivalMillisByOffset.lastEntry();
        long arrivalMillis = isKnown ? nowMillis : NOT_KNOWN;
        // Extends the last part if both times are unknown, or both are known and less than STEP_MILLIS apart.
        if (last != null
                && isKnown == (last.getValue() != NOT_KNOWN)
                && arrivalMillis - last.getValue() < STEP_MILLIS) {
            arrivalMillis = last.getValue();
            arrivalMillisByOffset.remove(last.getKey());
        }
        arrivalMillisByOffset.put(receivedOffset, arrivalMillis);
        if (arrivalMillisByOffset.size() > MAX_ENTRIES) {
            knownFromOffset = arrivalMillisByOffset.pollFirstEntry().getKey();
        }
    }

    /**
     * Some of the stream that arrived together.
     *
     * @param arrivalMillis milliseconds since 1970; empty if the arrival says nothing about when the part was sent
     */
    public record Part(long endOffset, OptionalLong arrivalMillis) {}

    /** The part that contains the command or transaction which ends at this offset. */
    public synchronized Part partAt(long offset) {
        Map.Entry<Long, Long> part = arrivalMillisByOffset.ceilingEntry(offset);
        boolean isKnown =
                part != null && part.getValue() != NOT_KNOWN && offset > Math.max(knownFromOffset, delayedUntilOffset);
        return isKnown
                ? new Part(part.getKey(), OptionalLong.of(part.getValue()))
                : new Part(offset, OptionalLong.empty());
    }

    /** Drops the times before this offset. */
    synchronized void release(long offset) {
        while (arrivalMillisByOffset.size() > 1 && arrivalMillisByOffset.firstKey() < offset) {
            knownFromOffset = arrivalMillisByOffset.pollFirstEntry().getKey();
        }
    }
}
