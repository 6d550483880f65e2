package dev.lockstep.cli.data;

import java.time.Instant;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * Parses the value of {@code sync --overwrite-cut-over}: the time of the earlier cut-over (the end of a migration) whose target may be
 * overwritten. Accepts the time formats of {@code restore --until}.
 */
final class CutOverTimeConverter implements ITypeConverter<Instant> {
    @Override
    public Instant convert(String text) {
        Instant time = new RestorePointArgument.Converter().convert(text).time();
        if (time == null) {
            throw new TypeConversionException(
                    "'" + text + "' is not a timestamp. Run sync without --overwrite-cut-over to see the time of the"
                            + " earlier cut-over, then pass that time");
        }
        return time;
    }
}
