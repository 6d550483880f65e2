package dev.lockstep.topology.internal;

import io.lettuce.core.protocol.ProtocolKeyword;
import java.nio.charset.StandardCharsets;
import java.util.Locale;

/** A command's name. In lower case, so that Lettuce passes MULTI on as it is instead of collecting what follows. */
public record Keyword(String text) implements ProtocolKeyword {
    @Override
    @SuppressWarnings("deprecation") // abstract in Lettuce 6.3 and 6.4
    public String name() {
        return toString();
    }

    @Override
    public byte[] getBytes() {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    @Override
    public String toString() {
        return text.toLowerCase(Locale.ROOT);
    }
}
