package dev.lockstep.drill.internal.faults;

import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;

/**
 * Moves slots with the workload's keys from one shard of a cluster to another. If a node dies meanwhile, the move continues with the
 * current primaries of the two shards.
 */
public final class SlotMover {
    /** The neighbours of each slot with keys move too, so that a few hundred slots move. */
    public static final int AROUND = 8;

    private static final int MOST = 300;

    private static final long PAUSE_NANOS = 200_000_000;
    private static final int TRIES = 300;

    private final FaultContext context;
    private final Placement.Move move;

    SlotMover(FaultContext context, Fault fault) {
        this.context = context;
        int shards = context.observed().count();
        int from = fault.shard(shards);
        this.move = new Placement.Move(
                slots(from, fault.pick()),
                from,
                fault.destination(shards),
                context.clock().getAsLong(),
                Long.MAX_VALUE);
        context.placement().begins(move);
    }

    /** Every second slot with keys, at most, and those around it. */
    private Set<Integer> slots(int from, int choice) {
        BitSet owned = context.placement().ownedBy(from);
        List<Integer> withKeys =
                context.keySlots().stream().filter(owned::get).sorted().toList();
        Set<Integer> slots = new HashSet<>();
        for (int i = choice % 2; i < withKeys.size() && slots.size() < MOST; i += 2) {
            int middle = withKeys.get(i);
            for (int slot = middle - AROUND; slot <= middle + AROUND; slot++) {
                if (slot >= 0 && owned.get(slot)) {
                    slots.add(slot);
                }
            }
        }
        return slots;
    }

    /** The name of the move in a report. */
    String name() {
        return move.slots().size() + " slots of shard " + (move.from() + 1);
    }

    /** Moves the slots, and returns when all have arrived. */
    void run() {
        List<Integer> slots = move.slots().stream().sorted().toList();
        for (int tries = 1; ; tries++) {
            try {
                LocalServer from = context.primary(move.from());
                LocalServer to = context.primary(move.to());
                if (gather(slots, from, to)
                        && context.deployment().moveSlots(from, to, slots).run()) {
                    context.placement().ends(move, context.clock().getAsLong());
                    return;
                }
            } catch (LocalRedisException e) {
                if (tries == TRIES) {
                    throw e;
                }
            }
            LockSupport.parkNanos(PAUSE_NANOS);
        }
    }

    /**
     * Collects the slots from other owners. A target that dies before its replica hears of new slots comes back as the primary of just
     * those slots. Once it loses them, it follows the node that replaced it.
     */
    private boolean gather(List<Integer> slots, LocalServer from, LocalServer to) {
        int[] ports = SlotOwners.ports(to);
        for (LocalServer node : context.deployment().dataNodes()) {
            List<Integer> owned =
                    slots.stream().filter(slot -> ports[slot] == node.port()).toList();
            boolean elsewhere = !owned.isEmpty() && !node.equals(from) && !node.equals(to);
            if (elsewhere && !context.deployment().moveSlots(node, to, owned).run()) {
                return false;
            }
        }
        return true;
    }
}
