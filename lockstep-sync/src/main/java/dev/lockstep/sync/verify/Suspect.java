package dev.lockstep.sync.verify;

import dev.lockstep.sync.verify.PairedReader.Both;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A key that differed between source and target, and is read repeatedly until it has a verdict. Not thread-safe. */
final class Suspect {
    /* The two sides are not read at the same moment, and a copy lags. So different reads prove nothing while a client writes. A difference
     * is proved when both sides stay unchanged and different for longer than the copy lags: a fifth of the timeout. A key that keeps
     * changing until the timeout is unsettled. */

    enum Verdict {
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
    private long unchangedSinceNanos;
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

    /** When the next read is due. */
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

    /**
     * Judges the key by a new reading.
     *
     * @param readStartNanos when the reading began; a large value takes a while
     * @param nowNanos when it had been read
     */
    Verdict evaluate(KeyState sourceNow, KeyState targetNow, long readStartNanos, long nowNanos) {
        if (states == null) {
            firstReadNanos = nowNanos;
        }
        boolean unchanged = states != null && sourceNow.sameAs(states.source()) && targetNow.sameAs(states.target());
        states = new Both<>(sourceNow, targetNow);
        kinds = KeyState.differences(sourceNow, targetNow);
        if (kinds.isEmpty() && sourceNow.isComplete() && targetNow.isComplete()) {
            return Verdict.EQUAL;
        }
        if (!unchanged) {
            unchangedSinceNanos = nowNanos;
            if (nowNanos - firstReadNanos >= timeoutNanos) {
                return Verdict.UNSETTLED;
            }
        }
        long stableAtNanos = unchangedSinceNanos + timeoutNanos / STABLE_TIME_DIVISOR;
        if (unchanged && readStartNanos >= stableAtNanos) {
            return differsOnlyInDump() ? Verdict.UNSETTLED : Verdict.DIFFERENT;
        }
        nextReadNanos = Math.min(nowNanos + backoffNanos, Math.max(nowNanos, stableAtNanos));
        backoffNanos = Math.min(2 * backoffNanos, MAX_BACKOFF_NANOS);
        return Verdict.AGAIN;
    }

    /** Whether only the DUMP payloads of an unknown type differ. The values may still be equal. */
    boolean differsOnlyInDump() {
        return kinds.equals(Set.of(Difference.Kind.VALUE))
                && !KNOWN_TYPES.contains(states().source().type());
    }
}
