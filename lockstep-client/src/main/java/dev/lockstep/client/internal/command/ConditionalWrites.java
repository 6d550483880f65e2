package dev.lockstep.client.internal.command;

import io.lettuce.core.protocol.ProtocolKeyword;
import java.util.function.BooleanSupplier;

/** Commands that the server flags as writes, although their arguments or their reply may show that they change nothing. */
public final class ConditionalWrites {

    private ConditionalWrites() {}

    /** Whether the command only reads with these arguments. */
    public static boolean onlyReads(ProtocolKeyword type, Request request) {
        return switch (CommandNames.of(type)) {
            case "GETEX" -> request.arguments().size() == 1;
            case "BITFIELD" -> !hasOption(request, 1, "SET") && !hasOption(request, 1, "INCRBY");
            case "SORT", "GEORADIUS", "GEORADIUSBYMEMBER" ->
                KeySpec.STORE.places(request.arguments()).isEmpty();
            default -> false;
        };
    }

    /** Whether the reply means that an existing key was left alone, such as another client's lock. */
    public static boolean foundKeyTaken(ProtocolKeyword type, Request request, BooleanSupplier replyIsNilOrZero) {
        return switch (CommandNames.of(type)) {
            case "SETNX", "MSETNX", "HSETNX", "RENAMENX" -> replyIsNilOrZero.getAsBoolean();
            case "MSETEX" -> replyIsNilOrZero.getAsBoolean() && hasMsetexOption(request, "NX");
            case "SET" ->
                replyIsNilOrZero.getAsBoolean() && hasOption(request, 2, "NX") && !hasOption(request, 2, "GET");
            default -> false;
        };
    }

    /** Whether the command writes all its keys or none, by a condition that its parts could not check on their own. */
    public static boolean isConditionalOnAllKeys(ProtocolKeyword type, Request request) {
        return CommandNames.of(type).equals("MSETEX")
                && (hasMsetexOption(request, "NX") || hasMsetexOption(request, "XX"));
    }

    private static boolean hasMsetexOption(Request request, String option) {
        return hasOption(
                request,
                1 + 2 * KeySpec.COUNTED_PAIRS.places(request.arguments()).size(),
                option);
    }

    private static boolean hasOption(Request request, int firstIndex, String option) {
        return request.texts().stream().skip(firstIndex).anyMatch(option::equalsIgnoreCase);
    }
}
