package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.topology.Message;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * A marker file for monitoring. It exists only while a backup is stale, meaning that its source no longer gets the application's writes,
 * and contains the reason.
 */
public final class StaleMarkerFile {

    private static final String FILE_NAME = ".stale";

    private StaleMarkerFile() {}

    /** Returns the reason, followed by the remedy; empty if the backup is not stale. */
    public static Optional<String> read(Path folder) {
        Path file = folder.resolve(FILE_NAME);
        try {
            return Optional.of(String.join(" ", ChecksummedText.read(file)));
        } catch (IOException | IllegalArgumentException e) {
            return e instanceof NoSuchFileException || !Files.exists(file)
                    ? Optional.empty()
                    : Optional.of(Message.of("sync.stale.unreadable", file).toString());
        }
    }

    public static void write(Path folder, String reason) throws IOException {
        String line = ChecksummedText.toSingleLine(reason);
        if (!read(folder).equals(Optional.of(line))) {
            ChecksummedText.write(folder.resolve(FILE_NAME), List.of(line));
        }
    }

    /** Returns whether there was one. */
    public static boolean delete(Path folder) throws IOException {
        return Files.deleteIfExists(folder.resolve(FILE_NAME));
    }
}
