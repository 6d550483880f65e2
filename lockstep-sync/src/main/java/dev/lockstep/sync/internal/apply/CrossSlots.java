package dev.lockstep.sync.internal.apply;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Effect;
import dev.lockstep.sync.internal.command.ExpectedReply;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.sink.Libraries;
import dev.lockstep.sync.internal.sink.SharedLibraries;
import dev.lockstep.sync.internal.sink.Sweep;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.KeyDiffersException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Applies commands that concern several slots of the target, such as a RENAME into another slot. Confined to one thread. */
public final class CrossSlots {
    /* A target commits one slot at a time. So such a step is applied in parts, each with its own checkpoint, in an order that never
     * loses data: first the destination is written from what the target holds, then the origin is removed. At that time the slots
     * hold everything before the step and nothing after it, so they have the values that the source had. After a crash between two
     * parts, the checkpoints say which parts are done. The others still find their input.
     *
     * A value from another slot is moved by DUMP and RESTORE to a temporary key in the slot that needs it. That key lasts only for
     * the transaction. A reader of the target may see one part without the other. */

    /** Tracks and commits the parts of one step. */
    public interface Parts {
        /** Advances to the next part; false if its slot holds it already. */
        boolean next(int slot);

        /** Whether a slot holds the current part, or a later one. */
        boolean isPast(int slot);

        /** Commits the current part, and waits for that. */
        void commit(int slot, List<TargetCommand> commands) throws RetryLaterException, InterruptedException;

        /** Queues the current part, ahead of everything later in its slot. */
        void commitLater(int slot, List<TargetCommand> commands);
    }

    private final TargetNodes primaries;
    private final Supplier<BitSet> slots;
    private final Selection selection;
    private final Libraries libraries;

    /** @param slots of the source shard, as it has them now */
    public CrossSlots(TargetNodes primaries, Supplier<BitSet> slots, Selection selection, Libraries libraries) {
        this.selection = selection;
        this.libraries = libraries;
        this.primaries = primaries;
        this.slots = slots;
    }

    public void apply(Plan.Step.Crossing step, Parts parts) throws RetryLaterException, InterruptedException {
        step.effect().acceptAcross(new Effect.AcrossVisitor() {
            @Override
            public void visit(Effect.Relocation relocation) throws RetryLaterException, InterruptedException {
                relocate(relocation, parts);
            }

            @Override
            public void visit(Effect.Transfer transfer) throws RetryLaterException, InterruptedException {
                transfer(transfer, parts);
            }

            @Override
            public void visit(Effect.Computation computation) throws RetryLaterException, InterruptedException {
                compute(computation, parts);
            }

            @Override
            public void visit(Effect.Flush flush) throws RetryLaterException, InterruptedException {
                flush(slots.get(), flush.allDatabases() ? -1 : step.database(), parts);
            }

            @Override
            public void visit(Effect.FlushSlots flush) throws RetryLaterException, InterruptedException {
                BitSet flushed = SlotRange.toSet(flush.slots());
                flushed.and(slots.get());
                flush(flushed, -1, parts);
            }

            @Override
            public void visit(Effect.Functions functions) throws RetryLaterException, InterruptedException {
                if (!SharedLibraries.passes(primaries, functions.words())) {
                    return;
                }
                libraries.changed();
                for (TargetNode primary : primaries.all()) {
                    change(functions, primary);
                }
            }
        });
    }

    /** A slot that holds a later write has been flushed already. Any other slot can safely be flushed again. */
    private void flush(BitSet which, int database, Parts parts) throws RetryLaterException, InterruptedException {
        parts.next(0);
        new Sweep(primaries, which, selection).all(database, slot -> parts.isPast(primaries.isSharded() ? slot : 0));
    }

    /** A slot that supplies a value must not be past this step, since the value may have changed. */
    private static void requireNotPast(Parts parts, int slot) {
        if (parts.isPast(slot)) {
            throw new KeyDiffersException("a failover of the target took back what had come from another slot");
        }
    }

