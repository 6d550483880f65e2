package dev.lockstep.client.internal.command;

import io.lettuce.core.protocol.ProtocolKeyword;
import io.lettuce.core.protocol.RedisCommand;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Reads from a blocking command's arguments how long it asks to wait. */
public final class BlockTime {

    /** Stands for no limit, and leaves room to add a timeout. */
    private static final long FOREVER_NANOS = TimeUnit.DAYS.toNanos(3650);

    private BlockTime() {}

    /** For a command that is not encoded yet. */
    public static long nanos(RedisCommand<?, ?, ?> command) {
        CommandTraits traits = CommandTraits.of(command);
        return traits.mayBlock() ? nanos(command.getType(), traits, EncodedRequest.of(command)) : 0;
    }

    /** 0 for a command that does not block, for a module's command, and for arguments that the server will refuse. */
    public static long nanos(ProtocolKeyword type, CommandTraits traits, EncodedRequest request) {
        if (!traits.blocks(request)) {
            return 0;
        }
        List<String> arguments = request.argumentStrings();
        return switch (CommandNames.of(type)) {
            case "BLPOP", "BRPOP", "BRPOPLPUSH", "BZPOPMIN", "BZPOPMAX" ->
                parse(arguments, arguments.size() - 1, TimeUnit.SECONDS);
            case "BLMOVE", "BLMOVEM" -> parse(arguments, 4, TimeUnit.SECONDS);
            case "BLMPOP", "BZMPOP" -> parse(arguments, 0, TimeUnit.SECONDS);
            case "XREAD" -> parse(arguments, afterBlock(arguments, 0), TimeUnit.MILLISECONDS);
            case "XREADGROUP" -> parse(arguments, afterBlock(arguments, 3), TimeUnit.MILLISECONDS);
            default -> 0;
        };
    }

    /** @param from skips the names of a group and its consumer, which may be any text */
    private static int afterBlock(List<String> arguments, int from) {
        for (int i = from; i < arguments.size(); i++) {
            if (arguments.get(i).equalsIgnoreCase("BLOCK")) {
                return i + 1;
            }
        }
        return -1;
    }

    private static long parse(List<String> arguments, int index, TimeUnit unit) {
        if (index < 0 || index >= arguments.size()) {
            return 0;
        }
        try {
            double time = Double.parseDouble(arguments.get(index));
            return time == 0 ? FOREVER_NANOS : Math.clamp((long) (time * (double) unit.toNanos(1)), 0, FOREVER_NANOS);
        } catch (NumberFormatException _) {
            return 0;
        }
    }
}
