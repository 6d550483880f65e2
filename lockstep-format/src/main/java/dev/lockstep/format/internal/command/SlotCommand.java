package dev.lockstep.format.internal.command;

import java.util.function.LongUnaryOperator;

/**
 * A replicated command whose keys are all in one slot of the target.
 *
 * @param args the command in {@link CanonicalForm}, so with absolute expiry times
 * @param slot 0 if the target is not sharded
 */
public record SlotCommand(ReplicatedCommand type, RespCommand args, int slot) {

    /** The reply of a target with equal data. With a condition such as NX, only some fields or members need to change. */
    public ExpectedReply expectedReply() {
        boolean hasCondition = (type == ReplicatedCommand.HPEXPIREAT && !args.argEquals(3, "FIELDS"))
                || (type == ReplicatedCommand.SPEXPIREAT && !args.argEquals(3, "MEMBERS"));
        return hasCondition ? ExpectedReply.SOME_POSITIVE : type.expectedReply();
    }

    /** The same object if the command sets no expiry time. */
    public SlotCommand mapExpiry(LongUnaryOperator mapper) {
        RespCommand mapped = CommandExpiry.mapExpiry(type, args, mapper);
        return mapped == args ? this : new SlotCommand(type, mapped, slot);
    }

    /** The name and the slot, never a value. */
    @Override
    public String toString() {
        return type.commandName() + " in slot " + slot;
    }
}
