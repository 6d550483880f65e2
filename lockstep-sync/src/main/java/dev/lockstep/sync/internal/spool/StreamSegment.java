package dev.lockstep.sync.internal.spool;

import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** One file of a {@link StreamLog}: checksummed blocks of a stream, from an offset on. One thread appends, any may read. */
final class StreamSegment {
    /* A block is its length (4 bytes), a checksum (4 bytes, CRC-32C of offset, length and content) and its content. The checksum
     * includes the offset, so that a stale block at another place is not accepted. */

    static final int BLOCK_HEAD = 8;
    static final int MAX_BLOCK = 64 << 10;
    /** The distance in bytes between two entries of {@link #places}. */
    private static final int STRIDE = 256 << 10;

    private static final String PREFIX = "stream-";
    private static final String SUFFIX = ".log";

    final Path file;
    final long start;
    /** Where the content ends; of a segment that is not the last one, where the next one begins. */
    private volatile long end;

    private volatile long size;
    private @Nullable FileChannel writing;

    /** Whether the position of {@link #writing} is known to be {@link #size}, which saves a system call. */
    private boolean isAtEnd;

    private final ByteBuffer head = ByteBuffer.allocateDirect(BLOCK_HEAD);
    private final CRC32C crc = new CRC32C();

    /** Pairs of an offset and the place in the file where its block begins; guarded by this. */
    private long[] places = new long[16];

    private int placeCount;

    StreamSegment(Path folder, long start) {
        this.file = folder.resolve(String.format("%s%020d%s", PREFIX, start, SUFFIX));
        this.start = start;
        this.end = start;
        addToIndex(start, 0);
    }

    /** An existing segment that another one follows at {@code end}. */
    static StreamSegment followed(Path folder, long start, long end) throws IOException {
        StreamSegment segment = new StreamSegment(folder, start);
        segment.end = end;
        segment.size = Files.size(segment.file);
        return segment;
    }

    /** The offset at which the segment in such a file begins; -1 for any other file. */
    static long startOf(Path file) {
        String name = file.getFileName().toString();
        String digits = name.startsWith(PREFIX) && name.endsWith(SUFFIX)
                ? name.substring(PREFIX.length(), name.length() - SUFFIX.length())
                : "";
        return digits.matches("\\d{20}") && digits.compareTo("09223372036854775807") <= 0 ? Long.parseLong(digits) : -1;
    }

    long end() {
        return end;
    }

    /** The bytes of the file that hold blocks. */
    long size() {
        return size;
    }

    /**
     * Reads what is there from the beginning, and cuts off what follows the last intact block.
     *
     * @return what was found and cut off; null if all was intact
     */
    @Nullable
    String recover() throws IOException {
        long fileSize = Files.size(file);
        size = fileSize; // so that the reader checks the whole file
        SegmentReader reader = new SegmentReader(this);
        String finding = null;
        try {
            long at = start;
            while (reader.position() < fileSize) {
                long place = reader.position();
                String damage = reader.advance(at);
                if (damage != null) {
                    finding = file.getFileName() + ": from offset " + at + " on, " + (fileSize - place)
                            + " bytes were given up: " + damage;
                    break;
                }
                at += reader.length();
                addToIndex(at, reader.position());
                end = at;
            }
            size = finding == null ? fileSize : reader.position();
        } finally {
            reader.close();
        }
        if (finding != null) {
            try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
                channel.truncate(size);
            }
        }
        return finding;
    }

    /** Appends one block of at most {@link #MAX_BLOCK} bytes. */
    void append(ByteBuf bytes, int index, int length, long offset) throws IOException {
        FileChannel channel = writing;
        if (channel == null) {
            channel = FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            writing = channel;
            isAtEnd = false;
        }
        ByteBuffer[] content = bytes.nioBuffers(index, length);
        crc.reset();
        int sum = checksum(crc, head, offset, length, content);
        head.clear();
        head.putInt(length).putInt(sum).flip();
        ByteBuffer[] block = new ByteBuffer[content.length + 1];
        block[0] = head;
        System.arraycopy(content, 0, block, 1, content.length);
        long place = size;
        try {
            if (!isAtEnd) {
                channel.position(place);
            }
            isAtEnd = false;
            for (long left = BLOCK_HEAD + (long) length; left > 0; ) {
                left -= channel.write(block);
            }
        } catch (IOException e) {
            cutBack(channel, place, e);
            throw e;
        }
        isAtEnd = true;
        addToIndex(offset, place);
        size = place + BLOCK_HEAD + length;
        end = offset + length;
    }

    /** Truncates a partly written block, which would waste space on a full disk. */
    private static void cutBack(FileChannel channel, long place, IOException why) {
        try {
            channel.truncate(place);
        } catch (IOException e) {
            why.addSuppressed(e);
        }
    }

    static int checksum(CRC32C crc, ByteBuffer scratch, long offset, int length, ByteBuffer... content) {
        crc.reset();
        scratch.clear();
        scratch.putLong(offset).flip();
        crc.update(scratch);
        scratch.clear();
        scratch.putInt(length).flip();
        crc.update(scratch);
        for (ByteBuffer part : content) {
            crc.update(part.duplicate());
        }
        return (int) crc.getValue();
    }

    private synchronized void addToIndex(long offset, long place) {
        if (placeCount > 0 && place - places[placeCount - 1] < STRIDE) {
            return;
        }
        if (placeCount + 2 > places.length) {
            places = Arrays.copyOf(places, 2 * places.length);
        }
        places[placeCount++] = offset;
        places[placeCount++] = place;
    }

    /** Where to begin to look for an offset: a block that begins at it or before, and its place in the file. */
    synchronized long[] placeBefore(long offset) {
        int i = placeCount - 2;
        while (i > 0 && places[i] > offset) {
            i -= 2;
        }
        return new long[] {places[i], places[i + 1]};
    }

    void close() throws IOException {
        if (writing != null) {
            writing.close();
            writing = null;
        }
    }
}
