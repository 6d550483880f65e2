package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Holds back a shard's units on other shards' slots until they may be applied. See {@link Custody}. Confined to one thread. */
final class SlotGate {

    private static final long LONG_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final int shardNumber;
    private final Custody custody;
    private final Selection selection;
    private final SourceNodes nodes;
    private final LongSupplier clock;
    private final SlotTakeover takeover;
    private final SlotImports imports;

    private final Supplier<Trips> trips;
    private long waited;

    SlotGate(CopySession session, Custody custody, SourceNodes nodes, SlotTakeover takeover, SlotImports imports) {
        this.shardNumber = session.shardNumber();
        this.custody = custody;
        this.selection = session.context().selection();
        this.nodes = nodes;
        this.clock = session.context()::now;
        this.takeover = takeover;
        this.imports = imports;
        this.trips = session::trips;
    }

    SlotImports imports() {
        return imports;
    }

    /** Whether a unit touches only slots that the shard's stream covers, or that other members copy. */
    boolean isOwn(Unit unit) {
        for (int i = 0; i < unit.count(); i++) {
            ReplicatedCommand command = ReplicatedCommand.of(unit.command(i));
            if (command != null && !isOwn(command, unit.command(i))) {
                return false;
            }
        }
        return true;
    }

    private boolean isOwn(ReplicatedCommand command, CommandWords words) {
        if (isFlush(command)) {
            return false;
        }
        for (int key : command.keys().ifAny(words)) {
            int slot = words.slot(key);
            if (custody.holder(slot) != shardNumber && selection.hasSourceSlot(slot)) {
                return false;
            }
        }
        return true;
    }

    private static boolean isFlush(ReplicatedCommand command) {
        return command == ReplicatedCommand.FLUSHALL || command == ReplicatedCommand.FLUSHDB;
    }

    /**
     * Waits until a unit that is not {@link #isOwn} may be applied; the caller has applied everything before it.
     *
     * @return false if the unit must be skipped
     * @throws SlotsMovedException if its order relative to the other streams is unknown
     */
    boolean admits(Unit unit) throws RetryLaterException, InterruptedException {
        long begun = clock.getAsLong();
        try {
            return isAdmitted(unit);
        } finally {
            waited = clock.getAsLong() - begun;
        }
    }

    private boolean isAdmitted(Unit unit) throws RetryLaterException, InterruptedException {
        Set<Integer> slots = new HashSet<>();
        boolean removes = true;
        for (int i = 0; i < unit.count(); i++) {
            CommandWords words = unit.command(i);
            ReplicatedCommand command = ReplicatedCommand.of(words);
            if (command == null) {
                continue;
            }
            if (isFlush(command) && !MovedSlotDecision.mayFlush(takeover.mine(), custody.slots(shardNumber))) {
                throw new SlotsMovedException(
                        "source shard " + custody.shard(shardNumber) + " was flushed while slots were on their way");
            }
            removes &= command == ReplicatedCommand.DEL || command == ReplicatedCommand.UNLINK;
            for (int key : command.keys().ifAny(words)) {
                slots.add(words.slot(key));
            }
        }
        slots.removeIf(slot -> !selection.hasSourceSlot(slot));
        MovedSlotDecision removal = removes && slots.stream().allMatch(slot -> custody.hasGiven(shardNumber, slot))
                ? MovedSlotDecision.ofRemoval(takeover.mine(), slots, unit.to(), custody.givenAt(shardNumber))
                : null;
        if (removal == MovedSlotDecision.ORDER_UNKNOWN) {
            throw new SlotsMovedException("the target lost what was removed from a slot before it was given away");
        }
        if (removal == MovedSlotDecision.SKIP) {
            return false;
        }
        slots.removeIf(slot -> custody.holder(slot) == shardNumber);
        takeover.awaitOrder(slots, unit.to());
        return !isStaleRestore(unit);
    }

    /** A migration that failed halfway leaves a stale copy of a key that the other shard still has. */
    private boolean isStaleRestore(Unit unit) throws RetryLaterException, InterruptedException {
        if (unit.count() != 1 || ReplicatedCommand.of(unit.command(0)) != ReplicatedCommand.RESTORE_ASKING) {
            return false;
        }
        CommandWords words = unit.command(0);
        int holder = custody.holder(words.slot(1));
        return holder != shardNumber && holder != Custody.NOBODY && nodes.has(custody.shard(holder), words.bytes(1));
    }

    /** Whether the last unit waited so long that the units after it are late. */
    boolean hasWaitedLong() {
        return waited > LONG_NANOS + TimeUnit.MILLISECONDS.toNanos(trips.get().allowanceMillis());
    }
}
