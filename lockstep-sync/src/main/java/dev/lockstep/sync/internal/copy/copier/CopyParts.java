package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.apply.FunctionLibraries;
import dev.lockstep.sync.internal.transfer.apply.ValueWriter;
import dev.lockstep.sync.internal.transfer.proof.KeyChangeNotifier;
import dev.lockstep.sync.internal.transfer.proof.RepairRequests;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.SourceLossGuard;
import dev.lockstep.sync.internal.transfer.state.TargetLease;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.MemoryBudget;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.util.BitSet;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * The parts of one live copy, for the classes that assemble or steer it. All others take only the parts that they use.
 *
 * @param warnings receives a warning for each thing that cannot be copied
 * @param changedKeys tells a cut-over which keys the source has changed
 * @param repairRequests the keys that a cut-over wants copied again
 * @param pendingWipe the emptying of the target by {@code --existing wipe}, if that is still to be done
 * @param preexistingKeys lists the keys that the target had before the copy, with one scan for all shards
 * @param libraries the function libraries in the shards' snapshots
 */
public record CopyParts(
        CopyOptions options,
        TargetAccess targetAccess,
        TargetLease lease,
        Clocks clocks,
        Consumer<String> warnings,
        KeyChangeNotifier changedKeys,
        RepairRequests repairRequests,
        PendingWipe pendingWipe,
        PreexistingKeys preexistingKeys,
        FunctionLibraries libraries) {

    /** @param source names the source in the target's list of copies, without secrets */
    public static CopyParts create(
            ServerAccess target, String source, CopyOptions options, Consumer<String> warnings, Clocks clocks) {
        TargetLease lease = new TargetLease(target, source, options, clocks.wallMillis());
        return create(options, lease.newAccess(warnings, clocks.nanos()), lease, clocks, warnings);
    }

    private static CopyParts create(
            CopyOptions options,
            TargetAccess targetAccess,
            TargetLease lease,
            Clocks clocks,
            Consumer<String> warnings) {
        return new CopyParts(
                options,
                targetAccess,
                lease,
                clocks,
                warnings,
                new KeyChangeNotifier(),
                new RepairRequests(),
                new PendingWipe(),
                new PreexistingKeys(),
                new FunctionLibraries());
    }

    /** The parts for one member's work under this lease of the whole copy, which must have been acquired. */
    public CopyParts asMember(Member member, BitSet slots) {
        CopyOptions ofMember = options.with(next -> {
            next.member = member;
            next.selection = options.selection.restrictToSlots(slots);
        });
        return create(ofMember, targetAccess.restrictTo(ofMember.selection), lease, clocks, warnings);
    }

    public KeySelection selection() {
        return options.selection;
    }

    public MetadataKeys metadataKeys() {
        return selection().metadataKeys();
    }

    public long nowNanos() {
        return clocks.nowNanos();
    }

    /** How many bytes of the heap one shard may take for a purpose. That changes with the number of shards. */
    public LongSupplier heapShare(MemoryBudget.Use use) {
        return () -> targetAccess.memory().bytesPerShard(use);
    }

    public ValueWriter newValueWriter(TargetNodes target) {
        return new ValueWriter(target, targetAccess, options, warnings);
    }

    public ForeignWrites newForeignWrites(TargetNodes target) {
        return new ForeignWrites(target, lease, options);
    }

    public SourceLossGuard newLossGuard(TargetStore store, int shardNumber) {
        return new SourceLossGuard(options, clocks, store, shardNumber);
    }

    public LossDetector newLossDetector(TargetNodes target, SourceLossGuard guard) {
        return new LossDetector(targetAccess, options, clocks, target, guard);
    }
}
