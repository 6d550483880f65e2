package dev.lockstep.drill;

import dev.lockstep.drill.internal.report.EnumIds;
import dev.lockstep.drill.internal.report.Formats;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Builds the command line that runs a drill again. */
final class RepeatCommand {

    private final StringBuilder text = new StringBuilder("lockstep drill");

    /** Adds the option unless its value is null. */
    RepeatCommand option(String name, @Nullable Object value) {
        return value == null ? this : flag(name + " " + format(value));
    }

    /** Adds the option unless it has its default value. */
    RepeatCommand option(String name, Object value, Object defaultValue) {
        return value.equals(defaultValue) ? this : option(name, value);
    }

    RepeatCommand flag(String name) {
        text.append(' ').append(name);
        return this;
    }

    private static String format(Object value) {
        return switch (value) {
            case Duration duration -> Formats.duration(duration);
            case Enum<?> constant -> EnumIds.of(constant);
            default -> value.toString();
        };
    }

    @Override
    public String toString() {
        return text.toString();
    }
}
