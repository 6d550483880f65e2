package dev.lockstep.format.internal.command;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.Plural;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What must be done at the target to reproduce one replicated command. The target may be sharded differently from the source, so one
 * command can become several operations.
 *
 * <p>A pure value: it describes the operations, but not when, how often or over which connection they run.
 */
public sealed interface CommandEffect {

    /** An effect on several slots or on all, which no single transaction of the target can apply. */
    sealed interface CrossSlot extends CommandEffect {

        /** Null if the command names no keys, and so may concern every slot. */
        default @Nullable KeyedCommand keyedCommand() {
            return null;
        }
    }

    /** A replicated command, and the target's slots that it touches. */
    record KeyedCommand(RespCommand args, Set<Integer> slots) {}

    /** The usual case: one command whose keys are all in one slot. */
    record SingleSlot(SlotCommand command) implements CommandEffect {}

    /** Commands on one slot each, in order. Commands on different slots are independent. */
    record Split(List<SlotCommand> commands) implements CommandEffect {}

    /** A RENAME, or a COPY if it {@code keepsSource}: the value and expiry of {@code from} replace those of {@code to}, in another slot. */
    record Relocation(SlotKey from, SlotKey to, boolean keepsSource) implements CrossSlot {

        @Override
        public KeyedCommand keyedCommand() {
            return new KeyedCommand(from.args(), Set.of(from.slot(), to.slot()));
        }
    }

    /** An SMOVE, LMOVE or RPOPLPUSH between two slots. It is applied in steps: peek at the element, add it, and then remove it. */
    record Transfer(RespCommand args, int fromSlot, int toSlot) implements CrossSlot {

        public Transfer {
            int minListArgs = args.argEquals(0, "LMOVE") ? 5 : 3;
            int minArgs = args.argEquals(0, "SMOVE") ? 4 : minListArgs;
            if (args.argCount() < minArgs) {
                throw new IndexOutOfBoundsException(
                        "Expected " + Plural.of(minArgs, "argument") + ", including the command name");
            }
        }

        @Override
        public KeyedCommand keyedCommand() {
            return new KeyedCommand(args, Set.of(fromSlot, toSlot));
        }

        /** The element of an SMOVE; null for a list, whose element {@link #peekCommand} reads. */
        public byte @Nullable [] element() {
            return isSet() ? args.bytes(3) : null;
        }

        /** The command that reads the list's element, or checks that the set has the member. */
        public RespCommand peekCommand() {
            return isSet()
                    ? RespCommand.of(ascii("SISMEMBER"), args.bytes(1), args.bytes(3))
                    : RespCommand.of(ascii("LINDEX"), args.bytes(1), ascii(popsLeft() ? "0" : "-1"));
        }

        /** The command that adds the element. It comes first, so the element is never missing. A set may have it already. */
        public RespCommand addCommand(byte[] element) {
            if (isSet()) {
                return RespCommand.of(ascii("SADD"), args.bytes(2), element);
            }
            return RespCommand.of(ascii(pushesLeft() ? "LPUSH" : "RPUSH"), args.bytes(2), element);
        }

        public RespCommand removeCommand() {
            return isSet()
                    ? RespCommand.of(ascii("SREM"), args.bytes(1), args.bytes(3))
                    : RespCommand.of(ascii(popsLeft() ? "LPOP" : "RPOP"), args.bytes(1));
        }

        private boolean isSet() {
            return args.argEquals(0, "SMOVE");
        }

        private boolean popsLeft() {
            return args.argEquals(0, "LMOVE") && args.argEquals(3, "LEFT"); // RPOPLPUSH takes right and puts left
        }

        private boolean pushesLeft() {
            return !args.argEquals(0, "LMOVE") || args.argEquals(4, "LEFT");
        }
    }

    /**
     * One key is computed from others, some of which are in other slots. The target runs the command on temporary copies of those in the
     * destination's slot.
     *
     * @param slot the destination's slot
     * @param destinationIndex the argument index of the destination key
     * @param keysInOtherSlots the argument indexes of the keys in other slots
     */
    record Computation(RespCommand args, int slot, int destinationIndex, List<Integer> keysInOtherSlots)
            implements CrossSlot {

        @Override
        public KeyedCommand keyedCommand() {
            Set<Integer> slots = new HashSet<>(Set.of(slot));
            keysInOtherSlots.forEach(index -> slots.add(args.slot(index)));
            return new KeyedCommand(args, slots);
        }

        /** The command with the temporary names in place of the {@link #keysInOtherSlots}. */
        public RespCommand withTempKeys(Map<Integer, byte[]> tempKeysByIndex) {
            RespCommand changed = args;
            for (Map.Entry<Integer, byte[]> entry : tempKeysByIndex.entrySet()) {
                changed = changed.withArg(entry.getKey(), entry.getValue());
            }
            return changed;
        }
    }

    /** Removes all keys of the current database, or of all databases, but only in the slots of the source shard. */
    record Flush(RespCommand args, boolean allDatabases) implements CrossSlot {}

    /** Removes all keys of some slots. */
    record FlushSlots(List<SlotRange> slots) implements CrossSlot {}

    record SwapDatabases(RespCommand args, int first, int second) implements CommandEffect {}

    /**
     * Changes function libraries on every primary of the target. Every source shard sends its own such command.
     *
     * @param mayFail whether the library may be gone already, because another shard's command came first
     */
    record Functions(RespCommand args, boolean mayFail) implements CrossSlot {}

    /** A SELECT, MULTI or EXEC. The stream parser consumes these, so they are never applied. */
    record Framing(RespCommand args) implements CommandEffect {}

    /** The source reports that slots change their owner. */
    record SlotEvent(RespCommand args) implements CommandEffect {}

    /** A command that changes no data, such as a message to subscribers. */
    record NoOp() implements CommandEffect {}

    /**
     * A command that sync or the target does not know. Its keys are copied again from the source instead; if the source cannot name them,
     * the copy stops, with a reason and an advice as for {@link Refused}. The advice may be empty.
     */
    record Unknown(RespCommand args, String reason, String syncAdvice) implements CommandEffect {
        public Unknown(RespCommand args, String reason) {
            this(args, reason, "");
        }
    }

    /**
     * A command that cannot be applied, so the copy stops before it.
     *
     * @param reason the command's name, the problem and the remedy, without the command's arguments
     * @param syncAdvice a further sentence, which is shown for a running source, but not for a load of files
     */
    record Refused(String reason, String syncAdvice) implements CommandEffect {
        public Refused(String reason) {
            this(reason, "Sync then needs a new full copy");
        }

        /** A restart with the suggested option resumes at this command. */
        static Refused untilRestart(String reason) {
            return new Refused(reason, "Sync then resumes from this offset");
        }
    }

    /** The key at this argument index of a command, and its slot in the target. */
    record SlotKey(RespCommand args, int index, int slot) {

        public byte[] bytes() {
            return args.bytes(index);
        }
    }
}
