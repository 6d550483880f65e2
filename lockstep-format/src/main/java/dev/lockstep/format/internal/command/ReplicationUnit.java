package dev.lockstep.format.internal.command;

/**
 * One command or one whole transaction of a replication stream, with its offsets. Its arrays must not be changed.
 *
 * <p>A SELECT or PING between two units belongs to the later one. So each unit starts where the previous one ends, and every byte belongs
 * to a unit.
 *
 * @param startOffset the offset before its first byte
 * @param endOffset the offset of the copy once this unit is applied
 * @param databases the database that each command acts on
 * @param databaseAfter the database that is selected at its end. Resuming from there needs this and {@code endOffset}
 */
@SuppressWarnings("ArrayRecordComponent") // nobody compares units
public record ReplicationUnit(
        long startOffset,
        long endOffset,
        RespCommand[] commands,
        int[] databases,
        int databaseAfter,
        boolean isTransaction) {

    private static final RespCommand[] NO_COMMANDS = {};
    private static final int[] NO_DATABASES = {};

    public static ReplicationUnit empty(long startOffset, long endOffset, int databaseAfter) {
        return new ReplicationUnit(startOffset, endOffset, NO_COMMANDS, NO_DATABASES, databaseAfter, false);
    }

    /** Whether there is nothing to apply, and only the offset moves on. */
    public boolean isEmpty() {
        return commands.length == 0;
    }

    public int commandCount() {
        return commands.length;
    }

    public RespCommand command(int index) {
        return commands[index];
    }

    public ReplicationUnit withCommand(int index, RespCommand replacement) {
        RespCommand[] changed = commands.clone();
        changed[index] = replacement;
        return new ReplicationUnit(startOffset, endOffset, changed, databases, databaseAfter, isTransaction);
    }

    /** The same unit with only one of its commands. */
    public ReplicationUnit withOnlyCommand(int index) {
        if (commands.length == 1) {
            return this;
        }
        RespCommand[] only = {commands[index]};
        int[] database = {databases[index]};
        return new ReplicationUnit(startOffset, endOffset, only, database, databaseAfter, isTransaction);
    }

    public int database(int index) {
        return databases[index];
    }

    /** Offsets and names of commands; values may be secret. */
    @Override
    public String toString() {
        StringBuilder text = new StringBuilder(startOffset + ".." + endOffset);
        for (RespCommand command : commands) {
            text.append(' ').append(command.name());
        }
        return text.toString();
    }
}
