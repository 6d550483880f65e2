package dev.lockstep.sync.internal.command;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.trouble.Setback;
import dev.lockstep.topology.SlotRange;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The way in which one command of a replication stream is carried out on a target, so that the target comes to be what the source
 * has become.
 *
 * <p>A pure value. It says which steps there are, not when, how often or over which connection.
 */
public sealed interface Effect {

    void accept(Visitor visitor) throws Setback, InterruptedException;

    /** Takes apart every kind of effect. No method has a default, so a new kind does not compile until each visitor knows it. */
    interface Visitor extends AcrossVisitor {
        void visit(OneSlot effect);

        void visit(Split effect);

        void visit(Import effect);

        void visit(SwapDatabases effect);

        void visit(ToDatabase effect);

        void visit(Message effect);

        void visit(Select effect);

        void visit(Begin effect);

        void visit(End effect);

        void visit(SlotNews effect);

        void visit(Nothing effect);

        void visit(Unsaid effect) throws Setback, InterruptedException;

        void visit(Refused effect);
    }

    /** Takes apart the effects that are {@link Across}. */
    interface AcrossVisitor {
        void visit(Relocation effect) throws Setback, InterruptedException;

        void visit(Transfer effect) throws Setback, InterruptedException;

        void visit(Computation effect) throws Setback, InterruptedException;

        void visit(Flush effect) throws Setback, InterruptedException;

        void visit(FlushSlots effect) throws Setback, InterruptedException;

        void visit(Functions effect) throws Setback, InterruptedException;
    }

    /** An effect on several slots or on all, which no single transaction of the target can apply. */
    sealed interface Across extends Effect {

        /** Null if the command names no keys, and so may concern every slot. */
        @Nullable
        Keyed keyed();

        void acceptAcross(AcrossVisitor visitor) throws Setback, InterruptedException;

        @Override
        default void accept(Visitor visitor) throws Setback, InterruptedException {
            acceptAcross(visitor);
        }
    }

    /** A command, and the slots of its keys. */
    record Keyed(Words words, Set<Integer> slots) {}

    /** One command on one slot. */
    record OneSlot(SlotCommand command) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** Commands on one slot each, in order. Those on different slots know nothing of each other. */
    record Split(List<SlotCommand> commands) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /**
     * A key that arrives from another shard of the source, which moves a slot key by key. The other shard's stream tells of
     * its removal there, at an offset that it has reached by now.
     */
    record Import(SlotCommand command) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** The value and the expiry of {@link #from} go to {@link #to}, in another slot, and replace what is there. */
    record Relocation(SlotKey from, SlotKey to, boolean keepsSource) implements Across {
        @Override
        public void acceptAcross(AcrossVisitor visitor) throws Setback, InterruptedException {
            visitor.visit(this);
        }

        @Override
        public Keyed keyed() {
            return new Keyed(from.words(), Set.of(from.slot(), to.slot()));
        }
    }

    /** One element goes from a list or set to another, in another slot. */
    record Transfer(Words words, int fromSlot, int toSlot) implements Across {

        public Transfer {
            int needed = words.is(0, "SMOVE") ? 4 : words.is(0, "LMOVE") ? 5 : 3;
            if (words.count() < needed) {
                throw new IndexOutOfBoundsException("Expected " + needed + " words");
            }
        }

        @Override
        public void acceptAcross(AcrossVisitor visitor) throws Setback, InterruptedException {
            visitor.visit(this);
        }

        @Override
        public Keyed keyed() {
            return new Keyed(words, Set.of(fromSlot, toSlot));
        }

        /** The element, if the command names it: that of a set. Else {@link #peek} tells it. */
        public byte @Nullable [] element() {
            return isSet() ? words.bytes(3) : null;
        }

        /** Reads the element that will be taken from a list; of a set, whether it is there. */
        public Words peek() {
            return isSet()
                    ? command("SISMEMBER", words.bytes(1), words.bytes(3))
                    : command("LINDEX", words.bytes(1), ascii(takesLeft() ? "0" : "-1"));
        }

        /** Adds the element to where it goes; comes first, so that it is never nowhere. A set may have it already. */
        public Words put(byte[] element) {
            return command(isSet() ? "SADD" : putsLeft() ? "LPUSH" : "RPUSH", words.bytes(2), element);
        }

