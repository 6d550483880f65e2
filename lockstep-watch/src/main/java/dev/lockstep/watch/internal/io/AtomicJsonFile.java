package dev.lockstep.watch.internal.io;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.lockstep.topology.internal.AtomicRename;
import dev.lockstep.topology.internal.OwnerOnly;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import tools.jackson.core.StreamWriteFeature;
import tools.jackson.core.exc.JacksonIOException;

/** Replaces a JSON file atomically, so that a crash leaves the previous version. */
public final class AtomicJsonFile {

    private AtomicJsonFile() {}

    /** Writes the JSON as a stream, since that of a large cluster has megabytes. */
    public static void replace(Path file, Object content) throws IOException {
        Path temporary = file.resolveSibling(file.getFileName() + ".part");
        try (FileChannel out = OwnerOnly.open(temporary, CREATE, WRITE, TRUNCATE_EXISTING)) {
            Json.MAPPER
                    .writer()
                    .without(StreamWriteFeature.AUTO_CLOSE_TARGET)
                    .writeValue(Channels.newOutputStream(out), content);
            out.force(false);
        } catch (JacksonIOException e) {
            throw e.getCause();
        }
        AtomicRename.rename(temporary, file);
    }
}
