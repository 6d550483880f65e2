package dev.lockstep.sync.internal.archive;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** The file that tells monitors why a backup's source lacks the application's writes. It exists only while that lasts. */
public final class StaleNote {

    private static final String FILE = ".stale";

    private StaleNote() {}

    /** One sentence with what was seen, and then what to do. */
    public static Optional<String> read(Path folder) {
        Path file = folder.resolve(FILE);
        try {
            return Optional.of(String.join(" ", CheckedText.checked(CheckedText.lines(file))));
        } catch (IOException | IllegalArgumentException e) {
            return e instanceof NoSuchFileException || !Files.exists(file)
                    ? Optional.empty()
                    : Optional.of(
                            file + " marks the backup as stale, and cannot be read. Read the log of lockstep backup");
        }
    }

    public static void write(Path folder, String reason) throws IOException {
        String line = CheckedText.oneLine(reason);
        if (!read(folder).equals(Optional.of(line))) {
            CheckedText.write(folder.resolve(FILE), List.of(line));
        }
    }

    /** Returns whether there was one. */
    public static boolean delete(Path folder) throws IOException {
        return Files.deleteIfExists(folder.resolve(FILE));
    }
}
