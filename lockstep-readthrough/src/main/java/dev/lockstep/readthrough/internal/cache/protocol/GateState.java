package dev.lockstep.readthrough.internal.cache.protocol;

import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The content of the gate, which {@link GateText} stores. An entry is valid only if it carries its slot's epoch ID, and comes from a server
 * with its slot's replication ID. A failover, which may undo deletions, changes both.
 *
 * @param epochs ordered by slot; the first begins at slot 0, and each extends to the start of the next
 * @param leases per cache, how long writers must wait for its near caches; ordered by lease ID
 * @param formats those of the processes that use the gate; ordered by number
 */
public record GateState(List<SlotEpoch> epochs, List<NearLease> leases, List<RunningFormat> formats) {

    /** The state of a row that no process has written yet: all slots are closed. */
    public static final GateState INITIAL = new GateState(List.of(new SlotEpoch(0, "0", SlotEpoch.CLOSED)));

    /**
     * The current epoch of a slot range.
     *
     * @param epochId random and never reused; entries with another one are invalid
     * @param replicationId of the Redis primary that readers may trust; empty if the range is closed
     */
    public record SlotEpoch(int firstSlot, String epochId, String replicationId) {

        /** The replication ID of a closed range. */
        static final String CLOSED = "";

        public boolean hasReplicationId(@Nullable String other) {
            return !isClosed() && replicationId.equals(other);
        }

        public boolean isClosed() {
            return replicationId.isEmpty();
        }

        private boolean canMergeWith(SlotEpoch other) {
            return epochId.equals(other.epochId) && replicationId.equals(other.replicationId);
        }

        private SlotEpoch startingAt(int slot) {
            return slot == firstSlot ? this : new SlotEpoch(slot, epochId, replicationId);
        }
    }

    public GateState {
        epochs = List.copyOf(epochs);
        leases = List.copyOf(leases);
        formats = List.copyOf(formats);
    }

    GateState(List<SlotEpoch> epochs) {
        this(epochs, List.of(), List.of());
    }

    /** All epoch IDs and revisions. */
    Stream<String> ids() {
        return Stream.of(
                        epochs.stream().map(SlotEpoch::epochId),
                        leases.stream().map(NearLease::revision),
                        formats.stream().map(RunningFormat::revision))
                .flatMap(ids -> ids);
    }

    public SlotEpoch epochAt(int slot) {
        int i = epochs.size() - 1;
        while (epochs.get(i).firstSlot() > slot) {
            i--;
        }
        return epochs.get(i);
    }

    SlotRange range(int i) {
        return new SlotRange(epochs.get(i).firstSlot(), endExclusive(i) - 1);
    }

    private int endExclusive(int i) {
        return i + 1 < epochs.size() ? epochs.get(i + 1).firstSlot() : SlotRange.ALL.last() + 1;
    }

    List<SlotEpoch> epochsOverlapping(SlotRange slots) {
        List<SlotEpoch> overlapping = new ArrayList<>();
        for (int i = 0; i < epochs.size(); i++) {
            if (epochs.get(i).firstSlot() <= slots.last() && endExclusive(i) > slots.first()) {
                overlapping.add(epochs.get(i));
            }
        }
        return overlapping;
    }

    /** Records a replication ID for these slots. The new epoch ID invalidates their entries. */
    public GateState withReplicationId(SlotRange slots, String replicationId, String epochId) {
        return mapSlots(slots, old -> new SlotEpoch(old.firstSlot(), epochId, replicationId));
    }

    /**
     * Invalidates all entries, since the database may have lost the commits that they reflect. Also drops the leases, since no near cache
     * has a valid value that a writer must wait for.
     */
    public GateState withNewEpoch(String epochId) {
        GateState renewed =
                mapSlots(SlotRange.ALL, old -> new SlotEpoch(old.firstSlot(), epochId, old.replicationId()));
        return new GateState(renewed.epochs, List.of(), formats);
    }

    /** The near-cache lease of a cache; null if none was ever set, or if {@link #withNewEpoch} has dropped it. */
    @Nullable
    NearLease lease(int leaseId) {
        for (NearLease lease : leases) {
            if (lease.leaseId() == leaseId) {
                return lease;
            }
        }
        return null;
    }

    /** How long the lease of a cache is; 0 if it has none. */
    public int leaseMillis(int leaseId) {
        NearLease lease = lease(leaseId);
        return lease == null ? 0 : lease.millis();
    }

    public GateState withLease(NearLease lease) {
        List<NearLease> result = new ArrayList<>(leases);
        result.removeIf(old -> old.leaseId() == lease.leaseId());
        result.add(lease);
        result.sort(Comparator.comparingInt(NearLease::leaseId));
        return new GateState(epochs, result, formats);
    }

    public boolean hasSeveralFormats() {
        return formats.size() > 1;
    }

    /** Adds a format, or replaces its revision. */
    public GateState withFormat(RunningFormat format) {
        List<RunningFormat> result = new ArrayList<>(formats);
        result.removeIf(old -> old.number() == format.number());
        result.add(format);
        result.sort(Comparator.comparingInt(RunningFormat::number));
        return new GateState(epochs, leases, result);
    }

    public GateState withoutFormat(RunningFormat format) {
        return new GateState(
                epochs,
                leases,
                formats.stream().filter(other -> !other.equals(format)).toList());
    }

    public GateState withAllSlotsClosed(String epochId) {
        return withReplicationId(SlotRange.ALL, SlotEpoch.CLOSED, epochId);
    }

    /** Applies a change to these slots only, splitting and merging ranges as needed. */
    GateState mapSlots(SlotRange slots, UnaryOperator<SlotEpoch> change) {
        List<SlotEpoch> result = new ArrayList<>();
        for (int i = 0; i < epochs.size(); i++) {
            SlotEpoch old = epochs.get(i);
            int endExclusive = endExclusive(i);
            int overlapStart = Math.max(old.firstSlot(), slots.first());
            int overlapEnd = Math.min(endExclusive, slots.last() + 1);
            if (overlapStart >= overlapEnd) {
                appendMerging(result, old);
                continue;
            }
            if (old.firstSlot() < overlapStart) {
                appendMerging(result, old);
            }
            appendMerging(result, change.apply(old.startingAt(overlapStart)));
            if (overlapEnd < endExclusive) {
                appendMerging(result, old.startingAt(overlapEnd));
            }
        }
        return new GateState(result, leases, formats);
    }

    private static void appendMerging(List<SlotEpoch> epochs, SlotEpoch next) {
        if (epochs.isEmpty() || !epochs.getLast().canMergeWith(next)) {
            epochs.add(next);
        }
    }
}
