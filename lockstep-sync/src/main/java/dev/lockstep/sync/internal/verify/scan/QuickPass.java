package dev.lockstep.sync.internal.verify.scan;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.format.internal.key.KeyMapping;
import dev.lockstep.sync.internal.verify.content.PairedReader;
import dev.lockstep.sync.internal.verify.content.StringContentReader;
import dev.lockstep.sync.internal.verify.scan.QuickReader.Read;
import dev.lockstep.sync.internal.verify.side.Side;
import io.lettuce.core.RedisException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Proves small keys equal by comparing the replies of the source and the target, without decoding them. It never reports a difference: a
 * key that it cannot prove equal, for whatever reason, is left to the {@link PairedReader}. Thread-safe.
 */
public final class QuickPass {
    /* A batch takes up to three round trips:
     *
     *     source                                  target
     *  1  TYPE                                    MEMORY USAGE
     *  2  strings: GETRANGE, PEXPIRETIME          strings: GETRANGE, PEXPIRETIME
     *     others: MEMORY USAGE
     *  3  others: DUMP, PEXPIRETIME               others: DUMP, PEXPIRETIME
     *
     * The sizes keep a large value from being dumped or read twice. A dump includes the type and the expiry times of hash
     * fields. Strings are not dumped, because the server would compress them. */

    /** More than for a full read, since a key needs less memory here. That halves the system calls and thread wake-ups. */
    static final int BATCH_KEYS = 2 * BatchExecutor.BATCH_KEYS;

    private static final String STRING = "string";
    private static final int MAX_STRING_BYTES = StringContentReader.FIRST_BYTES;

    /** Compressing a larger dump can cost the server more than returning the elements. */
    private static final int MAX_DUMPED_BYTES = 1 << 10;

    private final Side source;
    private final Side target;
    private final DatabasePair databases;
    private final KeyMapping mapping;
    private final HashKey hashKey;

    // A skipper suspends a shortcut for some batches after it has failed for most keys, since those are read twice.
    private final BatchSkipper comparisons = new BatchSkipper();
    private final BatchSkipper existenceChecks = new BatchSkipper();
    /** Some types rarely match: equal values have different dumps if they are hash tables, or the two releases encode them differently. */
    private final Map<String, BatchSkipper> skippersByType = new ConcurrentHashMap<>();

    private final Set<String> seenTypes = ConcurrentHashMap.newKeySet();

    public QuickPass(Side source, Side target, DatabasePair databases, KeyMapping mapping, HashKey hashKey) {
        this.source = source;
        this.target = target;
        this.databases = databases;
        this.mapping = mapping;
        this.hashKey = hashKey;
    }

    private record Key(Read atSource, Read atTarget) {
        boolean isEqual() {
            return atSource.provesEqualTo(atTarget);
        }
    }

    /** Returns those of the source's keys that may differ in the target. */
    public List<byte[]> notProvenEqual(List<byte[]> names) throws InterruptedException {
        if (!target.hasDatabase(databases.target()) || comparisons.skipNextBatch()) {
            return names;
        }
        List<byte[]> unproven = new ArrayList<>();
        try (QuickReader fromSource = new QuickReader(source, databases.source(), hashKey);
                QuickReader fromTarget = new QuickReader(target, databases.target(), hashKey)) {
            List<Key> keys = new ArrayList<>(names.size());
            for (byte[] name : names) {
                keys.add(new Key(fromSource.newRead(name), fromTarget.newRead(mapping.targetName(name))));
            }
            read(keys, fromSource, fromTarget);
            for (int i = 0; i < names.size(); i++) {
                if (!keys.get(i).isEqual()) {
                    unproven.add(names.get(i));
                }
            }
        } catch (RedisException e) {
            unproven = names; // the paired reader retries, and reports a lasting failure
        }
        comparisons.record(names.size(), names.size() - unproven.size());
        return unproven;
    }

    /** Runs the three round trips of the table above. A key that drops out at some step stays unproven. */
    private void read(List<Key> keys, QuickReader fromSource, QuickReader fromTarget) throws InterruptedException {
        for (Key key : keys) {
            if (key.atTarget.requestMemoryUsage(/* isExact= */ false)) { // false if the server does not allow it
                key.atSource.requestType();
            }
        }
        QuickReader.execute(fromSource, fromTarget);

        Map<String, List<Key>> candidates = smallKeysByType(keys);
        List<Key> toDump = new ArrayList<>();
        for (List<Key> ofType : candidates.values()) {
            for (Key key : ofType) {
                if (key.atSource.type().equals(STRING)) {
                    key.atSource.requestString(key.atTarget.memoryUsage());
                    key.atTarget.requestString(key.atTarget.memoryUsage());
                } else if (key.atTarget.probeDump() && key.atSource.requestMemoryUsage(/* isExact= */ true)) {
                    toDump.add(key);
                }
            }
        }
        QuickReader.execute(fromSource, fromTarget);

        for (Key key : toDump) {
            if (key.atSource.isAtMost(MAX_DUMPED_BYTES) && key.atSource.probeDump()) {
                key.atSource.requestDump();
                key.atTarget.requestDump();
            }
        }
        QuickReader.execute(fromSource, fromTarget);

        candidates.forEach((type, ofType) -> {
            int equal = (int) ofType.stream().filter(Key::isEqual).count();
            skipperOf(type).record(ofType.size(), equal);
        });
    }

    /** Selects the keys whose values are worth reading, within the budget of reply bytes. */
    private Map<String, List<Key>> smallKeysByType(List<Key> keys) {
        Map<String, List<Key>> selected = new HashMap<>();
        Map<String, Boolean> isSkipped = new HashMap<>();
        long bytesLeft = Math.min(source.bytesPerRound(), target.bytesPerRound());
        for (Key key : keys) {
            String type = key.atSource.type();
            if (bytesLeft > 0
                    && key.atTarget.isAtMost(type.equals(STRING) ? MAX_STRING_BYTES : MAX_DUMPED_BYTES)
                    && !markFirstSeen(type)
                    && !isSkipped.computeIfAbsent(type, _ -> skipperOf(type).skipNextBatch())) {
                bytesLeft -= key.atTarget.memoryUsage();
                selected.computeIfAbsent(type, _ -> new ArrayList<>()).add(key);
            }
        }
        return selected;
    }

    /**
     * Returns true for the first key of each type. That one is left to the full read, so that a missing permission for its commands shows
     * at once, and not while a cut-over pauses writes.
     */
    private boolean markFirstSeen(String type) {
        return !seenTypes.contains(type) && seenTypes.add(type);
    }

    private BatchSkipper skipperOf(String type) {
        return skippersByType.computeIfAbsent(type, _ -> new BatchSkipper());
    }

    /** Whether one EXISTS shows that the source has all these keys. */
    boolean allExistAtSource(List<byte[]> names) throws InterruptedException {
        // A cluster refuses a command with keys of several slots.
        if (names.isEmpty() || source.isCluster() || existenceChecks.skipNextBatch()) {
            return false;
        }
        boolean allExist;
        try (QuickReader fromSource = new QuickReader(source, databases.source(), hashKey)) {
            allExist = fromSource.allExist(names);
        } catch (RedisException e) {
            allExist = false;
        }
        existenceChecks.record(1, allExist ? 1 : 0);
        return allExist;
    }
}