    private void relocate(Effect.Relocation relocation, Parts parts) throws RetryLaterException, InterruptedException {
        Effect.SlotKey from = relocation.from();
        Effect.SlotKey to = relocation.to();
        if (parts.next(to.slot())) {
            requireNotPast(parts, from.slot());
            ServerConnection node = at(from.slot());
            ExpiryTimes.Asked expires = node.expiries().ask(node, from.bytes());
            byte[] value = node.ask(dump(from.bytes())).bytes();
            long time = expires.await();
            if (value == null) {
                throw new KeyDiffersException("the key that is renamed or copied is not there");
            }
            parts.commit(
                    to.slot(),
                    List.of(command(
                            ascii("RESTORE"),
                            to.bytes(),
                            ascii(Long.toString(Math.max(0, time))),
                            value,
                            ascii("REPLACE"),
                            ascii("ABSTTL"))));
        }
        if (!relocation.keepsSource() && parts.next(from.slot())) {
            parts.commitLater(from.slot(), List.of(command(ascii("DEL"), from.bytes())));
        }
    }

    private void transfer(Effect.Transfer transfer, Parts parts) throws RetryLaterException, InterruptedException {
        if (parts.next(transfer.toSlot())) {
            requireNotPast(parts, transfer.fromSlot());
            byte[] element = transfer.element();
            if (element == null) {
                element = at(transfer.fromSlot()).ask(transfer.peek()).bytes();
            }
            if (element == null) {
                throw new KeyDiffersException("there is nothing to be moved from one list to another");
            }
            parts.commit(transfer.toSlot(), List.of(new TargetCommand(0, transfer.put(element), ExpectedReply.ANY)));
        }
        if (parts.next(transfer.fromSlot())) {
            parts.commitLater(transfer.fromSlot(), List.of(new TargetCommand(0, transfer.take(), ExpectedReply.ANY)));
        }
    }

    private void compute(Effect.Computation computation, Parts parts) throws RetryLaterException, InterruptedException {
        if (!parts.next(computation.slot())) {
            return;
        }
        List<TargetCommand> commands = new ArrayList<>();
        List<TargetCommand> removals = new ArrayList<>();
        Map<Integer, byte[]> names = new HashMap<>();
        CommandWords words = computation.words();
        List<CompletableFuture<Reply>> values = new ArrayList<>();
        for (int place : computation.keysInOtherSlots()) {
            requireNotPast(parts, words.slot(place));
            values.add(at(words.slot(place)).send(dump(words.bytes(place))));
        }
        for (int i = 0; i < values.size(); i++) {
            int place = computation.keysInOtherSlots().get(i);
            byte[] name = ascii(primaries.own().checkpoints(computation.slot()) + ":copy:" + place);
            byte[] value = at(words.slot(place))
                    .await(values.get(i), dump(words.bytes(place)))
                    .bytes();
            names.put(place, name);
            if (value != null) {
                commands.add(command(ascii("RESTORE"), name, ascii("0"), value, ascii("REPLACE")));
                removals.add(command(ascii("DEL"), name));
            }
        }
        commands.add(new TargetCommand(0, computation.with(names), ExpectedReply.ANY));
        commands.addAll(removals);
        parts.commit(computation.slot(), commands);
    }

    private void change(Effect.Functions functions, TargetNode primary)
            throws RetryLaterException, InterruptedException {
        try {
            primary.connection().ask(functions.words());
        } catch (OperatorNeededException e) {
            if (!functions.mayFail()) {
                throw e;
            }
        }
    }

    private ServerConnection at(int slot) {
        return primaries.of(slot).connection();
    }

    private static CommandWords dump(byte[] key) {
        return CommandWords.of(ascii("DUMP"), key);
    }

    private static TargetCommand command(byte[]... words) {
        return new TargetCommand(0, CommandWords.of(words), ExpectedReply.ANY);
    }
}
