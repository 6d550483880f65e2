package dev.lockstep.client.internal.command;

import io.lettuce.core.protocol.ProtocolKeyword;
import java.util.function.BooleanSupplier;

/** Commands that the server flags as writes, although their arguments or their reply may show that they change nothing. */
public final class ConditionalWrites {

    private ConditionalWrites() {}

    /** Whether the command only reads with these arguments. */
    public static boolean isReadOnly(ProtocolKeyword type, EncodedRequest request) {
        return switch (CommandNames.of(type)) {
            case "GETEX" -> request.arguments().size() == 1;
            case "BITFIELD" -> !request.hasOption(1, "SET") && !request.hasOption(1, "INCRBY");
            case "SORT", "GEORADIUS", "GEORADIUSBYMEMBER" ->
                KeySpec.STORE.keyPositions(request.arguments()).isEmpty();
            default -> false;
        };
    }

    /** Whether the reply means that an existing key was left alone, such as another client's lock. */
    public static boolean wasSkippedAsKeyExists(
            ProtocolKeyword type, EncodedRequest request, BooleanSupplier replyIsNilOrZero) {
        return switch (CommandNames.of(type)) {
            case "SETNX", "MSETNX", "HSETNX", "RENAMENX" -> replyIsNilOrZero.getAsBoolean();
            case "MSETEX" -> replyIsNilOrZero.getAsBoolean() && hasMsetexOption(request, "NX");
            case "SET" -> replyIsNilOrZero.getAsBoolean() && request.hasOption(2, "NX") && !request.hasOption(2, "GET");
            default -> false;
        };
    }

    /** Whether the command writes all its keys or none depending on a condition, so that it cannot be split by slot. */
    public static boolean isConditionalOnAllKeys(ProtocolKeyword type, EncodedRequest request) {
        return CommandNames.of(type).equals("MSETEX")
                && (hasMsetexOption(request, "NX") || hasMsetexOption(request, "XX"));
    }

    private static boolean hasMsetexOption(EncodedRequest request, String option) {
        // The options follow numkeys and the key-value pairs.
        return request.hasOption(
                1 + 2 * KeySpec.COUNTED_PAIRS.keyPositions(request.arguments()).size(), option);
    }
}
