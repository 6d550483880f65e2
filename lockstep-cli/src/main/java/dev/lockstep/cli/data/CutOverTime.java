package dev.lockstep.cli.data;

import java.time.Instant;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Reads the time of a cut-over, in all forms that {@code --until} takes. */
final class CutOverTime implements ITypeConverter<Instant> {
    @Override
    public Instant convert(String text) {
        Instant time = new Until.Converter().convert(text).time();
        if (time == null) {
            throw new TypeConversionException(
                    "'" + text + "' is no time; expected that of the cut-over, which sync names when it refuses");
        }
        return time;
    }
}
