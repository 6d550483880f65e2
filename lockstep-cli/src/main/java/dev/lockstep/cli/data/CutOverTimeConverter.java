package dev.lockstep.cli.data;

import java.time.Instant;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses the timestamp of an earlier cut-over for {@code --overwrite-cut-over}. Accepts the time formats of {@code restore --until}. */
final class CutOverTimeConverter implements ITypeConverter<Instant> {
    @Override
    public Instant convert(String text) {
        Instant time = new RestorePointArgument.Converter().convert(text).time();
        if (time == null) {
            throw new TypeConversionException(
                    "'" + text + "' is no time; expected that of the cut-over, which sync names when it refuses");
        }
        return time;
    }
}
