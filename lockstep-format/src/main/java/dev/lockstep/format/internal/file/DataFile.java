package dev.lockstep.format.internal.file;

import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.rdb.SnapshotBytes;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipException;
import org.jspecify.annotations.Nullable;

/**
 * Read-only random access to an RDB or AOF file, with transparent gzip decompression, and its SHA-256. Needs no write permission or
 * temporary disk space. Its static methods also word the errors of reading such files. Thread-safe.
 */
public final class DataFile implements SnapshotBytes, AutoCloseable {
    /* Gzip can be read only sequentially, but a large value is read several times. So there are several cursors, each a gzip stream from
     * the start of the file. A read uses the nearest one before its position, so no pass has to start over for the next large value. */

    private static final short GZIP_MAGIC = 0x1f8b;
    private static final int MAX_CURSORS = 12;
    private static final int CHUNK_BYTES = 64 << 10;

    private final Path path;
    private final FileChannel channel;
    private final boolean compressed;
    private final List<Cursor> cursors = new ArrayList<>();

    /** The running SHA-256 of the first {@code hashedBytes} uncompressed bytes; null while hashing is off. */
    private @Nullable MessageDigest hash;

    private long hashedBytes;

    private DataFile(Path path, FileChannel channel) throws IOException {
        this.path = path;
        this.channel = channel;
        ByteBuffer magic = ByteBuffer.allocate(2);
        this.compressed = channel.read(magic, 0) == 2 && magic.getShort(0) == GZIP_MAGIC;
    }

    /** The file stays readable until it is closed, even if a server deletes or replaces it. */
    public static DataFile open(Path path) throws IOException {
        FileChannel channel = FileChannel.open(path, StandardOpenOption.READ);
        try {
            return new DataFile(path, channel);
        } catch (IOException e) {
            channel.close();
            throw e;
        }
    }

    /** Opens the file, or else its {@code .gz} version. A backup may be compressing it concurrently. */
    public static DataFile openOrCompressed(Path path) throws IOException {
        try {
            return open(path);
        } catch (NoSuchFileException e) {
            return open(actualPath(path));
        }
    }

    /** As {@link #openOrCompressed}, for one sequential read. */
    public static InputStream openStream(Path path) throws IOException {
        DataFile file = openOrCompressed(path);
        try {
            InputStream stored = Channels.newInputStream(file.channel);
            return new BufferedInputStream(
                    file.compressed ? new GZIPInputStream(stored, CHUNK_BYTES) : stored, CHUNK_BYTES);
        } catch (IOException e) {
            file.close();
            throw e;
        }
    }

    public static Path compressedPath(Path path) {
        return path.resolveSibling(path.getFileName() + ".gz");
    }

    /** Returns the path, or its {@code .gz} version if only that exists. */
    public static Path actualPath(Path path) {
        return !Files.exists(path) && Files.exists(compressedPath(path)) ? compressedPath(path) : path;
    }

    /** The failure for a file or folder that the system does not let this process read. */
    public static OperatorNeededException unreadable(Path path, IOException cause) {
        String text = switch (cause) {
            case NoSuchFileException _ -> " does not exist. Check the path";
            case AccessDeniedException _ -> " cannot be read: permission denied. Run the command as the file's owner";
            default -> " cannot be read: " + cause.getMessage();
        };
        return new OperatorNeededException(path + text, cause);
    }

