package dev.lockstep.sync.internal.archive;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * How far the user's program has copied a backup. The folder remembers it for those who monitor it. Immutable.
 *
 * @param program a checksum of its words, which may have secrets
 * @param lag by how much the copy is meant to be behind at most
 * @param since when that program was first given
 * @param reaches the latest moment that the copy can restore; null if there is none
 * @param failingSince null unless its last call failed
 * @param failure what was seen then; else empty
 */
public record UploadNote(
        String program,
        Duration lag,
        Instant since,
        @Nullable Instant reaches,
        @Nullable Instant failingSince,
        String failure) {
    public static final String FILE = ".uploaded";

    /** Empty if the backup never had a program that uploads, or if the note is unreadable. A backup with such a program replaces it. */
    public static Optional<UploadNote> read(Path folder) {
        try {
            List<String> lines = CheckedText.checked(CheckedText.lines(folder.resolve(FILE)));
            String[] words = CheckedText.words(String.join("", lines), 6);
            return Optional.of(new UploadNote(
                    words[0],
                    Duration.ofMillis(CheckedText.number(words[1])),
                    CheckedText.time(words[2]),
                    time(words[3]),
                    time(words[4]),
                    words[5]));
        } catch (IOException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    private static @Nullable Instant time(String word) {
        return word.equals("-") ? null : CheckedText.time(word);
    }

    private static String word(@Nullable Instant time) {
        return time == null ? "-" : Long.toString(time.toEpochMilli());
    }

    UploadNote reaching(@Nullable Instant time) {
        return new UploadNote(program, lag, since, time, null, "");
    }

    UploadNote failing(String why, Instant now) {
        return new UploadNote(
                program, lag, since, reaches, failingSince == null ? now : failingSince, CheckedText.oneLine(why));
    }

    void write(Path folder) throws IOException {
        CheckedText.write(
                folder.resolve(FILE),
                List.of(String.join(
                        " ",
                        program,
                        Long.toString(lag.toMillis()),
                        word(since),
                        word(reaches),
                        word(failingSince),
                        failure)));
    }
}
