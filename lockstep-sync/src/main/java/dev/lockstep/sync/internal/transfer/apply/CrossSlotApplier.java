package dev.lockstep.sync.internal.transfer.apply;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.CommandEffect;
import dev.lockstep.format.internal.command.EffectDecision;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.KeyDiffersException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.rdb.DumpPayload;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.Databases;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Applies replicated commands that span several slots of the target, such as a RENAME into another slot. Confined to one thread. */
public final class CrossSlotApplier {
    /* A transaction covers only one slot, so the command (one step of an ApplyPlan) is split into parts, one per slot written. Each part
     * commits together with its slot's checkpoint.
     *
     * When the command is applied, its slots have received all earlier commands and no later ones. Its inputs can therefore be read from
     * the target itself. The destination is written before the origin is removed, so a crash between the parts loses nothing: the
     * checkpoints show which parts are done, and the remaining parts still find their input.
     *
     * An input from another slot is copied by DUMP and RESTORE to a temporary key that exists only within the transaction. A reader of the
     * target may see one part without the other. */

    /** Tracks and commits the single-slot parts of one command. */
    public interface PartCommitter {
        /** Advances to the next part. Returns false if it has already been applied to the slot. */
        boolean beginNextPart(int slot);

        /** Advances to a part that covers all slots. The caller tests each slot with {@link #isApplied}. */
        default void beginPartForAllSlots() {
            beginNextPart(0);
        }

        /** Whether the current part, or a later one, has been applied to the slot. */
        boolean isApplied(int slot);

        /** Commits the current part, and waits for that. */
        void commit(int slot, List<TargetCommand> commands) throws RetryLaterException, InterruptedException;

        /** Queues the current part, ahead of everything later in its slot. */
        void enqueue(int slot, List<TargetCommand> commands) throws RetryLaterException, InterruptedException;
    }

    private final TargetNodes primaries;
    private final Supplier<BitSet> sourceSlots;
    private final KeySelection selection;
    /** Runs before a function library is changed, so that it is not later removed for missing from the snapshots. */
    private final Runnable onLibraryChange;

    /** @param sourceSlots supplies the current slots of the source shard */
    public CrossSlotApplier(
            TargetNodes primaries, Supplier<BitSet> sourceSlots, KeySelection selection, Runnable onLibraryChange) {
        this.selection = selection;
        this.onLibraryChange = onLibraryChange;
        this.primaries = primaries;
        this.sourceSlots = sourceSlots;
    }

    public void apply(ApplyPlan.Step.CrossSlot step, PartCommitter committer)
            throws RetryLaterException, InterruptedException {
        int database = step.database();
        switch (step.effect()) {
            case CommandEffect.Relocation relocation -> relocate(relocation, database, committer);
            case CommandEffect.Transfer transfer -> transfer(transfer, database, committer);
            case CommandEffect.Computation computation -> compute(computation, database, committer);
            case CommandEffect.Flush(RespCommand _, boolean allDatabases) ->
                flush(sourceSlots.get(), allDatabases ? Databases.ALL : new Databases.Only(database), committer);
            case CommandEffect.FlushSlots(List<SlotRange> slots) -> {
                BitSet flushed = SlotRange.toSet(slots);
                flushed.and(sourceSlots.get());
                flush(flushed, Databases.ALL, committer);
            }
            case CommandEffect.Functions functions -> changeLibraries(functions);
        }
    }

    private void changeLibraries(CommandEffect.Functions functions) throws RetryLaterException, InterruptedException {
        // If several copies share the target, none may replace or remove the libraries of another.
        if (!SharedLibraries.prepareToForward(primaries, functions.args())) {
            return;
        }
        onLibraryChange.run();
        for (TargetNode primary : primaries.all()) {
            try {
                primary.connection().call(functions.args());
            } catch (OperatorNeededException e) {
                // A FUNCTION DELETE may fail because the same command from another source shard came first.
                if (!functions.mayFail()) {
                    throw e;
                }
            }
        }
    }

    /**
     * Deletes the keys of these slots. Skips each slot whose checkpoint has reached this flush, since that slot was flushed already and may
     * hold later writes. Flushing any other slot a second time is safe.
     */
    private void flush(BitSet slotsToFlush, Databases databases, PartCommitter committer)
            throws RetryLaterException, InterruptedException {
        committer.beginPartForAllSlots();
        new TargetSweep(primaries, slotsToFlush, selection)
                .deleteAll(databases, slot -> committer.isApplied(primaries.isSharded() ? slot : 0));
    }

    /**
     * Checks that a slot from which an input is read has not advanced past this part, since the input may then have changed. This happens
     * when a target failover loses the write to the destination slot, but not the later writes to the input's slot.
     */
    private static void requireNotApplied(PartCommitter committer, int slot) {
        if (committer.isApplied(slot)) {
            throw new KeyDiffersException("a failover of the target rolled back a cross-slot write");
        }
    }