        /** Removes the element from where it was. */
        public Words take() {
            return isSet()
                    ? command("SREM", words.bytes(1), words.bytes(3))
                    : command(takesLeft() ? "LPOP" : "RPOP", words.bytes(1));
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

        private static Words command(String name, byte[]... arguments) {
            byte[][] all = new byte[arguments.length + 1][];
            all[0] = ascii(name);
            System.arraycopy(arguments, 0, all, 1, arguments.length);
            return Words.of(all);
        }
    }

    /**
     * One key is made of others, not all of which lie in its slot. It is what the command itself makes of copies of them
     * under other names in that slot.
     *
     * @param slot of the key that is made
     * @param destination the place of the key that is made
     * @param strangers the places of those that it is made of and that lie in other slots
     */
    record Computation(Words words, int slot, int destination, List<Integer> strangers) implements Across {
        @Override
        public void acceptAcross(AcrossVisitor visitor) throws Setback, InterruptedException {
            visitor.visit(this);
        }

        @Override
        public Keyed keyed() {
            Set<Integer> slots = new HashSet<>(Set.of(slot));
            strangers.forEach(place -> slots.add(words.slot(place)));
            return new Keyed(words, slots);
        }

        /** The command with other names in the places of its strangers. */
        public Words with(Map<Integer, byte[]> names) {
            Words changed = words;
            for (Map.Entry<Integer, byte[]> name : names.entrySet()) {
                changed = changed.with(name.getKey(), name.getValue());
            }
            return changed;
        }
    }

    /** All keys of the current database, or of all databases, of the source shard that says so: of its slots only. */
    record Flush(Words words, boolean allDatabases) implements Across {
        @Override
        public void acceptAcross(AcrossVisitor visitor) throws Setback, InterruptedException {
            visitor.visit(this);
        }

        @Override
        public @Nullable Keyed keyed() {
            return null;
        }
    }

    /** All keys of some slots. */
    record FlushSlots(List<SlotRange> slots) implements Across {
        @Override
        public void acceptAcross(AcrossVisitor visitor) throws Setback, InterruptedException {
            visitor.visit(this);
        }

        @Override
        public @Nullable Keyed keyed() {
            return null;
        }
    }

    /** Two databases change places. */
    record SwapDatabases(Words words, int one, int other) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** A key goes, or is copied, from the current database to another one. */
    record ToDatabase(SlotCommand command, int database) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /**
     * Libraries of functions change, on every primary of the target. Every source shard says so for itself.
     *
     * @param mayFail whether the target may answer that there is no such library, because another shard has said so before
     */
    record Functions(Words words, boolean mayFail) implements Across {
        @Override
        public void acceptAcross(AcrossVisitor visitor) throws Setback, InterruptedException {
            visitor.visit(this);
        }

        @Override
        public @Nullable Keyed keyed() {
            return null;
        }
    }

    /** A message to subscribers. It is not data. */
    record Message(Words words) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** What follows is for another database. */
    record Select(int database) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** What follows, up to {@link End}, is one unit. */
    record Begin() implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    record End() implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** The source tells of slots that change hands. This is never a removal of keys, even where the source removes them. */
    record SlotNews(Words words) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** Nothing that is data. */
    record Nothing() implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /**
     * A command that is not known here, or not to the target. What it made of its keys can only be read at the source.
     *
     * @param reason why the copy has to stop in front of it if nobody knows its keys
     */
    record Unsaid(Words words, String reason) implements Effect {
        @Override
        public void accept(Visitor visitor) throws Setback, InterruptedException {
            visitor.visit(this);
        }
    }

    /**
     * It cannot be carried out, so the copy has to stop in front of it.
     *
     * @param reason the command's name, what is the matter with it and what to do, without any argument of it
     */
    record Refused(String reason) implements Effect {
        @Override
        public void accept(Visitor visitor) {
            visitor.visit(this);
        }
    }

    /** A key and its slot. */
    record SlotKey(Words words, int place, int slot) {

        public byte[] bytes() {
            return words.bytes(place);
        }
    }
}
