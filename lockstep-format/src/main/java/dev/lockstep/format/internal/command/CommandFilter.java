package dev.lockstep.format.internal.command;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.key.KeyText;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Filters a replicated command by the keys that the user has selected for copying: keeps it, drops it, rewrites it for the selected keys,
 * or refuses it. If only key {@code a} is selected, {@code MSET a 1 b 2} becomes {@code MSET a 1}, {@code RENAME a b} becomes {@code DEL
 * a}, and {@code RENAME b a} is refused. A pure function.
 */
public final class CommandFilter {
    /* The target lacks the value of an excluded key. So a write to such a key is dropped. A value computed from it is unknown,
     * unless the command itself contains it. The copy then stops before the command, rather than guess. */

    /** What becomes of a command. */
    public sealed interface Result {
        /** What is left of the command; null if it is dropped or refused. */
        default @Nullable RespCommand args() {
            return null;
        }
    }

    /** @param mayExistAlready whether the target may reply that it added nothing, as to the SADD that replaces an SMOVE */
    public record Send(RespCommand args, boolean mayExistAlready) implements Result {
        Send(RespCommand args) {
            this(args, false);
        }
    }

    /** The command must not be sent. Its selected keys are copied again from the source instead. */
    public record Recopy(RespCommand args) implements Result {}

    public record Refused(String reason) implements Result {}

    public record Dropped() implements Result {}

    private static final Result DROPPED = new Dropped();

    private CommandFilter() {}

