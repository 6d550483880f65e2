package dev.lockstep.sync.internal.command;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.key.KeyText;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/** Decides what is left of a command when only some keys are copied. A pure function. */
public final class SelectionDecision {
    /* The target lacks the value of an excluded key. So a write to such a key is dropped. A value computed from it is unknown,
     * unless the command itself contains it. The copy then stops before the command, rather than guess. */

    /**
     * What is left of a command.
     *
     * @param words null if nothing is left
     * @param mayExistAlready whether the added element may exist already, as it may for the original command
     * @param refusal why the command cannot be applied; null if it can
     * @param readAgain whether the command must not be sent, and its selected keys are read at the source instead
     */
    public record Left(
            @Nullable CommandWords words,
            boolean mayExistAlready,
            @Nullable String refusal,
            boolean readAgain) {

        private static Left of(CommandWords words) {
            return new Left(words, false, null, false);
        }

        private static Left refused(String why) {
            return new Left(null, false, why, false);
        }
    }

    private static final Left NOTHING = new Left(null, false, null, false);

    private SelectionDecision() {}

    /** Decides on one command in the selected database. An unknown command is left to {@link EffectDecision} unchanged. */
    public static Left of(CommandWords words, int database, Selection selection) {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command == null && !selection.hasDatabase(database)) {
            return NOTHING;
        }
        if (selection.isAll() || command == null || command.sentInstead() != null) {
            return Left.of(words);
        }
        try {
            return of(command, words, database, selection);
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            return Left.refused(command.words() + " with " + words.count()
                    + " words is not as it is known, so sync cannot tell which of its keys are copied. Is"
                    + " the source newer than this program?");
        }
    }

    private static Left of(ReplicatedCommand command, CommandWords words, int database, Selection selection) {
        if (command == ReplicatedCommand.SWAPDB) {
            return swap(words, selection);
        }
        int[] keys = command.keys().of(words);
        if (keys.length == 0) {
            return Left.of(words); // a flush removes only the selected keys anyway
        }
        IntPredicate taken = key -> selection.takes(database, words, key);
        return switch (command.span()) {
            case ONE_SLOT ->
                command == ReplicatedCommand.MOVE
                        ? move(words, database, selection)
                        : together(command, words, keys, taken);
            case INDEPENDENT -> some(command, words, keys, taken);
            case RELOCATED -> {
                Left gone = Left.of(removal(words, keys[0]));
                yield between(command, words, taken.test(keys[0]), taken.test(keys[1]), gone, null);
            }
            case DUPLICATED -> {
                int other = EffectDecision.otherDatabase(command, words);
                boolean arrives = selection.takes(other < 0 ? database : other, words, keys[1]);
                yield between(command, words, taken.test(keys[0]), arrives, NOTHING, null);
            }
            case TRANSFERRED -> transfer(command, words, taken.test(keys[0]), taken.test(keys[1]));
            case COMPUTED -> computed(command, words, keys, taken, selection);
        };
    }

    /** Decides on a command that moves data from one key to another, either of which may be excluded. */
    private static Left between(
            ReplicatedCommand command,
            CommandWords words,
            boolean from,
            boolean to,
            Left leaves,
            @Nullable Left arrives) {
        if (from == to) {
            return from ? Left.of(words) : NOTHING;
        }
        return from ? leaves : arrives != null ? arrives : unknown(command, words);
    }

    private static Left transfer(ReplicatedCommand command, CommandWords words, boolean from, boolean to) {
        if (command.movesSeveral()) {
            Left read = new Left(words, false, null, true);
            return between(command, words, from, to, read, read);
        }
        Effect.Transfer transfer = new Effect.Transfer(words, 0, 0);
        byte[] element = transfer.element();
        return between(
                command,
                words,
                from,
                to,
                Left.of(transfer.take()),
                element == null ? null : new Left(transfer.put(element), true, null, false));
    }

    private static Left move(CommandWords words, int database, Selection selection) {
        Left gone = Left.of(removal(words, 1));
        boolean arrives = selection.takes(Math.toIntExact(words.number(2)), words, 1);
        return between(ReplicatedCommand.MOVE, words, selection.takes(database, words, 1), arrives, gone, null);
    }

    private static CommandWords removal(CommandWords words, int key) {
        return CommandWords.of(ascii("DEL"), words.bytes(key));
    }

    private static Left together(ReplicatedCommand command, CommandWords words, int[] keys, IntPredicate taken) {
        List<Integer> chosen = chosen(keys, taken);
        if (chosen.isEmpty()) {
            return NOTHING;
        }
        return chosen.size() == keys.length ? Left.of(words) : unknown(command, words);
    }

    /** Keeps some of the independent keys of a command such as DEL or MSET. */
    public static Left some(ReplicatedCommand command, CommandWords words, int[] keys, IntPredicate taken) {
        List<Integer> chosen = chosen(keys, taken);
        if (chosen.isEmpty()) {
            return NOTHING;
        }
        return Left.of(chosen.size() == keys.length ? words : CommandPart.of(command, words, keys, chosen));
    }

    private static List<Integer> chosen(int[] keys, IntPredicate taken) {
        List<Integer> chosen = new ArrayList<>();
        for (int key : keys) {
            if (taken.test(key)) {
                chosen.add(key);
            }
        }
        return chosen;
    }

    private static Left computed(
            ReplicatedCommand command, CommandWords words, int[] keys, IntPredicate taken, Selection selection) {
        if (!taken.test(command.keys().destination(keys))) {
            return NOTHING;
        }
        boolean elsewhere = command == ReplicatedCommand.SORT
                && !selection.keys().isAll()
                && EffectDecision.readsUnnamedKeys(words);
        return elsewhere || chosen(keys, taken).size() < keys.length ? unknown(command, words) : Left.of(words);
    }

    private static Left unknown(ReplicatedCommand command, CommandWords words) {
        int[] written = command.written(words);
        byte[] key = words.bytes(written[written.length - 1]);
        return Left.refused(command.words() + " makes the key '" + KeyText.brief(key)
                + "', which is copied, from keys that are not copied. Copy what belongs together,"
                + " or nothing of it");
    }

    private static Left swap(CommandWords words, Selection selection) {
        int one = Math.toIntExact(words.number(1));
        int other = Math.toIntExact(words.number(2));
        boolean whole = selection.hasWholeDatabases();
        if (!selection.hasDatabase(one) && !selection.hasDatabase(other)) {
            return NOTHING;
        }
        if (one == other || (whole && selection.hasDatabase(one) && selection.hasDatabase(other))) {
            return Left.of(words);
        }
        return Left.refused("SWAPDB exchanges the databases " + one + " and " + other + ", of which not all keys"
                + " are copied. Copy both of them whole, or none");
    }
}
