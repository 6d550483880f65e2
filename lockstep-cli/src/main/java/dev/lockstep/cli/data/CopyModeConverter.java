package dev.lockstep.cli.data;

import dev.lockstep.sync.Way;
import java.util.Locale;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses {@code --way}, which selects how {@code sync} reads the source: by PSYNC, key by key, or automatically. */
final class CopyModeConverter implements ITypeConverter<Way> {
    @Override
    public Way convert(String text) {
        try {
            return Way.valueOf(text.toUpperCase(Locale.ROOT).replace('-', '_'));
        } catch (IllegalArgumentException e) {
            throw new TypeConversionException("'" + text + "' is not a valid mode; expected auto, psync or key-by-key");
        }
    }
}
