package dev.lockstep.sync.internal.command;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.SlotRange;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What one command of a replication stream requires of a target, so that the target stays equal to the source.
 *
 * <p>A pure value. It says which steps there are, not when, how often or over which connection.
 */
public sealed interface Effect {

    void accept(Visitor visitor) throws RetryLaterException, InterruptedException;

    /** Takes apart every kind of effect. No method has a default, so a new kind does not compile until each visitor knows it. */
    interface Visitor {

        void visit(Across effect);

        void visit(OneSlot effect);

        void visit(Split effect);

        void visit(SwapDatabases effect);

        void visit(Framing effect);

        void visit(SlotEvent effect);

        void visit(Nothing effect);

        void visit(Unknown effect) throws RetryLaterException, InterruptedException;

        void visit(Refused effect);
    }

    /** Takes apart the effects that are {@link Across}. */
    interface AcrossVisitor {
        void visit(Relocation effect) throws RetryLaterException, InterruptedException;

        void visit(Transfer effect) throws RetryLaterException, InterruptedException;

        void visit(Computation effect) throws RetryLaterException, InterruptedException;

        void visit(Flush effect) throws RetryLaterException, InterruptedException;

        void visit(FlushSlots effect) throws RetryLaterException, InterruptedException;

        void visit(Functions effect) throws RetryLaterException, InterruptedException;
    }

    /** An effect on several slots or on all, which no single transaction of the target can apply. */
    sealed interface Across extends Effect {

        /** Null if the command names no keys, and so may concern every slot. */
        default @Nullable Keyed keyed() {
            return null;
        }

        void acceptAcross(AcrossVisitor visitor) throws RetryLaterException, InterruptedException;

        @Override
        default void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** A command, and the slots of its keys. */
    record Keyed(CommandWords words, Set<Integer> slots) {}

    /** One command on one slot. */
    record OneSlot(SlotCommand command) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** Commands on one slot each, in order. Commands on different slots are independent. */
    record Split(List<SlotCommand> commands) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** The value and the expiry of {@link #from} go to {@link #to}, in another slot, and replace what is there. */
    record Relocation(SlotKey from, SlotKey to, boolean keepsSource) implements Across {
        @Override
        public void acceptAcross(AcrossVisitor visitor) throws RetryLaterException, InterruptedException {
            visitor.visit(this);
        }

        @Override
        public Keyed keyed() {
            return new Keyed(from.words(), Set.of(from.slot(), to.slot()));
        }
    }

    /** One element goes from a list or set to another, in another slot. */
    record Transfer(CommandWords words, int fromSlot, int toSlot) implements Across {

        public Transfer {
            int needed = words.is(0, "SMOVE") ? 4 : words.is(0, "LMOVE") ? 5 : 3;
            if (words.count() < needed) {
                throw new IndexOutOfBoundsException("Expected " + needed + " words");
            }
        }

        @Override
        public void acceptAcross(AcrossVisitor visitor) throws RetryLaterException, InterruptedException {
            visitor.visit(this);
        }

        @Override
        public Keyed keyed() {
            return new Keyed(words, Set.of(fromSlot, toSlot));
        }

        /** The element of an SMOVE; null for a list, whose element {@link #peek} reads. */
        public byte @Nullable [] element() {
            return isSet() ? words.bytes(3) : null;
        }

        /** The command that reads the list's element, or checks that the set has the member. */
        public CommandWords peek() {
            return isSet()
                    ? CommandWords.of(ascii("SISMEMBER"), words.bytes(1), words.bytes(3))
                    : CommandWords.of(ascii("LINDEX"), words.bytes(1), ascii(takesLeft() ? "0" : "-1"));
        }

        /** The command that adds the element. It comes first, so the element is never missing. A set may have it already. */
        public CommandWords put(byte[] element) {
            return CommandWords.of(ascii(isSet() ? "SADD" : putsLeft() ? "LPUSH" : "RPUSH"), words.bytes(2), element);
        }

