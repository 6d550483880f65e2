package dev.lockstep.sync.internal.verify.run;

import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.verify.content.Expiry;
import dev.lockstep.sync.internal.verify.content.KeyState;
import dev.lockstep.sync.internal.verify.content.PairedReader.Both;
import dev.lockstep.sync.internal.verify.side.ContentSize;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** The result of comparing a set of changed keys once: which differ, and which are so large that they dominate the time. Thread-safe. */
public final class ComparisonRound {

    private static final long LARGE_BYTES = 1 << 20;
    /** The fixed cost of comparing a key, expressed as the number of value bytes that take as long. */
    private static final long KEY_COST_BYTES = 1 << 10;

    private static final int MAX_REPORTED_KEYS = 3;

    private record LargeKey(DatabaseKey key, String type, ContentSize size) {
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

    private final int keyCount;
    private final Map<Integer, List<byte[]>> unequal = new TreeMap<>();
    private final List<LargeKey> large = new ArrayList<>();
    private final Map<DatabaseKey, Expiry> lateExpiries = new HashMap<>();
    private int readCount;
    private long smallKeyBytes;

    /** @param keyCount how many keys the round reads */
    public ComparisonRound(int keyCount) {
        this.keyCount = keyCount;
    }

    /** Records the result for one key, identified by its database and name at the source. */
    public synchronized void add(int database, byte[] key, Both<KeyState> states) {
        readCount++;
        if (KeyState.mayDiffer(states.source(), states.target())) {
            unequal.computeIfAbsent(database, _ -> new ArrayList<>()).add(key);
        }
        if (KeyState.onlyExpiresLate(states.source(), states.target())) {
            lateExpiries.put(DatabaseKey.of(database, key), states.source().expiry());
        }
        ContentSize size = states.source().size();
        if (size.bytes() >= LARGE_BYTES && !size.guessed()) {
            large.add(
                    new LargeKey(DatabaseKey.of(database, key), states.source().type(), size));
        } else {
            smallKeyBytes += KEY_COST_BYTES + (size.guessed() ? 0 : size.bytes());
        }
    }

    public int keyCount() {
        return keyCount;
    }

    public synchronized int remaining() {
        return keyCount - readCount;
    }

    /** The keys that differed, by database. Call it when the round has ended. */
    public synchronized Map<Integer, List<byte[]>> unequal() {
        return unequal;
    }

    /** The keys whose only difference is a later expiry in the target, each with its expiry at the source. */
    public synchronized Map<DatabaseKey, Expiry> lateExpiries() {
        return lateExpiries;
    }

    public synchronized List<DatabaseKey> largeKeys() {
        return large.stream().map(LargeKey::key).toList();
    }

    /** Whether the large keys took longer than all others together. */
    public synchronized boolean isMostlyLargeKeys() {
        return large.stream().mapToLong(key -> key.size().bytes()).sum() > smallKeyBytes;
    }

    /** The largest keys, as text for the user; empty if none is large. */
    public synchronized String describeLargest() {
        String largest = large.stream()
                .sorted(Comparator.comparingLong(key -> -key.size().bytes()))
                .limit(MAX_REPORTED_KEYS)
                .map(LargeKey::toString)
                .collect(Collectors.joining("; "));
        int unreported = large.size() - MAX_REPORTED_KEYS;
        return unreported > 0 ? largest + "; and " + unreported + " more" : largest;
    }
}
