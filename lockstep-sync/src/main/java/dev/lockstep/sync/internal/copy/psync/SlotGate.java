package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.topology.Message;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Keeps the writes to a migrating slot in order. When a key moves from shard A to shard B, A's stream deletes it and B's stream restores
 * it. If B's copy ran ahead, A's deletion would remove the key from the target. So B's gate blocks B's units on that slot until A's earlier
 * commands have been applied. Only once the migration is complete does B become the slot's holder. Confined to one thread.
 */
final class SlotGate {

    private static final long LONG_WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final CopySession session;
    private final int shardNumber;
    /** The holder of each slot, shared by the threads of all shards. */
    private final SlotCoverage coverage;

    private final KeySelection selection;
    private final SourceNodes nodes;
    /** Waits for the threads of other shards, and makes this shard the holder of the slots that have migrated to it. */
    private final SlotTakeover takeover;

    SlotGate(CopySession session, SlotCoverage coverage, SourceNodes nodes, SlotTakeover takeover) {
        this.session = session;
        this.shardNumber = session.shardNumber();
        this.coverage = coverage;
        this.selection = session.parts().selection();
        this.nodes = nodes;
        this.takeover = takeover;
    }

    /** Whether a unit can bypass the gate: it has no flush, and this shard holds the slots of all its keys that this process copies. */
    boolean usesOnlyOwnSlots(ReplicationUnit unit) {
        for (int i = 0; i < unit.commandCount(); i++) {
            ReplicatedCommand command = ReplicatedCommand.of(unit.command(i));
            if (command != null && !usesOnlyOwnSlots(command, unit.command(i))) {
                return false;
            }
        }
        return true;
    }

    private boolean usesOnlyOwnSlots(ReplicatedCommand command, RespCommand args) {
        if (isFlush(command)) {
            return false;
        }
        for (int keyIndex : command.keyPositions().indexesOrEmpty(args)) {
            int slot = args.slot(keyIndex);
            if (coverage.holder(slot) != shardNumber && selection.hasSourceSlot(slot)) {
                return false;
            }
        }
        return true;
    }

    private static boolean isFlush(ReplicatedCommand command) {
        return command == ReplicatedCommand.FLUSHALL
                || command == ReplicatedCommand.FLUSHDB
                || command == ReplicatedCommand.SFLUSH
                || command == ReplicatedCommand.CLUSTER_FLUSHSLOT;
    }

    /**
     * Waits until a unit that cannot bypass the gate may be applied.
     *
     * @return false if the unit must be skipped
     * @throws SlotsMovedException if the unit's order relative to the other streams is unknown, which forces a new full copy
     */
    boolean awaitAdmission(ReplicationUnit unit) throws RetryLaterException, InterruptedException {
        Set<Integer> slots = new HashSet<>();
        boolean onlyDeletes = true;
        for (RespCommand args : unit.commands()) {
            ReplicatedCommand command = ReplicatedCommand.of(args);
            if (command == null) {
                continue;
            }
            // A flush empties the slots that the shard owned when it ran. These are known only if no slot is moving,
            // and the shard holds exactly the slots that it owns.
            if (isFlush(command) && !MovedSlotDecision.mayFlush(ownView(), coverage.slots(shardNumber))) {
                throw new SlotsMovedException(Message.of("sync.slots.flushed", coverage.shardName(shardNumber)));
            }
            onlyDeletes &= ReplicatedCommand.isDelete(args);
            for (int keyIndex : command.keyPositions().indexesOrEmpty(args)) {
                slots.add(args.slot(keyIndex));
            }
        }
        slots.removeIf(slot -> !selection.hasSourceSlot(slot));
        if (onlyDeletes && slots.stream().allMatch(slot -> coverage.hasTransferred(shardNumber, slot))) {
            // Null if a slot is migrating back, so that the unit is treated like any other.
            MovedSlotDecision removal = MovedSlotDecision.ofRemoval(
                    ownView(), slots, unit.endOffset(), coverage.lastTransferOffset(shardNumber));
            if (removal == MovedSlotDecision.SKIP) {
                return false; // it only cleans up keys that were left behind
            }
            if (removal == MovedSlotDecision.ORDER_UNKNOWN) {
                // The target has lost this write. Replayed after the takeover, it could delete the new holder's keys.
                throw new SlotsMovedException(Message.of("sync.slots.deletes-lost"));
            }
        }
        // Wait until the other holders' copies have applied their streams up to their primaries' current offsets.
        slots.removeIf(slot -> coverage.holder(slot) == shardNumber);
        takeover.awaitOrder(slots, unit.endOffset());
        return session.source().isSuspended() || !isStaleRestore(unit); // a drain cannot ask the holder
    }

    private SlotView ownView() throws RetryLaterException, InterruptedException {
        return session.source().isSuspended()
                ? coverage.views(shardNumber).lastKnown().slots()
                : takeover.readOwnView();
    }

    /**
     * Whether the unit imports a key that the slot's holder still has. Such a RESTORE-ASKING comes from a migration that failed halfway,
     * and its value is stale.
     */
    private boolean isStaleRestore(ReplicationUnit unit) throws RetryLaterException, InterruptedException {
        if (unit.commandCount() != 1 || ReplicatedCommand.of(unit.command(0)) != ReplicatedCommand.RESTORE_ASKING) {
            return false;
        }
        RespCommand args = unit.command(0);
        int holder = coverage.holder(args.slot(1));
        return holder != shardNumber
                && holder != SlotCoverage.NO_HOLDER
                && nodes.hasKey(coverage.shardName(holder), unit.database(0), args.bytes(1));
    }

    /** Whether a wait that ends now took over a second longer than network latency explains, so that the copy now lags. */
    boolean hasWaitedLong(long startNanos) {
        long waitedNanos = session.parts().nowNanos() - startNanos;
        long allowanceNanos = TimeUnit.MILLISECONDS.toNanos(session.latencies().allowanceMillis());
        return waitedNanos > LONG_WAIT_NANOS + allowanceNanos;
    }
}
