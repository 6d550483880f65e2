package dev.lockstep.sync.internal.command;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyMap;
import dev.lockstep.sync.internal.key.KeyText;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.util.Arrays;

/** Gives the commands of a unit the databases and the names that their keys have at the target. A pure function. */
public final class UnitMapping {
    /* All later steps then know only the target's names. A key that is not selected gets a special name that no selection takes,
     * because its own name might be the mapped name of a selected key. */

    private static final CommandWords NOTHING = CommandWords.of("PING");

    private UnitMapping() {}

    /**
     * @throws OperatorNeededException if a key cannot have its name at the target, or a command's keys are not certain
     * @throws DivergenceException if only a full copy can do what the command does
     */
    public static Unit of(Unit unit, Selection selection) {
        if (selection.map().isNone()) {
            return unit;
        }
        CommandWords[] commands = new CommandWords[unit.count()];
        int[] databases = new int[unit.count()];
        for (int i = 0; i < commands.length; i++) {
            databases[i] = selection.databaseAtTarget(unit.database(i));
            commands[i] = of(unit.command(i), unit.database(i), selection);
        }
        return new Unit(unit.from(), unit.to(), commands, databases, unit.databaseAfter(), unit.isTransaction());
    }

    /** Only the source can name the keys of an unknown command. Such a command is not sent, and stays as it is. */
    private static CommandWords of(CommandWords words, int database, Selection selection) {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command == null) {
            return words;
        }
        if (command == ReplicatedCommand.SWAPDB) {
            return swap(words, selection);
        }
        if (command == ReplicatedCommand.FLUSHDB
                && !selection.mergedWith(database).isEmpty()) {
            throw new DivergenceException(
                    "the source flushed database " + database + ", which shares its place at the target with another");
        }
        int[] places = command.keys().ifAny(words);
        if (places.length == 0) {
            return words;
        }
        byte[][] mapped = new byte[words.count()][];
        Arrays.setAll(mapped, words::bytes);
        int other = EffectDecision.otherDatabase(command, words);
        for (int place : places) {
            int keyDatabase = other >= 0 && place == 2 ? other : database;
            mapped[place] = selection
                    .atTarget(DatabaseKey.of(keyDatabase, words.bytes(place)))
                    .bytes();
        }
        if (other >= 0) {
            int otherAtTarget = selection.databaseAtTarget(other);
            if (command == ReplicatedCommand.MOVE && otherAtTarget == selection.databaseAtTarget(database)) {
                return NOTHING;
            }
            mapped[command == ReplicatedCommand.MOVE ? 2 : placeOfDatabase(words)] =
                    ascii(Integer.toString(otherAtTarget));
        }
        if (command == ReplicatedCommand.SORT
                && selection.takesAtSource(DatabaseKey.of(database, words.bytes(places[places.length - 1])))) {
            mapPatterns(words, mapped, selection.map());
        }
        return CommandWords.of(mapped);
    }

    private static int placeOfDatabase(CommandWords copy) {
        int place = copy.count() - 1;
        while (!copy.is(place - 1, "DB")) {
            place--;
        }
        return place;
    }

    private static CommandWords swap(CommandWords words, Selection selection) {
        int one = Math.toIntExact(words.number(1));
        int other = Math.toIntExact(words.number(2));
        if (one == other || (!selection.hasSourceDatabase(one) && !selection.hasSourceDatabase(other))) {
            return NOTHING;
        }
        if (selection.map().isNearlyNone()) {
            return words;
        }
        throw new DivergenceException(
                "the source swapped the databases " + one + " and " + other + ", and keys are mapped");
    }

    /** SORT builds the names of further keys from the patterns after BY and GET. */
    private static void mapPatterns(CommandWords words, byte[][] mapped, KeyMap map) {
        for (int i = 2; i < words.count() - 1; i++) {
            if (words.is(i, "STORE")) {
                i++;
            } else if (words.is(i, "BY") || words.is(i, "GET")) {
                byte[] pattern = words.bytes(++i);
                int star = 0;
                while (star < pattern.length && pattern[star] != '*') {
                    star++;
                }
                if (star == pattern.length) {
                    continue; // it names no key
                }
                if (!map.treatsAlike(Arrays.copyOf(pattern, star))) {
                    throw new OperatorNeededException("The copy stops before a SORT of the key '"
                            + KeyText.brief(words.bytes(1))
                            + "': its pattern '" + KeyText.brief(pattern)
                            + "' may name keys with a mapped prefix, and keys"
                            + " without it. Leave out the key that SORT stores with --exclude");
                }
                mapped[i] = map.name(pattern);
            }
        }
    }
}
