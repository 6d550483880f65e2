package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * One round of a key-by-key copy. It yields every key that may differ, page by page, and the caller copies them. Confined to one thread.
 *
 * <p>It scans the source, and afterwards the target for the keys that the source lacks. The target must come last: a key that is on both
 * sides during a scan of the target may expire before the source's scan reaches it, even while writes are paused.
 *
 * <p>After a gap or a flush the target may be full of stale keys, so the round begins with an extra scan of the target. If that finds no
 * key that the source has too, as in an empty target, the last scan is skipped.
 */
final class ScanRound {

    /** In their order. */
    private enum Phase {
        /** Frees the target's memory of stale keys before the source's keys arrive. */
        FIRST_TARGET_SCAN,
        SOURCE_SCAN,
        /** The last scan begins with the next call, when the source's last keys have been copied. */
        LAST_TARGET_SCAN_DUE,
        LAST_TARGET_SCAN,
        /** Only deferred keys are left. */
        SCANNED
    }

    /** Scanning pauses while this many large keys are deferred. */
    private static final int MAX_DEFERRED_KEYS = 1_000;

    private final SourcePrimaries source;
    private final ValueReader reader;
    /** Collects each database in which the target scan finds a key. */
    private final Set<Integer> databases;

    private final BatchPacer pacer;
    private final long ownerChangesBefore;
    private final boolean slotsStableAtStart;
    private final TargetNodes target;
    private final KeySelection selection;
    private final SourceScan sourceScan;
    private final ArrayDeque<DatabaseKey> targetKeys = new ArrayDeque<>();
    private final ArrayDeque<DatabaseKey> sourceKeys = new ArrayDeque<>();
    /** The size in bytes of each large key whose read is deferred. */
    private final Map<DatabaseKey, Long> deferredSizes = new LinkedHashMap<>();

    private Phase phase;
    private boolean scansTargetLast;

    /** Null unless a scan of the target has more pages. */
    private @Nullable TargetKeyScan targetScan;

    ScanRound(
            SourcePrimaries source,
            ValueReader reader,
            TargetNodes target,
            KeySelection selection,
            BatchPacer pacer,
            Set<Integer> databases,
            boolean scansTargetFirst)
            throws RetryLaterException, InterruptedException {
        this.source = source;
        this.reader = reader;
        this.databases = databases;
        this.pacer = pacer;
        source.refreshSlots();
        this.ownerChangesBefore = source.ownerChanges();
        this.slotsStableAtStart = source.areSlotsStable();
        this.target = target;
        this.selection = selection;
        this.targetScan = scansTargetFirst ? scanTarget() : null;
        this.scansTargetLast = !scansTargetFirst;
        this.phase = scansTargetFirst ? Phase.FIRST_TARGET_SCAN : Phase.SOURCE_SCAN;
        this.sourceScan = new SourceScan(source, source.databases(), selection.withoutMapping());
        skipFinishedPhases();
    }

    /** Returns a scan that adds the target's keys to {@code targetKeys}, under their source names. */
    private TargetKeyScan scanTarget() throws RetryLaterException, InterruptedException {
        return TargetKeyScan.of(
                target,
                SlotSets.all(),
                selection,
                (primary, database, keys) ->
                        keys.forEach(key -> targetKeys.addAll(selection.toSourceKeys(DatabaseKey.of(database, key)))));
    }

    /** Returns up to {@code maxKeys} keys to copy next. The list may be empty although the round is not done. */
    List<DatabaseKey> nextKeys(int maxKeys) throws RetryLaterException, InterruptedException {
        if (deferredSizes.size() >= MAX_DEFERRED_KEYS) {
            return List.of();
        }
        if (phase == Phase.LAST_TARGET_SCAN_DUE) {
            targetScan = scanTarget();
            phase = Phase.LAST_TARGET_SCAN;
        }
        List<DatabaseKey> keys = switch (phase) {
            case FIRST_TARGET_SCAN, LAST_TARGET_SCAN -> nextTargetKeys(maxKeys);
            case SOURCE_SCAN -> nextSourceKeys(maxKeys);
            case LAST_TARGET_SCAN_DUE, SCANNED -> List.of();
        };
        skipFinishedPhases();
        return keys;
    }

