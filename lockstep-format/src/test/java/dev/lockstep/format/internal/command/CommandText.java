package dev.lockstep.format.internal.command;

import java.util.Arrays;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Commands and effects as the tests' tables write them. */
public final class CommandText {

    private CommandText() {}

    public static RespCommand words(String text) {
        return RespCommand.of(text.split(" ", -1));
    }

    public static String text(RespCommand words) {
        return IntStream.range(0, words.argCount()).mapToObj(words::text).collect(Collectors.joining(" "));
    }

    /** The words at some places. */
    public static String at(RespCommand words, int... places) {
        return Arrays.stream(places).mapToObj(words::text).collect(Collectors.joining(" "));
    }

    public static String text(CommandEffect effect) {
        if (effect instanceof CommandEffect.SingleSlot one) {
            return text(one.command().args());
        } else if (effect instanceof CommandEffect.Split split) {
            return split.commands().stream()
                    .map(part -> text(part.args()))
                    .sorted()
                    .collect(Collectors.joining(" | "));
        } else if (effect instanceof CommandEffect.Relocation relocation) {
            return (relocation.keepsSource() ? "copy " : "move ")
                    + at(relocation.from().args(), relocation.from().index())
                    + " to " + at(relocation.to().args(), relocation.to().index());
        } else if (effect instanceof CommandEffect.Transfer transfer) {
            return text(transfer.peekCommand()) + " | " + text(transfer.addCommand(new byte[] {'?'})) + " | "
                    + text(transfer.removeCommand());
        } else if (effect instanceof CommandEffect.Computation computation) {
            return "make " + at(computation.args(), computation.destinationIndex()) + " of copies of "
                    + at(
                            computation.args(),
                            computation.keysInOtherSlots().stream()
                                    .mapToInt(place -> place)
                                    .toArray());
        } else if (effect instanceof CommandEffect.Functions functions) {
            return "functions: " + text(functions.args()) + (functions.mayFail() ? " (may fail)" : "");
        } else if (effect instanceof CommandEffect.Flush flush) {
            return flush.allDatabases() ? "flush all" : "flush database";
        } else if (effect instanceof CommandEffect.FlushSlots flush) {
            return "flush "
                    + flush.slots().stream()
                            .map(range -> range.first() + "-" + range.last())
                            .collect(Collectors.joining(" "));
        } else if (effect instanceof CommandEffect.SwapDatabases swap) {
            return "swap " + swap.first() + " " + swap.second();
        } else if (effect instanceof CommandEffect.Unknown unknown) {
            return "read, or else: " + unknown.reason();
        } else if (effect instanceof CommandEffect.Refused refused) {
            return "refused: " + refused.reason() + ". " + refused.syncAdvice();
        }
        return effect.getClass().getSimpleName();
    }
}