        /** The command that removes the element from its origin. */
        public CommandWords take() {
            return isSet()
                    ? CommandWords.of(ascii("SREM"), words.bytes(1), words.bytes(3))
                    : CommandWords.of(ascii(takesLeft() ? "LPOP" : "RPOP"), words.bytes(1));
        }

        private boolean isSet() {
            return words.is(0, "SMOVE");
        }

        private boolean takesLeft() {
            return words.is(0, "LMOVE") && words.is(3, "LEFT"); // RPOPLPUSH takes right and puts left
        }

        private boolean putsLeft() {
            return !words.is(0, "LMOVE") || words.is(4, "LEFT");
        }
    }

    /**
     * One key is computed from others, some of which are in other slots. The target runs the command on temporary copies of those
     * in the destination's slot.
     *
     * @param slot of the destination
     * @param destination the index of the destination among the words
     * @param keysInOtherSlots the indexes of the keys in other slots
     */
    record Computation(CommandWords words, int slot, int destination, List<Integer> keysInOtherSlots)
            implements Across {
        @Override
        public void acceptAcross(AcrossVisitor visitor) throws RetryLaterException, InterruptedException {
            visitor.visit(this);
        }

        @Override
        public Keyed keyed() {
            Set<Integer> slots = new HashSet<>(Set.of(slot));
            keysInOtherSlots.forEach(place -> slots.add(words.slot(place)));
            return new Keyed(words, slots);
        }

        /** The command with the temporary names in place of the {@link #keysInOtherSlots}. */
        public CommandWords with(Map<Integer, byte[]> names) {
            CommandWords changed = words;
            for (Map.Entry<Integer, byte[]> name : names.entrySet()) {
                changed = changed.with(name.getKey(), name.getValue());
            }
            return changed;
        }
    }

    /** Removes all keys of the current database, or of all databases, but only in the slots of the source shard. */
    record Flush(CommandWords words, boolean allDatabases) implements Across {
        @Override
        public void acceptAcross(AcrossVisitor visitor) throws RetryLaterException, InterruptedException {
            visitor.visit(this);
        }
    }

    /** Removes all keys of some slots. */
    record FlushSlots(List<SlotRange> slots) implements Across {
        @Override
        public void acceptAcross(AcrossVisitor visitor) throws RetryLaterException, InterruptedException {
            visitor.visit(this);
        }
    }

    /** Swaps two databases. */
    record SwapDatabases(CommandWords words, int one, int other) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /**
     * Changes function libraries on every primary of the target. Every source shard sends its own such command.
     *
     * @param mayFail whether the library may be gone already, because another shard's command came first
     */
    record Functions(CommandWords words, boolean mayFail) implements Across {
        @Override
        public void acceptAcross(AcrossVisitor visitor) throws RetryLaterException, InterruptedException {
            visitor.visit(this);
        }
    }

    /** A SELECT, MULTI or EXEC. {@link CommandStream} consumes these, so no unit has them. */
    record Framing(CommandWords words) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** The source reports that slots change their owner. This never removes keys, even where the source removes them. */
    record SlotEvent(CommandWords words) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** A command that changes no data, such as a message to subscribers. */
    record Nothing() implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /**
     * A command that sync or the target does not know. Its keys must be read again at the source.
     *
     * @param reason why the copy stops before the command if its keys are unknown too
     */
    record Unknown(CommandWords words, String reason) implements Effect {
        @Override
        public void accept(Visitor visitor) throws RetryLaterException, InterruptedException {
            visitor.visit(this);
        }
    }

    /**
     * A command that cannot be applied, so the copy stops before it.
     *
     * @param reason the command's name, the problem and the remedy, without any argument
     * @param resumable whether a copy that is started again with the remedy continues at this command, without a new full copy
     */
    record Refused(String reason, boolean resumable) implements Effect {
        public Refused(String reason) {
            this(reason, false);
        }

        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    record SlotKey(CommandWords words, int place, int slot) {

        public byte[] bytes() {
            return words.bytes(place);
        }
    }
}
