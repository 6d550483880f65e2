package dev.lockstep.sync.internal.backup.archive;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The progress of a backup's upload command. For monitoring, the folder stores it as one line of these components. Immutable.
 *
 * @param commandChecksum identifies the command line, which may contain secrets
 * @param maxLag how far the uploaded copy may be behind
 * @param configuredAt when this command was first configured
 * @param restorableUntil the latest time that the uploaded copy can restore; null if there is none
 * @param failingSince null unless the last invocation failed
 * @param failure the error of that invocation; otherwise empty
 */
public record UploadStatus(
        String commandChecksum,
        Duration maxLag,
        Instant configuredAt,
        @Nullable Instant restorableUntil,
        @Nullable Instant failingSince,
        String failure) {
    public static final String FILE_NAME = ".uploaded";

    static UploadStatus initial(String commandChecksum, Duration maxLag, Instant now) {
        return new UploadStatus(commandChecksum, maxLag, now, null, null, "");
    }

    /** Returns empty if no upload command was ever configured, or the file is unreadable. A backup with such a command then rewrites it. */
    public static Optional<UploadStatus> read(Path folder) {
        try {
            List<String> lines = ChecksummedText.read(folder.resolve(FILE_NAME));
            String[] fields = ChecksummedText.splitFields(String.join("", lines), 6);
            return Optional.of(new UploadStatus(
                    fields[0],
                    Duration.ofMillis(ChecksummedText.parseNumber(fields[1])),
                    ChecksummedText.parseTime(fields[2]),
                    parseTime(fields[3]),
                    parseTime(fields[4]),
                    fields[5]));
        } catch (IOException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    private static @Nullable Instant parseTime(String field) {
        return field.equals("-") ? null : ChecksummedText.parseTime(field);
    }

    private static String formatTime(@Nullable Instant time) {
        return time == null ? "-" : Long.toString(time.toEpochMilli());
    }

    UploadStatus withMaxLag(Duration lag) {
        return new UploadStatus(commandChecksum, lag, configuredAt, restorableUntil, failingSince, failure);
    }

    UploadStatus withSuccess(@Nullable Instant time) {
        return new UploadStatus(commandChecksum, maxLag, configuredAt, time, null, "");
    }

    UploadStatus withFailure(String error, Instant now) {
        return new UploadStatus(
                commandChecksum,
                maxLag,
                configuredAt,
                restorableUntil,
                failingSince == null ? now : failingSince,
                ChecksummedText.toSingleLine(error));
    }

    void write(Path folder) throws IOException {
        ChecksummedText.write(
                folder.resolve(FILE_NAME),
                List.of(String.join(
                        " ",
                        commandChecksum,
                        Long.toString(maxLag.toMillis()),
                        formatTime(configuredAt),
                        formatTime(restorableUntil),
                        formatTime(failingSince),
                        failure)));
    }
}
