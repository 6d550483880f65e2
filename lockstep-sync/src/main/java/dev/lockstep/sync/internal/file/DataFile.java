package dev.lockstep.sync.internal.file;

import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.rdb.SnapshotBytes;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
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

/** The bytes of a file, unpacked if gzip has packed them. It needs no right to write, and no room on a disk. Thread-safe. */
public final class DataFile implements SnapshotBytes, AutoCloseable {
    /* Packed bytes can be read only from their beginning, and a large value is read several times. So each of these readings keeps a
     * cursor of its own, which goes on to the next large value. */

    private static final int MOST_CURSORS = 8;
    private static final int CHUNK = 64 << 10;

    private final Path path;
    private final FileChannel channel;
    private final boolean packed;
    private final List<Cursor> cursors = new ArrayList<>();

    /** Null unless it hashes what is read. */
    private @Nullable MessageDigest hash;

    private long hashedBytes;

    private DataFile(Path path, FileChannel channel) throws IOException {
        this.path = path;
        this.channel = channel;
        ByteBuffer magic = ByteBuffer.allocate(2);
        this.packed = channel.read(magic, 0) == 2 && magic.getShort(0) == (short) 0x1f8b;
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

    /** Opens the file of this name, or else its packed form. A backup may be packing the file meanwhile. */
    public static DataFile openOrPacked(Path path) throws IOException {
        try {
            return open(path);
        } catch (NoSuchFileException e) {
            return open(orPacked(path));
        }
    }

    /** As {@link #openOrPacked}, for one reading from the beginning. */
    public static InputStream stream(Path path) throws IOException {
        DataFile file = openOrPacked(path);
        try {
            InputStream stored = Channels.newInputStream(file.channel);
            return new BufferedInputStream(file.packed ? new GZIPInputStream(stored, CHUNK) : stored, CHUNK);
        } catch (IOException e) {
            file.close();
            throw e;
        }
    }

    /** The name that a file gets when it is packed. */
    public static Path packed(Path path) {
        return path.resolveSibling(path.getFileName() + ".gz");
    }

    /** The file of this name, or else its packed form if there is one. */
    public static Path orPacked(Path path) {
        return !Files.exists(path) && Files.exists(packed(path)) ? packed(path) : path;
    }

    /** The failure for a file or folder that the system does not let this process read. */
    public static OperatorNeededException unreadable(Path path, IOException why) {
        String text = why instanceof NoSuchFileException
                ? " does not exist. Check the path"
                : why instanceof AccessDeniedException
                        ? " may not be read by this user. Run the command as its owner"
                        : " cannot be read: " + why.getMessage();
        return new OperatorNeededException(path + text, why);
    }

    /** The failure of a read. An interrupt shows as one too, since it closes the file. */
    public static OperatorNeededException failure(Path path, IOException why) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        return unreadable(path, why);
    }

    /** The failure for a command or a value that the heap cannot hold. It says nothing about the file's soundness. */
    public OperatorNeededException exceedsHeap(long at, OutOfMemoryError why) {
        long megabytes = Runtime.getRuntime().maxMemory() >> 20;
        return new OperatorNeededException(
                "What follows byte " + at + " of " + path + " does not fit into Java's heap of " + megabytes
                        + " MB. A command or a transaction needs up to five times its size. Give Java more, for example"
                        + " with JDK_JAVA_OPTIONS=-Xmx" + 8 * megabytes + "m",
                why);
    }

    public Path path() {
        return path;
    }

    /** @throws ZipException if the packed bytes are cut short or damaged; all before that place can be read */
    @Override
    public synchronized int read(long position, ByteBuffer into) throws IOException {
        int read = readUnpacked(position, into);
        long unhashed = position + read - hashedBytes;
        if (hash != null && position <= hashedBytes && unhashed > 0) {
            hash.update(into.slice(into.position() - (int) unhashed, (int) unhashed));
            hashedBytes += unhashed;
        }
        return read;
    }

    private int readUnpacked(long position, ByteBuffer into) throws IOException {
        if (!packed) {
            return channel.read(into, position);
        }
        try {
            return cursorBefore(position).read(position, into);
        } catch (EOFException e) {
            freeCursors();
            throw new ZipException("the packed bytes end too early");
        } catch (ZipException e) {
            freeCursors();
            throw e;
        }
    }

    /** So many bytes from a position on, or fewer if the file ends before. */
    public byte[] bytes(long position, int most) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(most);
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

    /** The hash of its unpacked bytes, as {@code sha256sum} prints it. */
    public synchronized String sha256() throws IOException {
        MessageDigest whole = startHash();
        ByteBuffer chunk = ByteBuffer.allocate(CHUNK);
        while (read(hashedBytes, chunk.clear()) >= 0) {
            // each read adds to the hash
        }
        hash = null;
        return HexFormat.of().formatHex(whole.digest());
    }

    public static MessageDigest newSha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("Every JVM has SHA-256", e);
        }
    }

    /** Its bytes as commands, up to a position. */
    public CommandStream commands(long from, long to) {
        return commands(from, to, offset -> {});
    }

    /** Learns of each position before its bytes are read. */
    interface Reads {
        void from(long position) throws InterruptedException;
    }

    CommandStream commands(long from, long to, Reads reads) {
        return CommandStream.ofFile(
                (offset, into, wait) -> {
                    if (offset >= to) {
                        return 0;
                    }
                    reads.from(offset);
                    // The JDK reads through a buffer outside the heap that is as large as the room, and keeps it.
                    into.limit(into.position() + (int) Math.min(Math.min(into.remaining(), CHUNK), to - offset));
                    return Math.max(0, read(offset, into));
                },
                from);
    }

    private Cursor cursorBefore(long position) throws IOException {
        Cursor best = null;
        for (Cursor cursor : cursors) {
            if (cursor.at <= position && (best == null || cursor.at > best.at)) {
                best = cursor;
            }
        }
        if (best == null) {
            if (cursors.size() == MOST_CURSORS) {
                cursors.remove(0).unpacked.close();
            }
            best = new Cursor();
            cursors.add(best);
        }
        return best;
    }

    /** Frees the memory of its cursors. It can still be read. */
    public synchronized void freeCursors() throws IOException {
        while (!cursors.isEmpty()) {
            cursors.remove(0).unpacked.close();
        }
    }

    @Override
    public void close() throws IOException {
        try (channel) {
            freeCursors();
        }
    }

    private final class Cursor {
        private final InputStream unpacked = new GZIPInputStream(new PackedBytes(), CHUNK);
        private final byte[] chunk = new byte[CHUNK];
        private long at;

        Cursor() throws IOException {}

        int read(long position, ByteBuffer into) throws IOException {
            while (true) {
                boolean skips = at < position;
                int read = unpacked.read(chunk, 0, (int) Math.min(CHUNK, skips ? position - at : into.remaining()));
                if (read < 0) {
                    return -1;
                }
                at += read;
                if (!skips) {
                    into.put(chunk, 0, read);
                    return read;
                }
            }
        }
    }

    /** The file as it is on the disk. All cursors share the channel, so each has its own position. */
    private final class PackedBytes extends InputStream {
        private long at;

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] into, int from, int length) throws IOException {
            int read = channel.read(ByteBuffer.wrap(into, from, length), at);
            at += Math.max(0, read);
            return read;
        }

        /** The JDK looks for a further member of the file only if this is not 0. */
        @Override
        public int available() throws IOException {
            return (int) Math.min(CHUNK, Math.max(0, channel.size() - at));
        }
    }
}
