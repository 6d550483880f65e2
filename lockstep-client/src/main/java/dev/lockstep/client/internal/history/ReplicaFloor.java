package dev.lockstep.client.internal.history;

import dev.lockstep.topology.HistoryGraph.Fate;
import dev.lockstep.topology.Position;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The position that a shard's replicas must reach before they serve consistent reads, whatever the session has seen. It is kept as marks,
 * which the primary's next INFO resolves. Thread-safe.
 */
public final class ReplicaFloor {

    /** Tells whether the current primary has the data up to a position. */
    private final Function<Position, Fate> fateOf;

    /**
     * A replica below this mark may lack any key. Or it may still have keys that a repair has removed, or lack data that was read from a
     * demoted primary.
     */
    private final AtomicReference<@Nullable PositionMark> requiredMark = new AtomicReference<>();

    /** A replica below this mark may lack keys of the most recently imported slot. */
    private final AtomicReference<@Nullable PositionMark> lastImportMark = new AtomicReference<>();

    private final Map<Integer, PositionMark> importMarksBySlot = new ConcurrentHashMap<>();

    /** A replica below this mark may lack keys of a slot that has left and returned between two topologies. */
    private final AtomicReference<@Nullable PositionMark> epochMark = new AtomicReference<>();

    private final List<AtomicReference<@Nullable PositionMark>> shardMarks =
            List.of(lastImportMark, requiredMark, epochMark);

    /** The slots for which the shard has replied with ASK. This client may have written to them in another shard. */
    private final Set<Integer> redirectedSlots = ConcurrentHashMap.newKeySet();

    ReplicaFloor(Function<Position, Fate> fateOf) {
        this.fateOf = fateOf;
    }

    /** The mark that is sufficient for any read; null if there is none. */
    public @Nullable PositionMark forAllSlots() {
        return later(later(lastImportMark.get(), epochMark.get()), requiredMark.get());
    }

    /**
     * The mark for a read of one slot, which ignores the imports of other slots; null if there is none.
     *
     * @param includeEpochChange whether the read could be wrong if the slot had left and returned without this client's knowledge
     */
    public @Nullable PositionMark forSlot(int slot, boolean includeEpochChange) {
        PositionMark importMark = importMarksBySlot.get(slot);
        if (isUnreachable(importMark)) {
            importMark = lastImportMark.get(); // it is later, and is replaced when it becomes unreachable
        }
        boolean needsEpochMark = includeEpochChange || redirectedSlots.contains(slot);
        return later(later(importMark, needsEpochMark ? epochMark.get() : null), requiredMark.get());
    }

    /** Raises the floor of all slots. */
    public void raise(PositionMark mark) {
        raise(requiredMark, mark);
    }

    public void onSlotImported(int slot, PositionMark currentMark) {
        raise(lastImportMark, currentMark);
        importMarksBySlot.merge(slot, currentMark, ReplicaFloor::later);
    }

    public void onAskRedirect(int slot) {
        redirectedSlots.add(slot);
    }

    /** Treats all slots as imported, since they may have arrived just before the client's first connection. */
    public void coverInitialSlots(PositionMark currentMark) {
        if (forAllSlots() == null) {
            raise(lastImportMark, currentMark);
        }
        raise(currentMark);
    }

    /** Called when the shard's cluster configuration epoch has changed. */
    public void onEpochChanged(PositionMark currentMark) {
        raise(epochMark, currentMark);
    }

    /** Moves the marks to a new connection. Returns whether keys of the most recently imported slot may be lost. */
    boolean onPrimaryConnected(PositionMark currentMark) {
        boolean lost = isUnreachable(lastImportMark.get());
        shardMarks.stream().filter(mark -> mark.get() != null).forEach(mark -> raise(mark, currentMark));
        return lost;
    }

    /**
     * Replaces each mark that no replica can ever reach: its position is unknown because the primary refused INFO, or is no longer in the
     * lineage although the connection stayed open.
     */
    public void replaceUnreachableMarks(Supplier<PositionMark> currentMark) {
        for (AtomicReference<@Nullable PositionMark> mark : shardMarks) {
            if (isUnreachable(mark.get())) {
                raise(mark, currentMark.get());
            }
        }
    }

    private boolean isUnreachable(@Nullable PositionMark mark) {
        if (mark == null || !mark.isResolved()) {
            return false;
        }
        Position position = mark.position();
        return position == null || fateOf.apply(position) != Fate.SURVIVED;
    }

    private static void raise(AtomicReference<@Nullable PositionMark> floor, PositionMark mark) {
        floor.accumulateAndGet(mark, ReplicaFloor::later);
    }

    private static @Nullable PositionMark later(@Nullable PositionMark one, @Nullable PositionMark other) {
        return one == null || (other != null && other.isAfter(one)) ? other : one;
    }
}
