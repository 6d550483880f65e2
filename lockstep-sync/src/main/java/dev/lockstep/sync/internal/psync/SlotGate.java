package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.KeySelection;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.ReplicationUnit;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.sync.internal.source.SourceNodes;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Holds back a source shard's units (commands or transactions) on migrating slots until the previous owner's earlier commands have been
 * applied. A slot's holder is the shard whose replication stream currently covers it. Confined to one thread.
 */
final class SlotGate {

    private static final long LONG_WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final int shardNumber;
    private final SlotCoverage coverage;
    private final KeySelection selection;
    private final SourceNodes nodes;
    private final LongSupplier nanoClock;
    private final SlotTakeover takeover;
    private final SlotImports imports;

    private final Supplier<Latencies> latencies;
    private long lastWaitNanos;

    SlotGate(
            CopySession session, SlotCoverage coverage, SourceNodes nodes, SlotTakeover takeover, SlotImports imports) {
        this.shardNumber = session.shardNumber();
        this.coverage = coverage;
        this.selection = session.context().selection();
        this.nodes = nodes;
        this.nanoClock = session.context()::nowNanos;
        this.takeover = takeover;
        this.imports = imports;
        this.latencies = session::latencies;
    }

    SlotImports imports() {
        return imports;
    }

    /** Whether a unit touches only slots that the shard's stream covers, or that other processes copy. */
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
        return command == ReplicatedCommand.FLUSHALL || command == ReplicatedCommand.FLUSHDB;
    }

    /**
     * Waits until a unit on another shard's slots may be applied; the caller has applied everything before it.
     *
     * @return false if the unit must be skipped
     * @throws SlotsMovedException if its order relative to the other streams is unknown
     */
    boolean awaitAdmission(ReplicationUnit unit) throws RetryLaterException, InterruptedException {
        long startNanos = nanoClock.getAsLong();
        try {
            return decideAdmission(unit);
        } finally {
            lastWaitNanos = nanoClock.getAsLong() - startNanos;
        }
    }

    private boolean decideAdmission(ReplicationUnit unit) throws RetryLaterException, InterruptedException {
        Set<Integer> slots = new HashSet<>();
        boolean onlyDeletes = true;
        for (int i = 0; i < unit.commandCount(); i++) {
            RespCommand args = unit.command(i);
            ReplicatedCommand command = ReplicatedCommand.of(args);
            if (command == null) {
                continue;
            }
            if (isFlush(command) && !MovedSlotDecision.mayFlush(takeover.readOwnView(), coverage.slots(shardNumber))) {
                throw new SlotsMovedException("source shard " + coverage.shardName(shardNumber)
                        + " was flushed while slots were on their way");
            }
            onlyDeletes &= command == ReplicatedCommand.DEL || command == ReplicatedCommand.UNLINK;
            for (int keyIndex : command.keyPositions().indexesOrEmpty(args)) {
                slots.add(args.slot(keyIndex));
            }
        }
        slots.removeIf(slot -> !selection.hasSourceSlot(slot));
        // Deletions in slots that the shard has given up only remove leftovers, and are decided separately. Null means
        // that this case does not apply.
        MovedSlotDecision removal = onlyDeletes
                        && slots.stream().allMatch(slot -> coverage.hasTransferred(shardNumber, slot))
                ? MovedSlotDecision.ofRemoval(
                        takeover.readOwnView(), slots, unit.endOffset(), coverage.lastTransferOffset(shardNumber))
                : null;
        if (removal == MovedSlotDecision.ORDER_UNKNOWN) {
            throw new SlotsMovedException("the target lost what was removed from a slot before it was given away");
        }
        if (removal == MovedSlotDecision.SKIP) {
            return false;
        }
        slots.removeIf(slot -> coverage.holder(slot) == shardNumber);
        takeover.awaitOrder(slots, unit.endOffset());
        return !isStaleRestore(unit);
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
                && nodes.hasKey(coverage.shardName(holder), args.bytes(1));
    }

    /** Whether the last admission took so long that the copy now lags. */
    boolean hasWaitedLong() {
        return lastWaitNanos
                > LONG_WAIT_NANOS
                        + TimeUnit.MILLISECONDS.toNanos(latencies.get().allowanceMillis());
    }
}
