package dev.lockstep.cli;

import dev.lockstep.sync.Restore;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** What {@code --until} names: a time, the name of an exact moment, or with neither the latest moment. */
record Until(@Nullable Instant time, @Nullable String name) {

    static final Until LATEST = new Until(null, null);

    Restore in(Path folder) {
        return time != null
                ? Restore.at(folder, time)
                : name != null ? Restore.named(folder, name) : Restore.latest(folder);
    }

    /** Takes no time without a zone: the machine that restores may be in another one than its user thinks. */
    static final class Converter implements ITypeConverter<Until> {
        @Override
        public Until convert(String typed) {
            String text = typed.strip();
            if (text.matches("[A-Za-z].*")) {
                return new Until(null, text);
            }
            if (text.matches("@?\\d{9,10}(\\.\\d{1,9})?")) {
                return new Until(
                        Instant.ofEpochMilli(new BigDecimal(text.replace("@", ""))
                                .movePointRight(3)
                                .longValue()),
                        null);
            }
            try {
                String iso = text.toUpperCase(Locale.ROOT)
                        .replaceFirst("^(.{10}) +", "$1T")
                        .replaceFirst(" *UTC$", "Z")
                        .replaceFirst(" *([+-]\\d\\d):?(\\d\\d)$", "$1:$2")
                        .replace(',', '.');
                return new Until(OffsetDateTime.parse(iso).toInstant(), null);
            } catch (DateTimeParseException e) {
                throw new TypeConversionException("'" + text + "' is not a time with a zone; expected one such as"
                        + " 2026-12-22T14:30:00Z or '2026-12-22 15:30 +01:00', seconds since 1970, or a moment's name");
            }
        }
    }
}
