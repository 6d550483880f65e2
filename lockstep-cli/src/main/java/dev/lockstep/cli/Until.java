package dev.lockstep.cli;

import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.Restore;
import java.nio.file.Path;
import java.time.Instant;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;

/** What {@code --until} names: a time, the name of an exact moment, or with neither the latest moment. */
record Until(@Nullable Instant time, @Nullable String name) {

    static final Until LATEST = new Until(null, null);

    Restore in(Path folder) {
        if (time != null) {
            return Restore.at(folder, time);
        }
        return name == null || meansLatest(name, folder) ? Restore.latest(folder) : Restore.named(folder, name);
    }

    /** No moment has the present time yet, so "now" is the latest one too. A moment that has such a name wins. */
    private static boolean meansLatest(String name, Path folder) {
        return name.matches("(?i)latest|now")
                && BackupState.of(folder).moments().stream()
                        .noneMatch(moment -> moment.name().equals(name));
    }

    /** A name is one word that begins with a letter. All else is a time. */
    static final class Converter implements ITypeConverter<Until> {
        private final Supplier<Instant> clock;

        Converter() {
            this(Instant::now);
        }

        Converter(Supplier<Instant> clock) {
            this.clock = clock;
        }

        @Override
        public Until convert(String typed) {
            String text = typed.strip();
            return text.matches("[A-Za-z]\\S*")
                    ? new Until(null, text)
                    : new Until(TypedTime.parse(text, clock.get()), null);
        }
    }
}
