package dev.lockstep.sync.internal.transfer.spool;

import dev.lockstep.topology.internal.OwnerOnly;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** One file of a {@link StreamLog}: checksummed blocks of a stream, from an offset on. One thread appends, any may read. */
final class StreamSegment {
    /* A block is its length (4 bytes), a checksum (4 bytes, CRC-32C of offset, length and content) and its content. The checksum
     * includes the offset, so that a stale block at another place is not accepted. */

    static final int BLOCK_HEADER_BYTES = 8;
    static final int MAX_BLOCK_BYTES = 64 << 10;
    private static final int INDEX_INTERVAL_BYTES = 256 << 10;

    private static final String PREFIX = "stream-";
    private static final String SUFFIX = ".log";

    final Path file;
    final long start;
    /** The replication offset at which the content ends, and at which the next segment begins. */
    private volatile long end;

    private volatile long size;
    private @Nullable FileChannel writeChannel;

    /** Whether the position of {@link #writeChannel} is known to be {@link #size}, which saves a system call. */
    private boolean isAtEnd;

    private final ByteBuffer header = ByteBuffer.allocateDirect(BLOCK_HEADER_BYTES);
    private final CRC32C crc = new CRC32C();

    /** Where some of the blocks begin, so that a reader need not start at the beginning of the file. Guarded by this. */
    private final List<IndexEntry> sparseIndex = new ArrayList<>();

    /** The stream offset at which a block begins, and its position in the file. */
    record IndexEntry(long offset, long position) {}

    StreamSegment(Path folder, long start) {
        this.file = folder.resolve(String.format("%s%020d%s", PREFIX, start, SUFFIX));
        this.start = start;
        this.end = start;
        addToIndex(start, 0);
    }

    /** Opens an existing segment that is not the last, without verifying it. The next segment begins at {@code end}. */
    static StreamSegment openSealed(Path folder, long start, long end) throws IOException {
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
        boolean fitsInLong = digits.matches("\\d{20}") && digits.compareTo("0" + Long.MAX_VALUE) <= 0;
        return fitsInLong ? Long.parseLong(digits) : -1;
    }

    long end() {
        return end;
    }

    /** The bytes of the file that hold blocks. */
    long size() {
        return size;
    }

    /** Verifies all blocks, and truncates the file after the last intact one. Returns a warning if that cut anything off, else null. */
    @Nullable
    String recover() throws IOException {
        long fileSize = Files.size(file);
        size = fileSize; // so that the reader checks the whole file
        SegmentReader reader = new SegmentReader(this);
        String warning = null;
        try {
            long offset = start;
            while (reader.position() < fileSize) {
                long position = reader.position();
                String damage = reader.advance(offset);
                if (damage != null) {
                    warning = "Truncated " + file.getFileName() + " at offset " + offset + ", discarding "
                            + (fileSize - position) + (fileSize - position == 1 ? " byte: " : " bytes: ") + damage;
                    break;
                }
                offset += reader.length();
                addToIndex(offset, reader.position());
                end = offset;
            }
            size = warning == null ? fileSize : reader.position();
        } finally {
            reader.close();
        }
        if (warning != null) {
            try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
                channel.truncate(size);
            }
        }
        return warning;
    }

    /** Appends one block of at most {@link #MAX_BLOCK_BYTES} bytes. */
    void append(ByteBuf bytes, int index, int length, long offset) throws IOException {
        FileChannel channel = writeChannel;
        if (channel == null) {
            channel = OwnerOnly.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            writeChannel = channel;
            isAtEnd = false;
        }
        ByteBuffer[] content = bytes.nioBuffers(index, length);
        int sum = checksum(crc, header, offset, length, content);
        header.clear();
        header.putInt(length).putInt(sum).flip();
        ByteBuffer[] block = new ByteBuffer[content.length + 1];
        block[0] = header;
        System.arraycopy(content, 0, block, 1, content.length);
        long position = size;
        try {
            if (!isAtEnd) {
                channel.position(position);
            }
            isAtEnd = false;
            for (long left = BLOCK_HEADER_BYTES + (long) length; left > 0; ) {
                left -= channel.write(block);
            }
        } catch (IOException e) {
            truncate(channel, position, e);
            throw e;
        }
        isAtEnd = true;
        addToIndex(offset, position);
        size = position + BLOCK_HEADER_BYTES + length;
        end = offset + length;
    }

    /** Truncates a partly written block, which would waste space on a full disk. */
    private static void truncate(FileChannel channel, long position, IOException cause) {
        try {
            channel.truncate(position);
        } catch (IOException e) {
            cause.addSuppressed(e);
        }
    }

    static int checksum(CRC32C crc, ByteBuffer scratch, long offset, int length, ByteBuffer... content) {
        crc.reset();
        crc.update(scratch.clear().putLong(offset).flip());
        crc.update(scratch.clear().putInt(length).flip());
        for (ByteBuffer part : content) {
            crc.update(part.duplicate());
        }
        return (int) crc.getValue();
    }

    private synchronized void addToIndex(long offset, long position) {
        if (sparseIndex.isEmpty() || position - sparseIndex.getLast().position() >= INDEX_INTERVAL_BYTES) {
            sparseIndex.add(new IndexEntry(offset, position));
        }
    }

    /** The last indexed block that begins at or before the offset. */
    synchronized IndexEntry floorIndexEntry(long offset) {
        int i = sparseIndex.size() - 1;
        while (i > 0 && sparseIndex.get(i).offset() > offset) {
            i--;
        }
        return sparseIndex.get(i);
    }

    void close() throws IOException {
        if (writeChannel != null) {
            writeChannel.close();
            writeChannel = null;
        }
    }
}
