package dev.lockstep.sync.internal.verify.run;

import dev.lockstep.format.internal.key.KeyFilter;
import dev.lockstep.format.internal.key.KeyMapping;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.internal.verify.scan.DatabasePair;
import dev.lockstep.sync.verify.VerifyListener;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.KeySlot;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a comparison between a source and a target. Immutable.
 *
 * @param databases the database numbers; empty for all that have keys
 * @param maxKeysPerSecond 0 for no limit
 * @param maxReportedKeys how many differing keys, and how many undecided keys, the result lists at most
 * @param settleTimeout how long a key may keep changing before it is reported as undecided
 * @param map maps the source's databases and key names to the target's
 * @param fieldExpiry whether the expiry times of hash fields are compared
 * @param isTargetShared whether the target may have function libraries of other sources
 * @param allowsEmptySelection whether the sides are equal if the selection matches none of the source's keys
 * @param slots only keys whose source names hash to these slots are compared; must not be modified
 */
public record VerifySettings(
        Deployment source,
        Deployment target,
        KeyFilter filter,
        Set<Integer> databases,
        long maxKeysPerSecond,
        int maxReportedKeys,
        Duration settleTimeout,
        KeyMapping map,
        boolean fieldExpiry,
        boolean isTargetShared,
        boolean allowsEmptySelection,
        BitSet slots,
        VerifyListener listener) {

    public VerifySettings inSlots(BitSet others) {
        BitSet both = (BitSet) slots.clone();
        both.and(others);
        return with(both, listener);
    }

    /** The slots in which the target may have the compared keys. Renaming changes a key's slot, so it may then be any slot. */
    public BitSet slotsAtTarget() {
        return map.renamesKeys() ? SlotSets.all() : slots;
    }

    /** Estimates how many of the given number of keys are in the compared slots. */
    long estimateInSlots(long keys) {
        return (long) ((double) keys * slots.cardinality() / KeySlot.COUNT);
    }

    public VerifySettings withAdditionalListener(VerifyListener other) {
        return with(slots, progress -> {
            listener.onProgress(progress);
            other.onProgress(progress);
        });
    }

    private VerifySettings with(BitSet newSlots, VerifyListener newListener) {
        return new VerifySettings(
                source,
                target,
                filter,
                databases,
                maxKeysPerSecond,
                maxReportedKeys,
                settleTimeout,
                map,
                fieldExpiry,
                isTargetShared,
                allowsEmptySelection,
                newSlots,
                newListener);
    }

    /** Whether patterns or databases restrict the comparison to a part of the source. */
    boolean hasSelection() {
        return !filter.isAll() || !databases.isEmpty() || !databasesOfUris().isEmpty();
    }

    /** The databases that the URIs name; empty if both name 0. */
    public List<DatabasePair> databasesOfUris() {
        return source.database() == 0 && target.database() == 0
                ? List.of()
                : List.of(new DatabasePair(source.database(), target.database()));
    }

    /** The selected source databases that are mapped to the given target database. */
    public List<Integer> sourceDatabases(int atTarget) {
        return map.sourceDatabases(atTarget).stream()
                .filter(number -> databases.isEmpty() || databases.contains(number))
                .toList();
    }

    /** The source names of those target keys that have one; see {@link #sourceName}. */
    List<byte[]> sourceNames(List<byte[]> atTarget) {
        return atTarget.stream().map(this::sourceName).filter(Objects::nonNull).toList();
    }

    /**
     * Maps a target key back to its source name. Returns null if the key is outside the filter or the slots, or is one of Lockstep's own
     * metadata keys on either side.
     */
    public byte @Nullable [] sourceName(byte[] atTarget) {
        byte[] name = map.sourceName(atTarget);
        boolean isCompared = name != null
                && filter.selectsUserKey(name)
                && KeyFilter.ALL.selectsUserKey(atTarget) // not a metadata key
                && slots.get(KeySlot.of(name));
        return isCompared ? name : null;
    }
}
