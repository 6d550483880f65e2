package dev.lockstep.format.internal.rdb;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** A buffer of bounded size that slides over a snapshot, to read lengths and skip values. Waits for bytes to arrive. Not thread-safe. */
final class RdbWindow {

    /* Two rules keep a corrupt snapshot from doing harm. No byte is interpreted before it is in the buffer: everything is read through
     * ensureAvailable(), and a snapshot that ends too early is reported with its position. And nothing is ever allocated by a length that
     * was read: the bytes are either skipped through this buffer, or bounded by the caller.
     *
     * A pin keeps the bytes from its position on while the cursor advances, so that a small value can be copied from here once its end is
     * known. The buffer grows for it, up to its bound. A value that outgrows that loses its pin, and is read from the snapshot a second
     * time. */
    private static final int MIN_BYTES = 64;

    private static final int MAX_VALUE_WINDOW_BYTES = 64 << 10;

    /** Limits each read, because the JDK reads through a direct buffer of the same size, which it keeps for the thread's lifetime. */
    private static final int READ_BYTES = 64 << 10;

    private final SnapshotBytes snapshot;
    private final int maxBytes;
    private byte[] buffer;
    private ByteBuffer view;
    private final boolean computesChecksum;
    /** Where in the snapshot the buffer begins. */
    private long base;
    /** The read index in the buffer. */
    private int cursor;

    /** The end of the valid bytes in the buffer. */
    private int limit;

    private int pin = -1;
    /** The checksum of the snapshot up to {@code checksumIndex}. */
    private long checksum;

    private int checksumIndex;

    private final RestoreCost cost = new RestoreCost();
    private LongListpackListener longListpackListener = (from, to) -> {};

    /** Learns the bounds of each skipped listpack that is so long that releases may disagree on its encoding ({@link BacklenForm}). */
    interface LongListpackListener {
        void onSkipped(long from, long to) throws IOException, InterruptedException;
    }

    RdbWindow(SnapshotBytes snapshot, int size, boolean computesChecksum) {
        if (size < MIN_BYTES) {
            throw new IllegalArgumentException(
                    "The window size must be at least " + MIN_BYTES + " bytes, but was " + size);
        }
        this.snapshot = snapshot;
        this.maxBytes = size;
        this.buffer = new byte[Math.min(size, 2 * READ_BYTES)];
        this.view = ByteBuffer.wrap(buffer);
        this.computesChecksum = computesChecksum;
    }

    /** Creates a window for reading a single value of the given length. */
    static RdbWindow over(SnapshotBytes value, long length) {
        int size = (int) Math.min(MAX_VALUE_WINDOW_BYTES, MIN_BYTES + length);
        return new RdbWindow(value, size, /* computesChecksum= */ false);
    }

    /** The cursor's position in the snapshot. */
    long position() {
        return base + cursor;
    }

    /** The buffer, which must not be changed. */
    byte[] data() {
        return buffer;
    }

    /** Estimates the cost of a RESTORE from the strings that {@link #skipString} has passed since the caller reset it. */
    RestoreCost cost() {
        return cost;
    }

    void setLongListpackListener(LongListpackListener listener) {
        longListpackListener = listener;
    }

    int index() {
        return cursor;
    }

    /** Holds the bytes from the cursor on for as long as they fit. */
    void pin() {
        pin = cursor;
    }

    /** Where the pinned bytes begin in the buffer; -1 if there is no pin, or the bytes no longer fit. */
    int pinnedIndex() {
        return pin;
    }

    /** Extends the checksum to the cursor, and returns it. */
    long checksum() {
        checksum = Crc64.update(checksum, buffer, checksumIndex, cursor - checksumIndex);
        checksumIndex = cursor;
        return checksum;
    }

    int readUnsignedByte() throws IOException, InterruptedException {
        if (cursor == limit) {
            fill(1);
        }
        return buffer[cursor++] & 0xff;
    }

    long readLongLE() throws IOException, InterruptedException {
        ensureAvailable(8);
        cursor += 8;
        return Long.reverseBytes(view.getLong(cursor - 8));
    }

    int readIntLE() throws IOException, InterruptedException {
        ensureAvailable(4);
        cursor += 4;
        return Integer.reverseBytes(view.getInt(cursor - 4));
    }

    /** Reads a number in the RDB length encoding: 6 bits in one byte, 14 bits in two, or 32 or 64 bits after the byte 0x80 or 0x81. */
    long readLength() throws IOException, InterruptedException {
        return readLength(readUnsignedByte());
    }

