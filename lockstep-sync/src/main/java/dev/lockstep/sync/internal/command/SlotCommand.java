package dev.lockstep.sync.internal.command;

/**
 * A command whose keys all are in one slot of the target, in its {@link PlainForm}.
 *
 * @param slot of its keys; 0 if the target is not sharded
 */
public record SlotCommand(ReplicatedCommand command, CommandWords words, int slot) {

    public ExpectedReply reply() {
        boolean hasCondition = (command == ReplicatedCommand.HPEXPIREAT && !words.is(3, "FIELDS"))
                || (command == ReplicatedCommand.SPEXPIREAT && !words.is(3, "MEMBERS"));
        return hasCondition ? ExpectedReply.SOME_POSITIVE : command.reply();
    }

    /** The same command with an expiry time that is so much later. */
    public SlotCommand withGrace(long millis) {
        CommandWords later = CommandExpiry.later(command, words, millis);
        return later == words ? this : new SlotCommand(command, later, slot);
    }

    /** The name and the slot, never a value. */
    @Override
    public String toString() {
        return command.words() + " in slot " + slot;
    }
}
