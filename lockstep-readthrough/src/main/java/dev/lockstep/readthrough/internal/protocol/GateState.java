package dev.lockstep.readthrough.internal.protocol;

import dev.lockstep.readthrough.internal.format.EntryFormat;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The content of the gate, the database row that records which Redis entries are valid. An entry is valid only if it carries its slot's
 * epoch ID, and comes from a server with its slot's replication ID. A failover, which may undo deletions, changes both.
 *
 * <p>The serialized form is {@code 0:EPOCH:REPLID 5461:EPOCH:REPLID}: each range extends to the start of the next. A range without a
 * replication ID is <em>closed</em>: no entry is valid there. An empty text is the initial state. Any leases follow the ranges.
 *
 * @param epochs ordered by slot; the first begins at slot 0
 * @param leases per cache, how long writers must wait for its near caches; ordered by lease ID
 */
public record GateState(List<SlotEpoch> epochs, List<NearLease> leases) {

    private static final Pattern LEASE_PATTERN =
            Pattern.compile(NearLease.PREFIX + "[0-9]{1,4}:[0-9a-zA-Z]+:[0-9]{1,5}");

    /** The state after the migration: all slots are closed. */
    public static final GateState INITIAL = new GateState(List.of(new SlotEpoch(0, "0", "")));

    /**
     * The current epoch of a slot range.
     *
     * @param epochId random and never reused; entries with another one are invalid
     * @param replicationId of the Redis primary that readers may trust; empty if the range is closed
     */
    public record SlotEpoch(int firstSlot, String epochId, String replicationId) {

        public boolean hasReplicationId(String other) {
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

        private String serialize() {
            return firstSlot + ":" + epochId + ":" + replicationId;
        }
    }

    public GateState {
        epochs = List.copyOf(epochs);
        leases = List.copyOf(leases);
    }

    GateState(List<SlotEpoch> epochs) {
        this(epochs, List.of());
    }

    public static GateState parse(String text) {
        if (text.isBlank()) {
            return INITIAL;
        }
        List<SlotEpoch> epochs = new ArrayList<>();
        List<NearLease> leases = new ArrayList<>();
        int minFirstSlot = 0;
        for (String part : text.strip().split(" ", -1)) {
            if (LEASE_PATTERN.matcher(part).matches()) {
                String[] fields = part.substring(NearLease.PREFIX.length()).split(":", -1);
                leases.add(new NearLease(Integer.parseInt(fields[0]), fields[1], Integer.parseInt(fields[2])));
                continue;
            }
            String[] fields = part.split(":", -1);
            boolean wellFormed = fields.length == 3
                    && fields[0].matches("[0-9]{1,5}")
                    && EntryFormat.isAlphanumeric(fields[1])
                    && (fields[2].isEmpty() || EntryFormat.isAlphanumeric(fields[2]));
            int firstSlot = wellFormed ? Integer.parseInt(fields[0]) : -1;
            // Reject a malformed range (-1), ranges out of order or bounds, and a first range that does not start at
            // slot 0.
            if (firstSlot < minFirstSlot || firstSlot > SlotRange.ALL.last() || (minFirstSlot == 0 && firstSlot > 0)) {
                throw new IllegalArgumentException("Cannot parse lockstep_gate.state at \"" + part
                        + "\". To reset the cache safely, run: update lockstep_gate set state = '', version ="
                        + " version + 1");
            }
            epochs.add(new SlotEpoch(firstSlot, fields[1], fields[2]));
            minFirstSlot = firstSlot + 1;
        }
        return new GateState(epochs, leases);
    }

    public String serialize() {
        return Stream.concat(
                        epochs.stream().map(SlotEpoch::serialize),
                        leases.stream().map(NearLease::serialize))
                .collect(Collectors.joining(" "));
    }

    public SlotEpoch epochAt(int slot) {
        int i = epochs.size() - 1;
        while (epochs.get(i).firstSlot() > slot) {
            i--;
        }
        return epochs.get(i);
    }

    /** The slots of one of the {@link #epochs}. */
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
        return new GateState(renewed.epochs);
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

    /**
     * Whether keys whose Redis name differs from their {@code toString()} may be cached. Writers of Lockstep's first release would not
     * delete them. So this requires the flag that no process of that release is running. The flag is stored as a dummy lease.
     */
    public boolean allowsNormalizedKeys() {
        return leases.contains(NearLease.NO_LEGACY_PROCESSES);
    }

    /** How long the lease of a cache is; 0 if it has none. */
    public int leaseMillis(int leaseId) {
        NearLease lease = lease(leaseId);
        return lease == null ? 0 : lease.millis();
    }

    /** Replaces the lease of a cache. */
    public GateState withLease(NearLease lease) {
        List<NearLease> result = new ArrayList<>(leases);
        result.removeIf(old -> old.leaseId() == lease.leaseId());
        result.add(lease);
        result.sort(Comparator.comparingInt(NearLease::leaseId));
        return new GateState(epochs, result);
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
        return new GateState(result, leases);
    }

    private static void appendMerging(List<SlotEpoch> epochs, SlotEpoch next) {
        if (epochs.isEmpty() || !epochs.get(epochs.size() - 1).canMergeWith(next)) {
            epochs.add(next);
        }
    }
}
