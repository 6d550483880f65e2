package dev.lockstep.sync.internal.verify.recheck;

import dev.lockstep.sync.internal.verify.content.KeyState;
import dev.lockstep.sync.internal.verify.content.PairedReader.Both;
import dev.lockstep.sync.verify.Difference;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A key that has differed between source and target, or has changed, and is read repeatedly until it has a verdict. Not thread-safe. */
public final class Suspect {
    /* The two sides are not read at the same moment, and a copy lags. So while a client writes, a single reading proves nothing, whether it
     * matches or not. The verdicts are:
     *
     *     EQUAL       it matches, and the target had its last change before the reading
     *     DIFFERENT   it differs, is stable (neither side has changed for a fifth of the timeout), and the target has caught up
     *     UNSETTLED   at the timeout it still changes or waits for the target; or only its DUMP payloads differ */

    /**
     * What the {@link WriteMonitor} knows about a read.
     *
     * @param caughtUpNanos the target had every write before this time when the read began
     * @param lastChangeNanos the key did not change in the source between this time and the end of the read
     * @param isTracked whether the source reports changes key by key. If not, {@code lastChangeNanos} is that of any key
     */
    record Writes(long caughtUpNanos, long lastChangeNanos, boolean isTracked) {
        boolean targetHasWritesUpTo(long nanos) {
            return nanos < caughtUpNanos;
        }
    }

    public enum Verdict {
        EQUAL,
        /** No verdict yet: the key must be read again. */
        AGAIN,
        DIFFERENT,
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
    /** When a reading last showed a change in the source. Needed for streams, since tracking does not report changes of their groups. */
    private long seenChangeNanos = Long.MIN_VALUE;

    /** The {@link Writes#lastChangeNanos} of the previous reading. */
    private long reportedChangeNanos;

    private boolean hasChangedOrDiffered;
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

    /** Postpones a due read, other than the first or last, if the target lags too far for a verdict. Returns whether it did. */
    boolean postpone(Writes writes, long nowNanos) {
        boolean isEarly = writes.isTracked
                ? !writes.targetHasWritesUpTo(writes.lastChangeNanos)
                : !hasChangedOrDiffered && !writes.targetHasWritesUpTo(unchangedSinceNanos);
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
        long stableAtNanos = unchangedSinceNanos + timeoutNanos / STABLE_TIME_DIVISOR;
        boolean isStable = unchanged && readStartNanos >= stableAtNanos;
        isWaitingForTarget = isStable && !writes.targetHasWritesUpTo(unchangedSinceNanos);
        if (isStable && !isWaitingForTarget && !matches()) {
            return differsOnlyInDump() ? Verdict.UNSETTLED : Verdict.DIFFERENT;
        }
        if ((!unchanged || isWaitingForTarget) && nowNanos - firstReadNanos >= timeoutNanos) {
            return Verdict.UNSETTLED;
        }
        // A key that only has to stay different until it is stable is read ever more rarely, but once at that time.
        // Any other is read often, since only that finds a quiet interval between two changes.
        boolean awaitsStability = unchanged && !matches() && !isStable;
        backoffNanos = awaitsStability ? Math.min(2 * backoffNanos, MAX_BACKOFF_NANOS) : INITIAL_BACKOFF_NANOS;
        nextReadNanos = nowNanos + backoffNanos;
        if (!isStable) {
            nextReadNanos = Math.min(nextReadNanos, Math.max(nowNanos, stableAtNanos));
        }
        return Verdict.AGAIN;
    }

    /** Stores a reading. Returns true if neither side has changed since the previous one. */
    private boolean record(Both<KeyState> current, Writes writes, long nowNanos) {
        boolean unchanged = false;
        if (states == null) {
            firstReadNanos = nowNanos;
        } else {
            boolean isSameSource = current.source().sameAs(states.source());
            seenChangeNanos = isSameSource ? seenChangeNanos : nowNanos;
            boolean isChangeReported = writes.isTracked && writes.lastChangeNanos != reportedChangeNanos;
            unchanged = isSameSource && current.target().sameAs(states.target()) && !isChangeReported;
            hasChangedOrDiffered |= !unchanged;
        }
        reportedChangeNanos = writes.lastChangeNanos;
        unchangedSinceNanos = unchanged ? unchangedSinceNanos : nowNanos;
        states = current;
        kinds = KeyState.differences(current.source(), current.target());
        hasChangedOrDiffered |= !matches();
        return unchanged;
    }

    private boolean isMatchConclusive(Writes writes, boolean unchanged, long readStartNanos) {
        if (writes.targetHasWritesUpTo(writes.lastChangeNanos)) {
            // A report dates a change more exactly than a reading, so readings count only where reports may be missing.
            boolean mayChangeUnreported = states().source().type().equals("stream");
            return !mayChangeUnreported || writes.targetHasWritesUpTo(seenChangeNanos);
        }
        if (writes.isTracked) {
            return false;
        }
        // Without tracking, the last change may be another key's, so equal readings must show that this one is quiet.
        // They miss a value that changes and returns, so an active key must stay the same for the target's assumed lag.
        return unchanged
                && writes.targetHasWritesUpTo(unchangedSinceNanos)
                && (!hasChangedOrDiffered
                        || readStartNanos - unchangedSinceNanos >= TargetLag.assumedNanos(timeoutNanos));
    }

    /** Whether only the DUMP payloads of an unknown type differ. The values may still be equal. */
    boolean differsOnlyInDump() {
        return kinds.equals(Set.of(Difference.Kind.VALUE))
                && !KNOWN_TYPES.contains(states().source().type());
    }
}
