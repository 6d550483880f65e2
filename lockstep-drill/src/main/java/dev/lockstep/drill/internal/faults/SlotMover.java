package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.FaultKind;
import dev.lockstep.local.AtomicMigration;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Moves slots with the workload's keys from one shard of a cluster to another. If a node dies meanwhile, the move continues with the
 * current primaries of the two shards.
 */
public final class SlotMover {
    /** The neighbours of each slot with keys move too, so that a few hundred slots move. */
    public static final int SLOT_RADIUS = 8;

    private static final int MAX_SLOTS = 300;

    private static final long RETRY_DELAY_NANOS = 200_000_000;
    private static final int MAX_ATTEMPTS = 300;
    private static final int MAX_HOLD_MILLIS = 1_000;

    private final FaultContext context;
    private final SlotPlacement.Move move;
    private final List<Integer> slots;

    /** How long an atomic migration streams writes after its snapshot. */
    private final long holdNanos;

    private @Nullable AtomicMigration lastMigration;

    SlotMover(FaultContext context, Fault fault) {
        this.context = context;
        int shards = context.observed().shardCount();
        int from = fault.shard(shards);
        this.move = new SlotPlacement.Move(
                chooseSlots(context, from, fault.selector()),
                from,
                fault.destinationShard(shards),
                context.nanoClock().getAsLong(),
                Long.MAX_VALUE);
        this.slots = move.slots().stream().sorted().toList();
        this.holdNanos = TimeUnit.MILLISECONDS.toNanos(fault.selector() % MAX_HOLD_MILLIS);
        if (fault.kind() != FaultKind.CANCELLED_MOVE) {
            context.placement().recordMoveStarted(move);
        }
    }

    /** Chooses every second slot of the shard that holds workload keys, with its neighbours, until about {@link #MAX_SLOTS} are chosen. */
    private static Set<Integer> chooseSlots(FaultContext context, int from, int selector) {
        BitSet owned = context.placement().ownedBy(from);
        List<Integer> withKeys =
                context.keySlots().stream().filter(owned::get).sorted().toList();
        Set<Integer> slots = new HashSet<>();
        for (int i = selector % 2; i < withKeys.size() && slots.size() < MAX_SLOTS; i += 2) {
            int keySlot = withKeys.get(i);
            for (int slot = keySlot - SLOT_RADIUS; slot <= keySlot + SLOT_RADIUS; slot++) {
                if (slot >= 0 && owned.get(slot)) {
                    slots.add(slot);
                }
            }
        }
        return slots.isEmpty() ? Set.of(owned.nextSetBit(0)) : slots;
    }

    /** The name of the move in a report. */
    String name() {
        return move.slots().size() + " slots of shard " + (move.fromShard() + 1);
    }

    /** Starts the migration again if another fault aborts it. */
    void moveAtomically() {
        retry(() -> {
            if (lastMigration != null) {
                lastMigration.cancel();
                lastMigration = null;
            }
            LocalServer owner = context.deployment().primary(slots.getFirst());
            if (context.observed().shardOf(owner.name()) == move.fromShard()) {
                startAndHold(owner).complete();
            }
            return true;
        });
        moveKeyByKey(); // finds nothing to move, unless the destination failed over during the handoff
    }

    void startAndCancel() {
        startAndHold(context.primary(move.fromShard())).cancel();
    }

    private AtomicMigration startAndHold(LocalServer from) {
        AtomicMigration migration = context.deployment()
                .moveSlots(from, context.primary(move.toShard()), slots)
                .atomically();
        lastMigration = migration;
        migration.startHeld();
        LockSupport.parkNanos(holdNanos);
        return migration;
    }

    /** Moves the slots, and returns when all have arrived. */
    void moveKeyByKey() {
        retry(() -> {
            LocalServer from = context.primary(move.fromShard());
            LocalServer to = context.primary(move.toShard());
            boolean arrived = reclaimStraySlots(from, to)
                    && context.deployment().moveSlots(from, to, slots).run();
            if (arrived) {
                context.placement()
                        .recordMoveCompleted(move, context.nanoClock().getAsLong());
            }
            return arrived;
        });
    }

    private static void retry(BooleanSupplier step) {
        for (int attempt = 1; !Thread.currentThread().isInterrupted(); attempt++) {
            try {
                if (step.getAsBoolean()) {
                    return;
                }
            } catch (LocalRedisException e) {
                if (attempt == MAX_ATTEMPTS) {
                    throw e;
                }
            }
            LockSupport.parkNanos(RETRY_DELAY_NANOS);
        }
    }

    /**
     * Moves to the destination any of the slots that a third node owns, and returns whether those moves completed.
     *
     * <p>The third node is a former destination primary that died before its replica learned of the new slots. It restarts as the primary
     * of just those slots. Once it loses them, it becomes a replica of the node that replaced it.
     */
    private boolean reclaimStraySlots(LocalServer from, LocalServer to) {
        int[] ports = SlotOwners.ownerPorts(to);
        for (LocalServer node : context.deployment().dataNodes()) {
            List<Integer> owned =
                    slots.stream().filter(slot -> ports[slot] == node.port()).toList();
            boolean ownedByThirdNode = !owned.isEmpty() && !node.equals(from) && !node.equals(to);
            if (ownedByThirdNode
                    && !context.deployment().moveSlots(node, to, owned).run()) {
                return false;
            }
        }
        return true;
    }
}
