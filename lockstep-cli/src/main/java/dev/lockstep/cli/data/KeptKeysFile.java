package dev.lockstep.cli.data;

import dev.lockstep.sync.KeptKey;
import dev.lockstep.sync.SyncException;
import dev.lockstep.topology.internal.FileText;
import dev.lockstep.topology.internal.OwnerOnly;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.Writer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * Writes the {@code --kept-keys} report: one line for each key that a load skipped because the target already has it. Collections come
 * before counters and strings.
 */
final class KeptKeysFile implements Closeable {

    private static final String HEADER = "type\tdatabase\tkey\n";

    private final Path path;
    private final Writer collections;

    /** Holds the other keys until the end, since they may not fit into the heap. */
    private final FileChannel spill;

    private final Writer strings;

    /** @throws IllegalArgumentException if the file cannot be written, or holds something else */
    KeptKeysFile(Path path) {
        this.path = path;
        try {
            if (Files.isRegularFile(path)) {
                requireEmptyOrPreviousReport();
            }
            collections = Channels.newWriter(
                    OwnerOnly.open(
                            path,
                            StandardOpenOption.CREATE,
                            StandardOpenOption.TRUNCATE_EXISTING,
                            StandardOpenOption.WRITE),
                    StandardCharsets.UTF_8);
            collections.write(HEADER);
            spill = FileChannel.open(
                    Files.createTempFile("lockstep-kept", null),
                    StandardOpenOption.READ,
                    StandardOpenOption.WRITE,
                    StandardOpenOption.DELETE_ON_CLOSE);
            strings = Channels.newWriter(spill, StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new IllegalArgumentException(writeErrorMessage(e), e);
        }
    }

    private void requireEmptyOrPreviousReport() throws IOException {
        try (InputStream in = Files.newInputStream(path)) {
            String start = new String(in.readNBytes(HEADER.length()), StandardCharsets.UTF_8);
            if (!start.isEmpty() && !start.equals(HEADER)) {
                throw new IllegalArgumentException("--kept-keys would overwrite " + path
                        + ", which contains other data. Choose a new or empty file");
            }
        }
    }

    private String writeErrorMessage(IOException e) {
        return "Cannot write the --kept-keys file " + path + ": " + FileText.describeWithPath(e)
                + ". Choose a writable directory with enough free space";
    }

    void add(KeptKey key) {
        try {
            (key.isCollection() ? collections : strings)
                    .write(key.type() + "\t" + key.database() + "\t" + key.name() + "\n");
        } catch (IOException e) {
            throw new SyncException(writeErrorMessage(e), e);
        }
    }

    @Override
    public void close() {
        try (collections;
                spill) {
            strings.flush();
            Channels.newReader(spill.position(0), StandardCharsets.UTF_8).transferTo(collections);
        } catch (IOException e) {
            throw new SyncException(writeErrorMessage(e), e);
        }
    }
}
