package dev.lockstep.sync.internal.transfer.spool;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Reads one segment file of a buffered replication stream block by block. A block is a length (4 bytes), a checksum (4 bytes) and the
 * content. An offset is a replication offset, and a position is a location in the file. Confined to one thread.
 */
final class SegmentReader {
    /* Blocks are read through a window, a buffer with a part of the file, which saves most system calls when they are small. It never
     * extends beyond the segment's known size, since bytes after that may be half written. */

    private static final int WINDOW_BYTES = 2 * (StreamSegment.MAX_BLOCK_BYTES + StreamSegment.BLOCK_HEADER_BYTES);

    final StreamSegment segment;
    private final FileChannel channel;
    private final ByteBuffer window = ByteBuffer.allocateDirect(WINDOW_BYTES).limit(0);
    private final ByteBuffer scratch = ByteBuffer.allocate(StreamSegment.BLOCK_HEADER_BYTES);
    private final CRC32C crc = new CRC32C();
    /** The file position of the window's first byte. */
    private long windowPosition;

    private long position;

    // The current block. Its offset is -1 if there is none.
    private long blockOffset = -1;
    private int blockLength;
    private int blockStartInWindow;

    SegmentReader(StreamSegment segment) throws IOException {
        this.segment = segment;
        this.channel = FileChannel.open(segment.file, StandardOpenOption.READ);
    }

    /** The position in the file after the current block. */
    long position() {
        return position;
    }

    /** Whether there is a current block, and the next one begins at this offset. */
    boolean endsAt(long offset) {
        return blockOffset >= 0 && blockOffset + blockLength == offset;
    }

    int length() {
        return blockLength;
    }

    /** Whether the block has the byte after this offset. */
    boolean has(long offset) {
        return blockOffset >= 0 && offset >= blockOffset && offset < blockOffset + blockLength;
    }

    /** Moves to the block at this position in the file. */
    void seek(long newPosition) {
        position = newPosition;
        blockOffset = -1;
        blockLength = 0;
    }

    /**
     * Reads the next block, which must begin at this offset.
     *
     * @return null on success; otherwise a description of the corruption, and the reader stays where it was
     */
    @Nullable
    String advance(long offset) throws IOException {
        if (!fill(StreamSegment.BLOCK_HEADER_BYTES)) {
            return "truncated block";
        }
        int index = (int) (position - windowPosition);
        int length = window.getInt(index);
        int expectedChecksum = window.getInt(index + Integer.BYTES);
        if (length < 1 || length > StreamSegment.MAX_BLOCK_BYTES) {
            return "invalid block length " + length;
        }
        if (!fill(StreamSegment.BLOCK_HEADER_BYTES + length)) {
            return "truncated block";
        }
        index = (int) (position - windowPosition) + StreamSegment.BLOCK_HEADER_BYTES;
        if (StreamSegment.checksum(crc, scratch, offset, length, window.slice(index, length)) != expectedChecksum) {
            return "block checksum mismatch";
        }
        blockOffset = offset;
        blockLength = length;
        blockStartInWindow = index;
        position += StreamSegment.BLOCK_HEADER_BYTES + (long) length;
        return null;
    }

    /** Copies the current block's bytes from this offset on, as many as fit. Returns their number. */
    int copy(long offset, ByteBuffer into) {
        int skip = (int) (offset - blockOffset);
        int count = Math.min(blockLength - skip, into.remaining());
        into.put(into.position(), window, blockStartInWindow + skip, count);
        into.position(into.position() + count);
        return count;
    }

    /** Ensures that the window holds this many bytes from the current position on. Returns false if the file is too short. */
    private boolean fill(int bytes) throws IOException {
        if (position >= windowPosition && position + bytes <= windowPosition + window.limit()) {
            return true;
        }
        long available = segment.size() - position;
        if (available < bytes) {
            return false;
        }
        window.clear().limit((int) Math.min(available, WINDOW_BYTES));
        windowPosition = position;
        while (window.hasRemaining() && channel.read(window, windowPosition + window.position()) > 0) {
            // until it is full or the file ends
        }
        window.flip();
        return window.limit() >= bytes;
    }

    void close() throws IOException {
        channel.close();
    }
}
