package dev.lockstep.format.internal.rdb;

import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The content of a raw or compressed RDB string of any length, which is read from its snapshot on demand. Immutable.
 *
 * @param stored the bytes after the string's header
 * @param length the length of the content
 */
record DecodedString(SnapshotBytes stored, boolean isCompressed, long length) {

    /** @param encoded a whole string with its header, which must not be stored as an integer */
    static DecodedString of(SnapshotBytes encoded, long encodedBytes) throws IOException, InterruptedException {
        RdbWindow header = RdbWindow.over(encoded, 0);
        int first = header.readUnsignedByte();
        boolean isCompressed = first == RdbString.COMPRESSED;
        long storedBytes = isCompressed ? header.readCount() : header.readLength(first);
        long length = isCompressed ? header.readCount() : storedBytes;
        if (length > Lzf.MAX_COMPRESSION_RATIO * storedBytes) {
            throw Lzf.damage(length);
        }
        return new DecodedString(encoded.slice(header.position(), encodedBytes), isCompressed, length);
    }

    /** The content. Each read must begin at or after the end of the previous one. */
    SnapshotBytes open() {
        return isCompressed ? Lzf.decompressing(stored, length) : stored;
    }

    /** The first bytes of the content. */
    byte[] read(int bytes) throws IOException, InterruptedException {
        byte[] content = new byte[bytes];
        open().readFully(0, ByteBuffer.wrap(content));
        return content;
    }
}
