package dev.lockstep.sync.internal.transfer.spool;

import dev.lockstep.topology.internal.OwnerOnly;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file in which a spool keeps the results of polling the source. It is overwritten several times a second. A rename would make some
 * file systems flush each version, so it is written in place, behind its length and checksum. Thread-safe.
 */
public final class PollsFile implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(PollsFile.class);
    private static final int HEADER_BYTES = 2 * Integer.BYTES;

    private final Path file;
    private @Nullable FileChannel channel;
    private boolean closed;

    PollsFile(Path file) {
        this.file = file;
    }

    /** A failure leaves the earlier content, or none. */
    public synchronized void write(byte[] content) {
        if (closed) {
            return;
        }
        ByteBuffer bytes = ByteBuffer.allocate(HEADER_BYTES + content.length)
                .putInt(content.length)
                .putInt(checksum(content))
                .put(content)
                .flip();
        try {
            if (channel == null) {
                channel = OwnerOnly.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            }
            while (bytes.hasRemaining()) {
                channel.write(bytes, bytes.position());
            }
        } catch (IOException e) {
            LOG.debug("Cannot write {}: {}", file, e.toString());
        }
    }

    /** Empty if the file is missing, or its last write did not finish. */
    public byte[] read() throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(Files.exists(file) ? Files.readAllBytes(file) : new byte[0]);
        int length = bytes.remaining() < HEADER_BYTES ? -1 : bytes.getInt();
        if (length < 0 || length > bytes.capacity() - HEADER_BYTES) {
            return new byte[0];
        }
        int checksum = bytes.getInt();
        byte[] content = new byte[length];
        bytes.get(content);
        return checksum == checksum(content) ? content : new byte[0];
    }

    private static int checksum(byte[] content) {
        CRC32C crc = new CRC32C();
        crc.update(content);
        return (int) crc.getValue();
    }

    @Override
    public synchronized void close() throws IOException {
        closed = true;
        if (channel != null) {
            channel.close();
        }
    }
}
