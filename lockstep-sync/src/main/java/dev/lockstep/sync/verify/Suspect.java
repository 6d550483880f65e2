package dev.lockstep.sync.verify;

import java.util.Map;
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
    private long stillSince;
    private long pause = FIRST_PAUSE;
    private long nextLook;
    private @Nullable KeyState source;
    private @Nullable KeyState target;
    private Set<Difference.Kind> kinds = Set.of();

    /** @param patience in nanoseconds: how long the key may keep changing */
    Suspect(byte[] key, long patience, long now) {
        this.key = key;
        this.patience = patience;
        this.nextLook = now;
    }

    byte[] key() {
        return key;
    }

    /** When the next reading is due, by the clock of {@code now}. */
    long nextLook() {
        return nextLook;
    }

    /** How the sides differed at the last reading. */
    Set<Difference.Kind> kinds() {
        return kinds;
    }

    /** How both sides were at the last look; source first. */
    Map.Entry<KeyState, KeyState> states() {
        if (source == null || target == null) {
            throw new IllegalStateException("It was not looked at yet");
        }
        return Map.entry(source, target);
    }

    /**
     * Judges the key by a new reading.
     *
     * @param began when the reading began; a large value takes a while
     * @param now when it had been read
     */
    Verdict look(KeyState sourceNow, KeyState targetNow, long began, long now) {
        if (source == null) {
            since = now;
        }
        boolean still = source != null && target != null && sourceNow.sameAs(source) && targetNow.sameAs(target);
        source = sourceNow;
        target = targetNow;
        kinds = KeyState.differences(sourceNow, targetNow);
        if (kinds.isEmpty() && sourceNow.steady() && targetNow.steady()) {
            return Verdict.EQUAL;
        }
        if (!still) {
            stillSince = now;
            if (now - since >= patience) {
                return Verdict.UNSETTLED;
            }
        }
        long enough = stillSince + patience / SHARE_OF_PATIENCE;
        if (still && began >= enough) {
            return isBeyondUs() ? Verdict.UNSETTLED : Verdict.DIFFERENT;
        }
        nextLook = Math.min(now + pause, Math.max(now, enough));
        pause = Math.min(2 * pause, LONGEST_PAUSE);
        return Verdict.AGAIN;
    }

    /** Whether only serialised forms differ, which does not say that the values do. */
    boolean isBeyondUs() {
        return source != null && kinds.equals(Set.of(Difference.Kind.VALUE)) && !UNDERSTOOD.contains(source.type());
    }
}
