package dev.lockstep.cli.data;

import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * Parses the time with which an option names one event, such as a cut-over. It takes only a fixed time in the past, so that the option
 * cannot apply to a later event if it stays in a service's configuration.
 */
class EventTimeConverter implements ITypeConverter<Instant> {

    /** The message that named the time may come from a machine with another clock. */
    private static final Duration CLOCK_TOLERANCE = Duration.ofMinutes(1);

    @Override
    public Instant convert(String text) {
        try {
            Instant time = OffsetDateTime.parse(text.strip().replace(' ', 'T')).toInstant();
            if (time.isBefore(Instant.now().plus(CLOCK_TOLERANCE))) {
                return time;
            }
        } catch (DateTimeParseException e) {
            // reported below
        }
        throw new TypeConversionException(
                "'" + text + "' is not the time of a past event, such as 2027-01-05T03:24:29Z."
                        + " Run sync without this option, and pass the time that its message names");
    }

    /** Also takes {@code always}. */
    static final class OrAlways extends EventTimeConverter {
        @Override
        public Instant convert(String text) {
            return text.strip().equalsIgnoreCase("always") ? Instant.MAX : super.convert(text);
        }
    }
}