    /** Decides on one command in the selected database. An unknown command is left to {@link EffectDecision} unchanged. */
    public static Result filter(RespCommand args, int database, KeySelection selection) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == null && !selection.hasDatabase(database)) {
            return DROPPED;
        }
        // replicatedAs() marks a command that should never be in a stream, such as SPOP. EffectDecision refuses it.
        if (selection.isAll() || command == null || command.replicatedAs() != null) {
            return new Send(args);
        }
        try {
            return filterKnown(command, args, database, selection);
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            return new Refused(command.commandName() + " has unexpected arguments (argc=" + args.argCount()
                    + "), so Lockstep cannot determine which of its keys to copy. The source may be newer than this"
                    + " version of Lockstep supports");
        }
    }

    private static Result filterKnown(
            ReplicatedCommand command, RespCommand args, int database, KeySelection selection) {
        if (command == ReplicatedCommand.SWAPDB) {
            return filterSwapDb(args, selection);
        }
        int[] keyIndexes = command.keyPositions().indexesIn(args);
        if (keyIndexes.length == 0) {
            return new Send(args); // a flush removes only the selected keys anyway
        }
        IntPredicate isSelected = keyIndex -> selection.selects(database, args, keyIndex);
        // The rule says how the command's keys relate: INDEPENDENT as in MSET, RELOCATED as in RENAME, DUPLICATED as
        // in COPY, TRANSFERRED as in LMOVE, and COMPUTED as in ZUNIONSTORE. ONE_SLOT covers all other commands.
        return switch (command.crossSlotRule()) {
            case ONE_SLOT ->
                command == ReplicatedCommand.MOVE
                        ? filterMove(args, database, selection)
                        : filterAllOrNone(command, args, keyIndexes, isSelected);
            case INDEPENDENT -> filterIndependentKeys(command, args, keyIndexes, isSelected);
            case RELOCATED ->
                filterRelocation(command, args, isSelected.test(keyIndexes[0]), isSelected.test(keyIndexes[1]));
            case DUPLICATED -> {
                int destinationDatabase = EffectDecision.writtenDatabaseOf(command, args, database);
                boolean destinationSelected = selection.selects(destinationDatabase, args, keyIndexes[1]);
                if (!destinationSelected) {
                    yield DROPPED;
                }
                yield isSelected.test(keyIndexes[0]) ? new Send(args) : refuseMissingInput(command, args);
            }
            case TRANSFERRED ->
                filterTransfer(command, args, isSelected.test(keyIndexes[0]), isSelected.test(keyIndexes[1]));
            case COMPUTED -> filterComputed(command, args, keyIndexes, isSelected, selection);
        };
    }

    private static Result filterTransfer(
            ReplicatedCommand command, RespCommand args, boolean originSelected, boolean destinationSelected) {
        Result ifBothAlike = originSelected ? new Send(args) : DROPPED;
        if (command.movesSeveralElements()) {
            return originSelected == destinationSelected ? ifBothAlike : new Recopy(args);
        }
        // The transfer only checks the arguments and builds the add and remove commands, so the slots do not matter.
        CommandEffect.Transfer transfer = new CommandEffect.Transfer(args, /* fromSlot= */ 0, /* toSlot= */ 0);
        if (originSelected == destinationSelected) {
            return ifBothAlike;
        }
        if (originSelected) {
            return new Send(transfer.removeCommand());
        }
        byte[] element = transfer.element(); // an SMOVE names its element, but a list's command does not
        return element == null
                ? refuseMissingInput(command, args)
                : new Send(transfer.addCommand(element), /* mayExistAlready= */ true);
    }

    private static Result filterMove(RespCommand args, int database, KeySelection selection) {
        boolean destinationSelected = selection.selects(Math.toIntExact(args.number(2)), args, 1);
        return filterRelocation(
                ReplicatedCommand.MOVE, args, selection.selects(database, args, 1), destinationSelected);
    }

    /** A RENAME or MOVE to a key that is not selected only deletes its origin, which is the first argument. */
    private static Result filterRelocation(
            ReplicatedCommand command, RespCommand args, boolean originSelected, boolean destinationSelected) {
        if (destinationSelected) {
            return originSelected ? new Send(args) : refuseMissingInput(command, args);
        }
        return originSelected ? new Send(RespCommand.of(ascii("DEL"), args.bytes(1))) : DROPPED;
    }

    private static Result filterAllOrNone(
            ReplicatedCommand command, RespCommand args, int[] keyIndexes, IntPredicate isSelected) {
        List<Integer> selected = selectedIndexes(keyIndexes, isSelected);
        if (selected.isEmpty()) {
            return DROPPED;
        }
        return selected.size() == keyIndexes.length ? new Send(args) : refuseMissingInput(command, args);
    }

    /** Keeps some of the independent keys of a command such as DEL or MSET. */
    public static Result filterIndependentKeys(
            ReplicatedCommand command, RespCommand args, int[] keyIndexes, IntPredicate isSelected) {
        List<Integer> selected = selectedIndexes(keyIndexes, isSelected);
        if (selected.isEmpty()) {
            return DROPPED;
        }
        return new Send(
                selected.size() == keyIndexes.length ? args : MultiKeySubset.of(command, args, keyIndexes, selected));
    }

    private static List<Integer> selectedIndexes(int[] keyIndexes, IntPredicate isSelected) {
        List<Integer> selected = new ArrayList<>();
        for (int keyIndex : keyIndexes) {
            if (isSelected.test(keyIndex)) {
                selected.add(keyIndex);
            }
        }
        return selected;
    }

    private static Result filterComputed(
            ReplicatedCommand command,
            RespCommand args,
            int[] keyIndexes,
            IntPredicate isSelected,
            KeySelection selection) {
        if (!isSelected.test(command.keyPositions().destinationIndex(keyIndexes))) {
            return DROPPED;
        }
        boolean mayReadExcludedKeys = command == ReplicatedCommand.SORT
                && !selection.filter().isAll()
                && EffectDecision.readsUnnamedKeys(args);
        return mayReadExcludedKeys || selectedIndexes(keyIndexes, isSelected).size() < keyIndexes.length
                ? refuseMissingInput(command, args)
                : new Send(args);
    }

    private static Result refuseMissingInput(ReplicatedCommand command, RespCommand args) {
        int[] written = command.writtenKeyIndexes(args);
        byte[] key = args.bytes(written[written.length - 1]);
        return new Refused(command.commandName() + " computes the key '" + KeyText.abbreviate(key)
                + "' from keys that are excluded. Adjust --include and --exclude to cover all of these"
                + " keys, or none of them");
    }

    private static Result filterSwapDb(RespCommand args, KeySelection selection) {
        int first = Math.toIntExact(args.number(1));
        int second = Math.toIntExact(args.number(2));
        if (!selection.hasDatabase(first) && !selection.hasDatabase(second)) {
            return DROPPED;
        }
        if (first == second
                || (selection.hasWholeDatabases() && selection.hasDatabase(first) && selection.hasDatabase(second))) {
            return new Send(args);
        }
        return new Refused("SWAPDB swaps databases " + first + " and " + second
                + ", but not all of their keys are copied. Copy both databases completely, or neither");
    }
}
