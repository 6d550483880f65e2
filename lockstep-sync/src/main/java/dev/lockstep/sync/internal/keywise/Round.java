package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.sink.KeyWalk;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;

/**
 * One scan of both sides. It yields every key that may differ: first those that only the target has, whose removal makes room there, then
 * all keys of the source. Confined to one thread.
 */
final class Round {

    /** The scans wait while so many large keys rest. */
    private static final int MOST_RESTING = 1_000;

    private final SourcePrimaries source;
    private final ValueReader reader;
    /** Receives each database in which the walk over the target meets a key. */
    private final Set<Integer> databases;

    private final ReadPace pace;
    private final long ownerChangesBefore;
    private final boolean beganAtRest;
    private final KeyWalk targetWalk;
    private final SourceScan sourceScan;
    private final ArrayDeque<DatabaseKey> targetKeys = new ArrayDeque<>();
    private final ArrayDeque<DatabaseKey> sourceKeys = new ArrayDeque<>();
    /** The large keys that it has met and that must rest before they are read, with their sizes. */
    private final Map<DatabaseKey, Long> resting = new LinkedHashMap<>();

    private boolean targetHasMore = true;

    Round(
            SourcePrimaries source,
            ValueReader reader,
            TargetNodes target,
            Selection selection,
            ReadPace pace,
            Set<Integer> databases)
            throws RetryLaterException, InterruptedException {
        this.source = source;
        this.reader = reader;
        this.databases = databases;
        this.pace = pace;
        source.readSlots();
        this.ownerChangesBefore = source.ownerChanges();
        this.beganAtRest = source.isAtRest();
        this.targetWalk = walk(target, SlotSets.all(), selection, targetKeys);
        this.sourceScan = new SourceScan(source, source.databases(), selection.atSource());
    }

    /** A walk that adds the target's keys in these slots to a collection, page by page, as the source names them. */
    static KeyWalk walk(TargetNodes target, BitSet slots, Selection selection, Collection<DatabaseKey> into)
            throws RetryLaterException, InterruptedException {
        return KeyWalk.of(
                target,
                slots,
                selection,
                (primary, database, keys) ->
                        keys.forEach(key -> into.addAll(selection.atSource(DatabaseKey.of(database, key)))));
    }

    /** The next keys to copy; at most so many, and possibly none. */
    List<DatabaseKey> next(int most) throws RetryLaterException, InterruptedException {
        if (resting.size() >= MOST_RESTING) {
            return List.of();
        }
        if (targetKeys.isEmpty() && targetHasMore) {
            targetHasMore = targetWalk.page();
        }
        if (!targetKeys.isEmpty() || targetHasMore) {
            List<DatabaseKey> some = take(targetKeys, most);
            pace.keys(some.size());
            some.forEach(key -> databases.add(key.database()));
            return reader.possiblyMissing(some);
        }
        if (sourceKeys.isEmpty() && !sourceScan.isDone()) {
            sourceKeys.addAll(sourceScan.page(most));
            sourceScan.prefetch(most);
            // Pages without a chosen key load the source too.
            pace.keys(sourceKeys.isEmpty() ? 1 : 0);
        }
        return take(sourceKeys, most);
    }

    private static List<DatabaseKey> take(ArrayDeque<DatabaseKey> from, int most) {
        List<DatabaseKey> some = new ArrayList<>();
        while (some.size() < most && !from.isEmpty()) {
            some.add(from.remove());
        }
        return some;
    }

    /** Keeps large keys that {@link #next} has yielded for {@link #takeRested}. */
    void rest(Map<DatabaseKey, Long> sizes) {
        resting.putAll(sizes);
    }

    /** @param admits whether a key of this size may be read */
    List<DatabaseKey> takeRested(BiPredicate<DatabaseKey, Long> admits) {
        List<DatabaseKey> some = new ArrayList<>();
        resting.forEach((key, bytes) -> {
            if (admits.test(key, bytes)) {
                some.add(key);
            }
        });
        some.forEach(resting::remove);
        return some;
    }

    /** Whether it cannot go on before large keys have rested. */
    boolean waitsForRest() {
        return resting.size() >= MOST_RESTING || (hasScanned() && !resting.isEmpty());
    }

    boolean isDone() {
        return hasScanned() && resting.isEmpty();
    }

    private boolean hasScanned() {
        return !targetHasMore && targetKeys.isEmpty() && sourceKeys.isEmpty() && sourceScan.isDone();
    }

    /**
     * Whether the round cannot have missed a key that moved from a node not yet scanned to one already scanned.
     *
     * @param feedsReportMigrations whether feeds report each key that migrates; they may not report a slot that moves atomically
     */
    boolean metAllKeys(boolean feedsReportMigrations) throws RetryLaterException, InterruptedException {
        source.readSlots();
        return source.ownerChanges() == ownerChangesBefore
                && (feedsReportMigrations || (beganAtRest && source.isAtRest()));
    }
}
