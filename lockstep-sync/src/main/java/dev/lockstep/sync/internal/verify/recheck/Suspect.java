package dev.lockstep.sync.internal.verify.recheck;

import dev.lockstep.sync.internal.verify.content.KeyState;
import dev.lockstep.sync.internal.verify.content.PairedReader.Both;
import dev.lockstep.sync.verify.Difference;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A key that has differed between source and target, or has changed, and is read repeatedly until it has a verdict. Not thread-safe. */
public final class Suspect {
    /* The two sides are not read at the same moment, and a copy lags. So while a client writes, different reads prove nothing, and neither
     * do equal ones. A key is equal if it matches once the target has its last change. It differs if both sides stay unchanged and
     * different for a fifth of the timeout, and until the target has caught up. A key that keeps changing until the timeout is
     * unsettled. */

    /**
     * What the {@link WriteMonitor} knows about a read.
     *
     * @param caughtUpNanos the target had every write before this time when the read began
     * @param lastChangeNanos the key did not change in the source between this time and the end of the read
     * @param isTracked false if that time is of a change to any key
     */
    record Writes(long caughtUpNanos, long lastChangeNanos, boolean isTracked) {}

    public enum Verdict {
        /** Both sides hold the same. */
        EQUAL,
        /** The key must be read again. */
        AGAIN,
        /** They differ, and stay so. */
        DIFFERENT,
        /** No verdict is possible. */
        UNSETTLED
    }

    private static final Set<String> KNOWN_TYPES = Set.of("string", "list", "set", "hash", "zset", "stream");
    private static final int STABLE_TIME_DIVISOR = 5;
    private static final long INITIAL_BACKOFF_NANOS = 50_000_000;
    private static final long MAX_BACKOFF_NANOS = 1_000_000_000;

    private final byte[] key;
    private final long timeoutNanos;
    private long firstReadNanos;
    /** Since when all readings of both sides have been the same. */
    private long unchangedSinceNanos;
    /** When a read last showed a change in the source. Tracking does not report those of a stream's groups. */
    private long seenChangeNanos = Long.MIN_VALUE;

    /** The {@link Writes#lastChangeNanos} of the previous reading. */
    private long reportedChangeNanos;
    /** Whether a read has shown a change or a difference. */
    private boolean isBusy;

    private boolean isWaitingForTarget;
    private long backoffNanos = INITIAL_BACKOFF_NANOS;
    private long nextReadNanos;
    private @Nullable Both<KeyState> states;
    private Set<Difference.Kind> kinds = Set.of();

    /** @param timeoutNanos how long the key may keep changing */
    Suspect(byte[] key, long timeoutNanos, long nowNanos) {
        this.key = key;
        this.timeoutNanos = timeoutNanos;
        this.nextReadNanos = nowNanos;
    }

    byte[] key() {
        return key;
    }

    long nextReadNanos() {
        return nextReadNanos;
    }

    /** How the sides differed at the last reading. */
    Set<Difference.Kind> kinds() {
        return kinds;
    }

    /** The states at the last reading. */
    Both<KeyState> states() {
        return Objects.requireNonNull(states, "The key has not been rechecked yet");
    }

    /** Whether the last reading found both sides the same. */
    boolean matches() {
        return kinds.isEmpty()
                && states().source().isComplete()
                && states().target().isComplete();
    }

    /** Whether the key has stopped changing, but the target may still lack its last change. */
    boolean isWaitingForTarget() {
        return isWaitingForTarget;
    }

    /** Postpones the read that is due if it could not lead to a verdict yet, and returns whether it did. */
    boolean postpone(Writes writes, long nowNanos) {
        boolean isEarly = writes.isTracked
                ? writes.lastChangeNanos >= writes.caughtUpNanos
                : !isBusy && unchangedSinceNanos >= writes.caughtUpNanos;
        if (states == null || !isEarly || nowNanos - firstReadNanos >= timeoutNanos) {
            return false;
        }
        nextReadNanos = nowNanos + INITIAL_BACKOFF_NANOS;
        return true;
    }

    /**
     * Judges the key by a new reading.
     *
     * @param readStartNanos when the reading began; a large value takes a while
     * @param nowNanos when it had been read
     */
    Verdict evaluate(Both<KeyState> current, Writes writes, long readStartNanos, long nowNanos) {
        boolean unchanged = record(current, writes, nowNanos);
        if (matches() && isMatchConclusive(writes, unchanged, readStartNanos)) {
            return Verdict.EQUAL;
        }
        long stableNanos = timeoutNanos / STABLE_TIME_DIVISOR;
        long stableAtNanos = unchangedSinceNanos + stableNanos;
        boolean isStable = unchanged && readStartNanos >= stableAtNanos;
        isWaitingForTarget = isStable && unchangedSinceNanos >= writes.caughtUpNanos;
        if (isStable && !isWaitingForTarget && !matches()) {
            return differsOnlyInDump() ? Verdict.UNSETTLED : Verdict.DIFFERENT;
        }
        if ((!unchanged || isWaitingForTarget) && nowNanos - firstReadNanos >= timeoutNanos) {
            return Verdict.UNSETTLED;
        }
        // Only frequent reads find the quiet interval between two changes.
        backoffNanos = !unchanged || matches() || isStable
                ? INITIAL_BACKOFF_NANOS
                : Math.min(2 * backoffNanos, MAX_BACKOFF_NANOS);
        nextReadNanos = nowNanos + backoffNanos;
        if (!isStable) {
            nextReadNanos = Math.min(nextReadNanos, Math.max(nowNanos, stableAtNanos));
        }
        return Verdict.AGAIN;
    }

    /** Returns whether neither side has changed since the previous reading. */
    private boolean record(Both<KeyState> current, Writes writes, long nowNanos) {
        boolean unchanged = false;
        if (states == null) {
            firstReadNanos = nowNanos;
        } else {
            boolean isSameSource = current.source().sameAs(states.source());
            seenChangeNanos = isSameSource ? seenChangeNanos : nowNanos;
            unchanged = isSameSource
                    && current.target().sameAs(states.target())
                    && !(writes.isTracked && writes.lastChangeNanos != reportedChangeNanos);
            isBusy |= !unchanged;
        }
        reportedChangeNanos = writes.lastChangeNanos;
        unchangedSinceNanos = unchanged ? unchangedSinceNanos : nowNanos;
        states = current;
        kinds = KeyState.differences(current.source(), current.target());
        isBusy |= !matches();
        return unchanged;
    }

    private boolean isMatchConclusive(Writes writes, boolean unchanged, long readStartNanos) {
        if (writes.lastChangeNanos < writes.caughtUpNanos) {
            // A reported change has a more exact time than the read that showed it.
            boolean hasUnreportedChanges = states().source().type().equals("stream");
            return !hasUnreportedChanges || seenChangeNanos < writes.caughtUpNanos;
        }
        // Without tracking, equal readings stand in for reports. They miss a value that returns, so a busy key needs
        // many.
        return !writes.isTracked
                && unchanged
                && unchangedSinceNanos < writes.caughtUpNanos
                && (!isBusy || readStartNanos - unchangedSinceNanos >= TargetLag.assumedNanos(timeoutNanos));
    }

    /** Whether only the DUMP payloads of an unknown type differ. The values may still be equal. */
    boolean differsOnlyInDump() {
        return kinds.equals(Set.of(Difference.Kind.VALUE))
                && !KNOWN_TYPES.contains(states().source().type());
    }
}
