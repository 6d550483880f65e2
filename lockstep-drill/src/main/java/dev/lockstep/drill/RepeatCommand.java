package dev.lockstep.drill;

import dev.lockstep.drill.internal.report.Ids;
import dev.lockstep.drill.internal.report.Words;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Builds the command line that runs a drill again. */
final class RepeatCommand {

    private final StringBuilder text = new StringBuilder("lockstep drill");

    /** Adds the option unless its value is null. */
    RepeatCommand option(String name, @Nullable Object value) {
        return value == null ? this : flag(name + " " + text(value));
    }

    /** Adds the option unless it has its default value. */
    RepeatCommand option(String name, Object value, Object usual) {
        return value.equals(usual) ? this : option(name, value);
    }

    RepeatCommand flag(String name) {
        text.append(' ').append(name);
        return this;
    }

    private static String text(Object value) {
        if (value instanceof Duration duration) {
            return Words.duration(duration);
        }
        return value instanceof Enum<?> constant ? Ids.of(constant) : value.toString();
    }

    @Override
    public String toString() {
        return text.toString();
    }
}