    /**
     * Returns the exception to throw for a failed read. An interrupt closes the channel and so also fails the read; in that case this
     * throws {@code InterruptedException}.
     */
    public static OperatorNeededException readFailure(Path path, IOException cause) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        return unreadable(path, cause);
    }

    /** The error for a command or value that does not fit into the heap. It does not imply that the file is damaged. */
    public OperatorNeededException exceedsHeap(long position, OutOfMemoryError cause) {
        long megabytes = Runtime.getRuntime().maxMemory() >> 20;
        return new OperatorNeededException(
                "Out of memory reading " + path + " at byte " + position + ", with a Java heap of " + megabytes
                        + " MB. Loading a command or a transaction needs up to five times its size in memory."
                        + " Increase the heap, for example with JDK_JAVA_OPTIONS=-Xmx" + 8 * megabytes + "m",
                cause);
    }

    public Path path() {
        return path;
    }

    /** @throws ZipException if the gzip data is truncated or damaged; everything before that point can be read */
    @Override
    public synchronized int read(long position, ByteBuffer into) throws IOException {
        int read = readUncompressed(position, into);
        // The hash takes each byte once and in order, so only a read that continues the hashed part adds its new bytes.
        long unhashed = position + read - hashedBytes;
        if (hash != null && position <= hashedBytes && unhashed > 0) {
            hash.update(into.slice(into.position() - (int) unhashed, (int) unhashed));
            hashedBytes += unhashed;
        }
        return read;
    }

    private int readUncompressed(long position, ByteBuffer into) throws IOException {
        if (!compressed) {
            return channel.read(into, position);
        }
        try {
            return cursorBefore(position).read(position, into);
        } catch (EOFException e) {
            freeCursors();
            throw new ZipException("unexpected end of compressed data");
        } catch (ZipException e) {
            freeCursors();
            throw e;
        }
    }

    public byte[] readBytes(long position, int maxBytes) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(maxBytes);
        while (bytes.hasRemaining() && read(position + bytes.position(), bytes) >= 0) {
            // each read fills a part
        }
        return Arrays.copyOf(bytes.array(), bytes.position());
    }

    /** Hashes the bytes that are read from now on, so that {@link #sha256} need not read them again. */
    synchronized MessageDigest startHash() {
        if (hash == null) {
            hash = newSha256();
            hashedBytes = 0;
        }
        return hash;
    }

    /** The hash of the uncompressed content, as {@code sha256sum} prints it. */
    public synchronized String sha256() throws IOException {
        MessageDigest digest = startHash();
        ByteBuffer chunk = ByteBuffer.allocate(CHUNK_BYTES);
        while (read(hashedBytes, chunk.clear()) >= 0) {
            // each read adds to the hash
        }
        hash = null;
        return HexFormat.of().formatHex(digest.digest());
    }

    public static MessageDigest newSha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("SHA-256 is not available in this JVM", e);
        }
    }

    /** Parses a byte range as AOF commands. */
    public CommandStream commands(long from, long to) {
        return commands(from, to, _ -> {});
    }

    interface ReadListener {
        void beforeRead(long position) throws InterruptedException;
    }

    CommandStream commands(long from, long to, ReadListener listener) {
        return CommandStream.ofFile(
                (offset, into, waitNanos) -> {
                    if (offset >= to) {
                        return 0;
                    }
                    listener.beforeRead(offset);
                    // Read in chunks: the JDK allocates and keeps a direct buffer as large as the read.
                    into.limit(into.position() + (int) Math.min(Math.min(into.remaining(), CHUNK_BYTES), to - offset));
                    return Math.max(0, read(offset, into));
                },
                from);
    }

    /** Returns the nearest cursor at or before this uncompressed position, or else a new one at the start of the file. */
    private Cursor cursorBefore(long position) throws IOException {
        Cursor best = null;
        for (Cursor cursor : cursors) {
            if (cursor.uncompressedPosition <= position
                    && (best == null || cursor.uncompressedPosition > best.uncompressedPosition)) {
                best = cursor;
            }
        }
        if (best == null) {
            if (cursors.size() == MAX_CURSORS) {
                cursors.removeFirst().gzip.close();
            }
            best = new Cursor();
            cursors.add(best);
        }
        return best;
    }

    /** Frees the memory of the gzip cursors. The file can still be read. */
    public synchronized void freeCursors() throws IOException {
        while (!cursors.isEmpty()) {
            cursors.removeFirst().gzip.close();
        }
    }

    @Override
    public void close() throws IOException {
        try (channel) {
            freeCursors();
        }
    }

    private final class Cursor {
        private final InputStream gzip = new GZIPInputStream(new RawInputStream(), CHUNK_BYTES);
        private final byte[] chunk = new byte[CHUNK_BYTES];
        private long uncompressedPosition;

        Cursor() throws IOException {}

        int read(long position, ByteBuffer into) throws IOException {
            while (true) {
                boolean skips = uncompressedPosition < position;
                int read = gzip.read(chunk, 0, (int)
                        Math.min(CHUNK_BYTES, skips ? position - uncompressedPosition : into.remaining()));
                if (read < 0) {
                    return -1;
                }
                uncompressedPosition += read;
                if (!skips) {
                    into.put(chunk, 0, read);
                    return read;
                }
            }
        }
    }

    /** The file as it is on the disk. All cursors share the channel, so each has its own position. */
    private final class RawInputStream extends InputStream {
        private long filePosition;

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] into, int from, int length) throws IOException {
            int read = channel.read(ByteBuffer.wrap(into, from, length), filePosition);
            filePosition += Math.max(0, read);
            return read;
        }

        /** GZIPInputStream looks for a further gzip member only if this is not 0. */
        @Override
        public int available() throws IOException {
            return Math.clamp(channel.size() - filePosition, 0, CHUNK_BYTES);
        }
    }
}
