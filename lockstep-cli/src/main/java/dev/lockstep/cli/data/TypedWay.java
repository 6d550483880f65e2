package dev.lockstep.cli.data;

import dev.lockstep.sync.Way;
import java.util.Locale;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Reads the way of copying. */
final class TypedWay implements ITypeConverter<Way> {
    @Override
    public Way convert(String text) {
        try {
            return Way.valueOf(text.toUpperCase(Locale.ROOT).replace('-', '_'));
        } catch (IllegalArgumentException e) {
            throw new TypeConversionException("'" + text + "' is no way; expected auto, psync or key-by-key");
        }
    }
}
