package dev.lockstep.format.internal.command;

/**
 * One command or one whole transaction of a replication stream, with its offsets. Immutable.
 *
 * <p>A SELECT or PING between two units belongs to the later one. So each unit starts where the previous one ends, and every byte belongs
 * to a unit.
 */
public final class ReplicationUnit {

    private static final RespCommand[] NO_COMMANDS = {};
    private static final int[] NO_DATABASES = {};

    private final long startOffset;
    private final long endOffset;
    private final RespCommand[] commands;
    private final int[] databases;
    private final int databaseAfter;
    private final boolean transaction;

    public ReplicationUnit(
            long startOffset,
            long endOffset,
            RespCommand[] commands,
            int[] databases,
            int databaseAfter,
            boolean transaction) {
        this.startOffset = startOffset;
        this.endOffset = endOffset;
        this.commands = commands;
        this.databases = databases;
        this.databaseAfter = databaseAfter;
        this.transaction = transaction;
    }

    public static ReplicationUnit empty(long startOffset, long endOffset, int databaseAfter) {
        return new ReplicationUnit(startOffset, endOffset, NO_COMMANDS, NO_DATABASES, databaseAfter, false);
    }

    /** The offset before its first byte. */
    public long startOffset() {
        return startOffset;
    }

    /** The offset of the copy once this unit is applied. */
    public long endOffset() {
        return endOffset;
    }

    /** Whether there is nothing to apply, and only the offset moves on. */
    public boolean isEmpty() {
        return commands.length == 0;
    }

    public boolean isTransaction() {
        return transaction;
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
        return new ReplicationUnit(startOffset, endOffset, changed, databases, databaseAfter, transaction);
    }

    /** The same unit with only one of its commands. */
    public ReplicationUnit withOnlyCommand(int index) {
        return commands.length == 1
                ? this
                : new ReplicationUnit(
                        startOffset,
                        endOffset,
                        new RespCommand[] {commands[index]},
                        new int[] {databases[index]},
                        databaseAfter,
                        transaction);
    }

    /** The database that a command acts on. */
    public int database(int index) {
        return databases[index];
    }

    /** The database that is selected at its end. Resuming from there needs this and {@link #endOffset}. */
    public int databaseAfter() {
        return databaseAfter;
    }

    /** Offsets and names of commands; values may be secret. */
    @Override
    public String toString() {
        StringBuilder text =
                new StringBuilder().append(startOffset).append("..").append(endOffset);
        for (RespCommand command : commands) {
            text.append(' ').append(command.name());
        }
        return text.toString();
    }
}
