package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.DurationConverter;
import java.time.Duration;
import picocli.CommandLine.ITypeConverter;

/** Parses the value of {@code --hold}, which unlike other durations may be zero. */
final class HoldConverter implements ITypeConverter<Duration> {
    @Override
    public Duration convert(String text) {
        return text.strip().matches("0+(ms|s|m)?") ? Duration.ZERO : new DurationConverter().convert(text);
    }
}
