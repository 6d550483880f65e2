package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.TimeParser;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.Restore;
import java.nio.file.Path;
import java.time.Instant;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;

/**
 * The value of {@code restore --until}: a time, the name of a restore point (a "moment"), or neither, if the option is not given.
 *
 * @param occurrence the number after {@code #}, for a time or a name that the backup has several times; 0 if there is none
 */
record RestorePointArgument(
        @Nullable Instant time, @Nullable String name, int occurrence) {

    static final RestorePointArgument NONE = new RestorePointArgument(null, null, 0);

    private static final Pattern NUMBERED = Pattern.compile("(.*?) *#([1-9]\\d{0,5})");

    Restore resolve(Path folder, boolean salvage) {
        Restore.Choice choice = Restore.from(folder).salvage(salvage);
        choice = occurrence == 0 ? choice : choice.occurrence(occurrence);
        if (time != null) {
            return choice.at(time);
        }
        if (name == null) {
            return choice.latest();
        }
        return meansLatest(name, folder) ? choice.latestDespiteLoss() : choice.named(name);
    }

    /** "latest" and "now" both mean the latest moment, unless the backup has a moment with that name. */
    private static boolean meansLatest(String name, Path folder) {
        return name.matches("(?i)latest|now")
                && BackupState.of(folder).moments().stream()
                        .noneMatch(moment -> moment.name().equals(name));
    }

    /** A name is one word that begins with a letter. All else is a time. */
    static final class Converter implements ITypeConverter<RestorePointArgument> {
        private final Supplier<Instant> clock;

        Converter() {
            this(Instant::now);
        }

        Converter(Supplier<Instant> clock) {
            this.clock = clock;
        }

        @Override
        public RestorePointArgument convert(String argument) {
            Matcher numbered = NUMBERED.matcher(argument.strip());
            String text = numbered.matches() ? numbered.group(1) : argument.strip();
            int occurrence = numbered.matches() ? Integer.parseInt(numbered.group(2)) : 0;
            return text.matches("[A-Za-z]\\S*")
                    ? new RestorePointArgument(null, text, occurrence)
                    : new RestorePointArgument(TimeParser.parse(text, clock.get()), null, occurrence);
        }
    }
}
