package dev.lockstep.sync.verify;

import dev.lockstep.sync.verify.BothSides.Both;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A key whose two sides differed, with its state from one reading to the next. Not thread-safe. */
final class Suspect {
    /* The two sides are not read at the same moment, and a copy lags. So different readings prove nothing while a client writes. A
     * difference is proved when both sides stay unchanged and different for longer than the copy lags: a fifth of the patience. A
     * key that keeps changing until the patience is over is unsettled. */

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

    private static final Set<String> UNDERSTOOD = Set.of("string", "list", "set", "hash", "zset", "stream");
    private static final int SHARE_OF_PATIENCE = 5;
    private static final long FIRST_PAUSE = 50_000_000;
    private static final long LONGEST_PAUSE = 1_000_000_000;

    private final byte[] key;
    private final long patience;
    private long since;
    private long unchangedSince;
    private long pause = FIRST_PAUSE;
    private long nextReading;
    private @Nullable Both<KeyState> states;
    private Set<Difference.Kind> kinds = Set.of();

    /** @param patience in nanoseconds: how long the key may keep changing */
    Suspect(byte[] key, long patience, long now) {
        this.key = key;
        this.patience = patience;
        this.nextReading = now;
    }

    byte[] key() {
        return key;
    }

    /** When the next reading is due, by the clock of {@code now}. */
    long nextReading() {
        return nextReading;
    }

    /** How the sides differed at the last reading. */
    Set<Difference.Kind> kinds() {
        return kinds;
    }

    /** The states at the last reading. */
    Both<KeyState> states() {
        return Objects.requireNonNull(states, "It was not looked at yet");
    }

    /**
     * Judges the key by a new reading.
     *
     * @param began when the reading began; a large value takes a while
     * @param now when it had been read
     */
    Verdict look(KeyState sourceNow, KeyState targetNow, long began, long now) {
        if (states == null) {
            since = now;
        }
        boolean unchanged = states != null && sourceNow.sameAs(states.source()) && targetNow.sameAs(states.target());
        states = new Both<>(sourceNow, targetNow);
        kinds = KeyState.differences(sourceNow, targetNow);
        if (kinds.isEmpty() && sourceNow.steady() && targetNow.steady()) {
            return Verdict.EQUAL;
        }
        if (!unchanged) {
            unchangedSince = now;
            if (now - since >= patience) {
                return Verdict.UNSETTLED;
            }
        }
        long enough = unchangedSince + patience / SHARE_OF_PATIENCE;
        if (unchanged && began >= enough) {
            return differsOnlyInDump() ? Verdict.UNSETTLED : Verdict.DIFFERENT;
        }
        nextReading = Math.min(now + pause, Math.max(now, enough));
        pause = Math.min(2 * pause, LONGEST_PAUSE);
        return Verdict.AGAIN;
    }

    /** Whether only the DUMP payloads of an unknown type differ. The values may still be equal. */
    boolean differsOnlyInDump() {
        return kinds.equals(Set.of(Difference.Kind.VALUE))
                && !UNDERSTOOD.contains(states().source().type());
    }
}