    private void skipFinishedPhases() {
        boolean hasScannedTarget = targetScan == null && targetKeys.isEmpty();
        if (phase == Phase.FIRST_TARGET_SCAN && hasScannedTarget) {
            phase = Phase.SOURCE_SCAN;
        }
        if (phase == Phase.SOURCE_SCAN && sourceKeys.isEmpty() && sourceScan.isDone()) {
            phase = scansTargetLast ? Phase.LAST_TARGET_SCAN_DUE : Phase.SCANNED;
        }
        if (phase == Phase.LAST_TARGET_SCAN && hasScannedTarget) {
            phase = Phase.SCANNED;
        }
    }

    /** Yields only the keys that EXISTS does not find at the source. The source scan yields the others. */
    private List<DatabaseKey> nextTargetKeys(int maxKeys) throws RetryLaterException, InterruptedException {
        if (targetKeys.isEmpty() && targetScan != null && !targetScan.scanNextPage()) {
            targetScan = null;
        }
        List<DatabaseKey> batch = take(targetKeys, maxKeys);
        if (batch.isEmpty() && targetScan == null) {
            return batch;
        }
        pacer.acquireKeys(batch.size());
        batch.forEach(key -> databases.add(key.database()));
        List<DatabaseKey> missing = reader.findPossiblyMissing(batch);
        boolean hasKeyOnBothSides = missing.size() < batch.size();
        scansTargetLast |= hasKeyOnBothSides && !sourceScan.isDone();
        return missing;
    }

    private List<DatabaseKey> nextSourceKeys(int maxKeys) throws RetryLaterException, InterruptedException {
        if (sourceKeys.isEmpty()) {
            sourceKeys.addAll(sourceScan.nextPage(maxKeys));
            // A page without a selected key loads the source too, so it counts as one key for throttling.
            pacer.acquireKeys(sourceKeys.isEmpty() ? 1 : 0);
        }
        return take(sourceKeys, maxKeys);
    }

    private static List<DatabaseKey> take(ArrayDeque<DatabaseKey> from, int maxKeys) {
        List<DatabaseKey> batch = new ArrayList<>();
        while (batch.size() < maxKeys && !from.isEmpty()) {
            batch.add(from.remove());
        }
        return batch;
    }

    /** Keeps large keys that {@link #nextKeys} has yielded for {@link #takeDeferred}. */
    void defer(Map<DatabaseKey, Long> sizes) {
        deferredSizes.putAll(sizes);
    }

    /** Removes and returns the deferred keys whose name and size in bytes pass the test. */
    List<DatabaseKey> takeDeferred(BiPredicate<DatabaseKey, Long> mayRead) {
        List<DatabaseKey> batch = new ArrayList<>();
        deferredSizes.forEach((key, bytes) -> {
            if (mayRead.test(key, bytes)) {
                batch.add(key);
            }
        });
        batch.forEach(deferredSizes::remove);
        return batch;
    }

    /** Whether the round cannot continue until deferred keys have been read. */
    boolean isWaitingForDeferred() {
        return deferredSizes.size() >= MAX_DEFERRED_KEYS || (phase == Phase.SCANNED && !deferredSizes.isEmpty());
    }

    boolean isDone() {
        return phase == Phase.SCANNED && deferredSizes.isEmpty();
    }

    /**
     * Reads slot ownership again, and returns whether the round has certainly seen every key. During a slot migration it can miss a key
     * that moves from a node not yet scanned to a node already scanned.
     *
     * @param feedsReportMigrations whether change notifications report each key that migrates. Even then a change of a slot's owner gives
     *     false, because an atomic slot migration may cause no notifications
     */
    boolean checkVisitedAllKeys(boolean feedsReportMigrations) throws RetryLaterException, InterruptedException {
        source.refreshSlots();
        return source.ownerChanges() == ownerChangesBefore
                && (feedsReportMigrations || (slotsStableAtStart && source.areSlotsStable()));
    }
}
