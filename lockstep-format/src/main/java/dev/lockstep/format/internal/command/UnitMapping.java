package dev.lockstep.format.internal.command;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyMapping;
import dev.lockstep.format.internal.key.KeyText;
import java.util.Arrays;

/**
 * Rewrites a replicated command or transaction with the database numbers and key names that {@code --map-database} and {@code --map-prefix}
 * give it in the target. A pure function.
 */
public final class UnitMapping {
    /* All later steps then see only the target's names. A key that the user has excluded is renamed to a placeholder, which a later filter
     * drops. It cannot keep its name, because that might equal the mapped name of a selected key. */

    private static final RespCommand NO_OP = RespCommand.of("PING");

    private UnitMapping() {}

    /**
     * @throws OperatorNeededException if two keys could get the same target name, or a SORT pattern cannot be mapped
     * @throws DivergenceException if only a new full copy can reproduce the command's effect
     */
    public static ReplicationUnit map(ReplicationUnit unit, KeySelection selection) {
        if (selection.mapping().isIdentity()) {
            return unit;
        }
        RespCommand[] commands = new RespCommand[unit.commandCount()];
        int[] databases = new int[unit.commandCount()];
        for (int i = 0; i < commands.length; i++) {
            databases[i] = selection.databaseAtTarget(unit.database(i));
            commands[i] = mapCommand(unit.command(i), unit.database(i), selection);
        }
        return new ReplicationUnit(
                unit.startOffset(), unit.endOffset(), commands, databases, unit.databaseAfter(), unit.isTransaction());
    }

    /**
     * Maps the keys and databases of one command. An unknown command is returned unchanged: its key positions are not known, and it is
     * never sent to the target.
     */
    private static RespCommand mapCommand(RespCommand args, int database, KeySelection selection) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == null) {
            return args;
        }
        if (command == ReplicatedCommand.SWAPDB) {
            return mapSwapDb(args, selection);
        }
        if (command == ReplicatedCommand.FLUSHDB
                && !selection.mergedWith(database).isEmpty()) {
            throw new DivergenceException("the source flushed database " + database
                    + ", which --map-database merges with another database on the target");
        }
        int[] keyIndexes = command.keyPositions().indexesOrEmpty(args);
        if (keyIndexes.length == 0) {
            return args;
        }
        byte[][] mapped = new byte[args.argCount()][];
        Arrays.setAll(mapped, args::bytes);
        int destinationDatabase = EffectDecision.destinationDatabaseOf(command, args);
        boolean hasDestination = destinationDatabase >= 0; // only a MOVE or COPY can name a second database
        for (int index : keyIndexes) {
            // A key keeps a real name only if its database is selected. COPY has its second key in the destination.
            // MOVE has its only key in both databases, so it is enough that one of them is selected.
            boolean inDestination =
                    index == 2 || (command == ReplicatedCommand.MOVE && !selection.hasSourceDatabase(database));
            int keyDatabase = hasDestination && inDestination ? destinationDatabase : database;
            mapped[index] = selection
                    .toTargetKey(DatabaseKey.of(keyDatabase, args.bytes(index)))
                    .bytes();
        }
        if (hasDestination) {
            int mappedDestination = selection.databaseAtTarget(destinationDatabase);
            if (command == ReplicatedCommand.MOVE && mappedDestination == selection.databaseAtTarget(database)) {
                return NO_OP; // both databases are one in the target
            }
            mapped[command == ReplicatedCommand.MOVE ? 2 : indexOfDbValue(args)] = ascii(mappedDestination);
        }
        int lastKey = keyIndexes[keyIndexes.length - 1]; // in a SORT, the key that stores the result
        if (command == ReplicatedCommand.SORT
                && selection.selectsSourceKey(DatabaseKey.of(database, args.bytes(lastKey)))) {
            mapSortPatterns(args, mapped, selection.mapping());
        }
        return RespCommand.of(mapped);
    }

    private static int indexOfDbValue(RespCommand copy) {
        int index = copy.argCount() - 1;
        while (!copy.argEquals(index - 1, "DB")) {
            index--;
        }
        return index;
    }

    private static RespCommand mapSwapDb(RespCommand args, KeySelection selection) {
        int first = Math.toIntExact(args.number(1));
        int second = Math.toIntExact(args.number(2));
        if (first == second || (!selection.hasSourceDatabase(first) && !selection.hasSourceDatabase(second))) {
            return NO_OP;
        }
        if (selection.mapping().keepsDatabasesAndMostNames()) {
            return args;
        }
        throw new DivergenceException("the source swapped databases " + first + " and " + second
                + " while --map-database or --map-prefix is in use");
    }

    /** SORT builds the names of further keys from the patterns after BY and GET. */
    private static void mapSortPatterns(RespCommand args, byte[][] mapped, KeyMapping map) {
        for (int i = 2; i < args.argCount() - 1; i++) {
            if (args.argEquals(i, "STORE")) {
                i++;
            } else if (args.argEquals(i, "BY") || args.argEquals(i, "GET")) {
                byte[] pattern = args.bytes(++i);
                int star = 0;
                while (star < pattern.length && pattern[star] != '*') {
                    star++;
                }
                if (star == pattern.length) {
                    continue; // it names no key
                }
                if (!map.mapsUniformly(Arrays.copyOf(pattern, star))) {
                    throw new OperatorNeededException("Cannot replay SORT on the key '"
                            + KeyText.abbreviate(args.bytes(1)) + "': its pattern '" + KeyText.excerpt(pattern)
                            + "' cannot be translated, because --map-prefix may rename only some of the matching"
                            + " keys. Use --exclude to skip the key in which SORT stores its result");
                }
                mapped[i] = map.targetName(pattern);
            }
        }
    }
}
