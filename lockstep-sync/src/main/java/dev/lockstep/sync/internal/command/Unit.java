package dev.lockstep.sync.internal.command;

/**
 * One command or one whole transaction of a replication stream, with its offsets. Immutable.
 *
 * <p>A SELECT or PING between two units belongs to the later one. So {@link #to} of one unit is {@link #from} of the next, and
 * every byte belongs to a unit.
 */
public final class Unit {

    private static final CommandWords[] NO_COMMANDS = {};
    private static final int[] NO_DATABASES = {};

    private final long from;
    private final long to;
    private final CommandWords[] commands;
    private final int[] databases;
    private final int databaseAfter;
    private final boolean transaction;

    public Unit(long from, long to, CommandWords[] commands, int[] databases, int databaseAfter, boolean transaction) {
        this.from = from;
        this.to = to;
        this.commands = commands;
        this.databases = databases;
        this.databaseAfter = databaseAfter;
        this.transaction = transaction;
    }

    static Unit empty(long from, long to, int databaseAfter) {
        return new Unit(from, to, NO_COMMANDS, NO_DATABASES, databaseAfter, false);
    }

    /** The offset before its first byte. */
    public long from() {
        return from;
    }

    /** The offset of the copy once this unit is applied. */
    public long to() {
        return to;
    }

    /** Whether there is nothing to apply, and only the offset moves on. */
    public boolean isEmpty() {
        return commands.length == 0;
    }

    public boolean isTransaction() {
        return transaction;
    }

    public int count() {
        return commands.length;
    }

    public CommandWords command(int index) {
        return commands[index];
    }

    public Unit with(int index, CommandWords other) {
        CommandWords[] changed = commands.clone();
        changed[index] = other;
        return new Unit(from, to, changed, databases, databaseAfter, transaction);
    }

    /** The same unit with only one of its commands. */
    public Unit only(int index) {
        return commands.length == 1
                ? this
                : new Unit(
                        from,
                        to,
                        new CommandWords[] {commands[index]},
                        new int[] {databases[index]},
                        databaseAfter,
                        transaction);
    }

    /** The database that a command acts on. */
    public int database(int index) {
        return databases[index];
    }

    /** The database that is selected at its end. Resuming from there needs this and {@link #to}. */
    public int databaseAfter() {
        return databaseAfter;
    }

    /** Offsets and names of commands; values may be secret. */
    @Override
    public String toString() {
        StringBuilder text = new StringBuilder().append(from).append("..").append(to);
        for (CommandWords command : commands) {
            text.append(' ').append(command.name());
        }
        return text.toString();
    }
}
