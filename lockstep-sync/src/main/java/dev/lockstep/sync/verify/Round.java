package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.verify.BothSides.Both;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** What one reading of the changed keys has found: which differ, and which take the time. Thread-safe. */
final class Round {

    private static final long LARGE_BYTES = 1 << 20;
    /** A key takes about as long as so many bytes of a value. */
    private static final long BYTES_OF_A_KEY = 1 << 10;

    private static final int NAMED = 3;

    private record Large(DatabaseKey key, String type, Size size) {
        @Override
        public String toString() {
            return String.format(
                    Locale.ROOT,
                    "%s, a %s of %,d %s",
                    key,
                    type.equals("zset") ? "sorted set" : type,
                    size.elements(),
                    type.equals("string") ? "bytes" : "elements");
        }
    }

    private final int keys;
    private final Map<Integer, List<byte[]>> unequal = new TreeMap<>();
    private final List<Large> large = new ArrayList<>();
    private final Map<DatabaseKey, Expiry> late = new HashMap<>();
    private int read;
    private long bytesOfOthers;

    /** @param keys how many keys the round reads */
    Round(int keys) {
        this.keys = keys;
    }

    /** Takes the source's database and name. */
    synchronized void add(int database, byte[] key, Both<KeyState> states) {
        read++;
        if (KeyState.mayDiffer(states.source(), states.target())) {
            unequal.computeIfAbsent(database, any -> new ArrayList<>()).add(key);
        }
        if (KeyState.onlyExpiresLate(states.source(), states.target())) {
            late.put(DatabaseKey.of(database, key), states.source().expiry());
        }
        Size size = states.source().size();
        if (size.bytes() >= LARGE_BYTES && !size.guessed()) {
            large.add(new Large(DatabaseKey.of(database, key), states.source().type(), size));
        } else {
            bytesOfOthers += BYTES_OF_A_KEY + (size.guessed() ? 0 : size.bytes());
        }
    }

    int keys() {
        return keys;
    }

    synchronized int left() {
        return keys - read;
    }

    /** The keys that differed, by database. Call it when the round has ended. */
    synchronized Map<Integer, List<byte[]>> unequal() {
        return unequal;
    }

    /** Those that only expire late in the target, with the source's time. */
    synchronized Map<DatabaseKey, Expiry> late() {
        return late;
    }

    synchronized List<DatabaseKey> largeKeys() {
        return large.stream().map(Large::key).toList();
    }

    /** Whether the large keys took longer than all others together. */
    synchronized boolean isMostlyLargeKeys() {
        return large.stream().mapToLong(key -> key.size().bytes()).sum() > bytesOfOthers;
    }

    /** The largest keys, as text for the user; empty if none is large. */
    synchronized String largest() {
        return large.stream()
                        .sorted(Comparator.comparingLong(key -> -key.size().bytes()))
                        .limit(NAMED)
                        .map(Large::toString)
                        .collect(Collectors.joining("; "))
                + (large.size() > NAMED ? "; and " + (large.size() - NAMED) + " more" : "");
    }
}