    /** Applies a RENAME or COPY across slots: the first part restores the value under its new name, the second deletes the old key. */
    private void relocate(CommandEffect.Relocation relocation, int database, PartCommitter committer)
            throws RetryLaterException, InterruptedException {
        CommandEffect.SlotKey from = relocation.from();
        CommandEffect.SlotKey to = relocation.to();
        if (committer.beginNextPart(to.slot())) {
            requireNotApplied(committer, from.slot());
            ServerConnection node = connectionFor(from.slot());
            node.selectDatabase(database);
            ExpiryQuery.PendingExpiry pendingExpiry = node.expiryQuery().send(node, from.bytes());
            byte[] value = node.call(RespCommand.dump(from.bytes())).bytes();
            long expireAtMillis = pendingExpiry.awaitMillis();
            node.resetDatabase(database);
            if (value == null) {
                throw new KeyDiffersException("the key to rename or copy does not exist on the target");
            }
            // The DB option of a COPY, or -1 to stay in the same database.
            int otherDatabase = relocation.keepsSource()
                    ? EffectDecision.destinationDatabaseOf(
                            ReplicatedCommand.COPY, relocation.keyedCommand().args())
                    : -1;
            byte[] payload = forOtherNode(DatabaseKey.of(database, from.bytes()), value);
            RespCommand restore = RespCommand.restore(to.bytes(), expireAtMillis, payload);
            committer.commit(to.slot(), List.of(command(otherDatabase < 0 ? database : otherDatabase, restore)));
        }
        if (!relocation.keepsSource() && committer.beginNextPart(from.slot())) {
            committer.enqueue(from.slot(), List.of(command(database, ascii("DEL"), from.bytes())));
        }
    }

    /** Applies an LMOVE or SMOVE across slots: the first part adds the element to the destination, the second removes it at the origin. */
    private void transfer(CommandEffect.Transfer transfer, int database, PartCommitter committer)
            throws RetryLaterException, InterruptedException {
        if (committer.beginNextPart(transfer.toSlot())) {
            requireNotApplied(committer, transfer.fromSlot());
            byte[] element = transfer.element();
            // For a list, the command does not name the element, so it is read from the origin.
            if (element == null) {
                ServerConnection node = connectionFor(transfer.fromSlot());
                node.selectDatabase(database);
                Reply reply = node.callOrError(transfer.peekCommand());
                node.resetDatabase(database);
                if (reply instanceof Reply.Failure failure && failure.text().startsWith("WRONGTYPE")) {
                    throw new KeyDiffersException(failure.text());
                }
                element = node.requireSuccess(reply, transfer.peekCommand()).bytes();
            }
            if (element == null) {
                throw new KeyDiffersException("the list to pop from is empty on the target");
            }
            committer.commit(transfer.toSlot(), List.of(command(database, transfer.addCommand(element))));
        }
        if (committer.beginNextPart(transfer.fromSlot())) {
            committer.enqueue(transfer.fromSlot(), List.of(command(database, transfer.removeCommand())));
        }
    }

    /** Runs a command such as ZUNIONSTORE in its destination's slot, on temporary copies of the inputs from other slots. */
    private void compute(CommandEffect.Computation computation, int database, PartCommitter committer)
            throws RetryLaterException, InterruptedException {
        if (!committer.beginNextPart(computation.slot())) {
            return;
        }
        RespCommand args = computation.args();
        computation.keysInOtherSlots().forEach(keyIndex -> requireNotApplied(committer, args.slot(keyIndex)));
        List<CompletableFuture<Reply>> dumps = new ArrayList<>();
        primaries.selectDatabase(database);
        for (int keyIndex : computation.keysInOtherSlots()) {
            dumps.add(connectionFor(args.slot(keyIndex)).send(RespCommand.dump(args.bytes(keyIndex))));
        }
        primaries.resetDatabase(database);
        // One transaction restores the inputs under temporary keys, runs the command, and deletes those keys.
        List<TargetCommand> commands = new ArrayList<>();
        List<TargetCommand> removals = new ArrayList<>();
        Map<Integer, byte[]> tempKeysByIndex = new HashMap<>();
        for (int i = 0; i < dumps.size(); i++) {
            int keyIndex = computation.keysInOtherSlots().get(i);
            byte[] tempKey = ascii(primaries.metadataKeys().checkpointKey(computation.slot()) + ":copy:" + keyIndex);
            byte[] value = connectionFor(args.slot(keyIndex))
                    .await(dumps.get(i), RespCommand.dump(args.bytes(keyIndex)))
                    .bytes();
            tempKeysByIndex.put(keyIndex, tempKey);
            if (value != null) {
                byte[] payload = forOtherNode(DatabaseKey.of(database, args.bytes(keyIndex)), value);
                commands.add(command(database, ascii("RESTORE"), tempKey, ascii("0"), payload, ascii("REPLACE")));
                removals.add(command(database, ascii("DEL"), tempKey));
            }
        }
        commands.add(command(database, computation.withTempKeys(tempKeysByIndex)));
        commands.addAll(removals);
        committer.commit(computation.slot(), commands);
    }

    private ServerConnection connectionFor(int slot) {
        return primaries.nodeOf(slot).connection();
    }

    /** Converts a DUMP payload of one node to the format that all nodes accept, since they may run different releases. */
    private byte[] forOtherNode(DatabaseKey key, byte[] payload) {
        try {
            return DumpPayload.forTarget(payload, primaries.format(), Set.of(), _ -> {});
        } catch (OperatorNeededException e) {
            throw SnapshotInspector.errorForKey(key.database(), key.bytes(), e);
        }
    }

    private static TargetCommand command(int database, byte[]... args) {
        return command(database, RespCommand.of(args));
    }

    private static TargetCommand command(int database, RespCommand args) {
        return TargetCommand.withAnyReply(database, args);
    }
}