    /** The same, after the number's first byte. */
    long readLength(int first) throws IOException, InterruptedException {
        if (first < 0x40) {
            return first;
        } else if (first < 0x80) {
            return (first - 0x40) * 256L + readUnsignedByte();
        } else if (first == 0x80) {
            ensureAvailable(4);
            cursor += 4;
            return view.getInt(cursor - 4) & 0xffff_ffffL;
        } else if (first == 0x81) {
            ensureAvailable(8);
            cursor += 8;
            return view.getLong(cursor - 8);
        }
        cursor--; // so that the message has the position of this byte
        throw corruption("invalid length encoding " + first);
    }

    /** Reads a length-encoded number that must not be negative. */
    long readCount() throws IOException, InterruptedException {
        return requireNonNegative(readLength());
    }

    private long requireNonNegative(long number) {
        if (number < 0) {
            throw corruption("length or count " + Long.toUnsignedString(number) + " is out of range");
        }
        return number;
    }

    void skip(long bytes) throws IOException, InterruptedException {
        long left = bytes;
        while (left > limit - cursor) {
            left -= limit - cursor;
            cursor = limit;
            fill(1);
        }
        cursor += (int) left;
    }

    /** Skips a string in any encoding (raw, an integer of 1, 2 or 4 bytes, or LZF). Returns its decoded length; 0 for an integer. */
    long skipString() throws IOException, InterruptedException {
        int first = readUnsignedByte();
        long storedBytes;
        long decodedBytes;
        if (first < RdbString.FIRST_INTEGER) {
            storedBytes = requireNonNegative(readLength(first));
            decodedBytes = storedBytes;
        } else if (first < RdbString.COMPRESSED) {
            storedBytes = 1L << (first - RdbString.FIRST_INTEGER);
            decodedBytes = 0;
        } else if (first == RdbString.COMPRESSED) {
            storedBytes = readCount();
            decodedBytes = readCount();
        } else {
            cursor--;
            throw corruption("invalid string encoding " + first);
        }
        cost.addString(decodedBytes);
        skip(storedBytes);
        return decodedBytes;
    }

    void skipListpack() throws IOException, InterruptedException {
        long from = position();
        if (skipString() >= BacklenForm.MIN_AMBIGUOUS_BYTES) {
            longListpackListener.onSkipped(from, position());
        }
    }

    private void ensureAvailable(int bytes) throws IOException, InterruptedException {
        if (limit - cursor < bytes) {
            fill(bytes);
        }
    }

    private void fill(int bytes) throws IOException, InterruptedException {
        makeRoom(bytes);
        while (limit - cursor < bytes) {
            view.limit(Math.min(buffer.length, limit + READ_BYTES)).position(limit);
            int read = snapshot.read(base + limit, view);
            view.clear();
            if (read < 0) {
                throw new RdbDamageException("unexpected end of the snapshot at byte " + (base + limit));
            }
            if (read == 0) {
                throw new IllegalStateException(
                        "Snapshot read returned neither data nor end of file at byte " + (base + limit));
            }
            limit += read;
        }
    }

    /**
     * If less than half of the buffer is free, discards the bytes before the pin, or before the cursor if there is no pin. For a large
     * pinned value it first grows the buffer, or drops the pin.
     */
    private void makeRoom(int bytes) {
        if (buffer.length - limit >= buffer.length / 2) {
            return;
        }
        int pinnedBytes = cursor - pin + bytes; // has a meaning only if there is a pin
        if (pin >= 0 && pinnedBytes > buffer.length / 2 && buffer.length < maxBytes) {
            buffer = Arrays.copyOf(buffer, (int) Math.min(maxBytes, 2L * buffer.length));
            view = ByteBuffer.wrap(buffer);
        }
        if (pin >= 0 && pinnedBytes > buffer.length) {
            pin = -1;
        }
        int from = pin >= 0 ? pin : cursor;
        if (from == 0) {
            return;
        }
        if (computesChecksum) {
            checksum(); // takes in the bytes before they are discarded
        }
        System.arraycopy(buffer, from, buffer, 0, limit - from);
        base += from;
        cursor -= from;
        limit -= from;
        pin = pin >= 0 ? 0 : -1;
        checksumIndex = cursor;
    }

    private RdbDamageException corruption(String problem) {
        return new RdbDamageException(problem + " at byte " + position());
    }
}
