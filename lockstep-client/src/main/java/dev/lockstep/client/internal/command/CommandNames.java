package dev.lockstep.client.internal.command;

import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;
import java.nio.charset.StandardCharsets;
import java.util.Locale;

/** Normalizes command names for lookups in the client's command tables. */
public final class CommandNames {

    private CommandNames() {}

    /** The name on the wire, in upper case. An application's own keyword may have any case, and need not have a {@code toString}. */
    public static String of(ProtocolKeyword type) {
        return type instanceof CommandType
                ? type.toString()
                : new String(type.getBytes(), StandardCharsets.US_ASCII).toUpperCase(Locale.ROOT);
    }
}
