package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** Measures the strings in an RDB-encoded value, from which its memory usage in a server is estimated. */
public final class ValueSize {

    /** The most characters of a 64-bit integer, including its sign. */
    private static final int MAX_INTEGER_LENGTH = 20;

    private static final int MAX_HEADER_BYTES = 19;
    private static final int MAX_HASHED_BYTES = 1 << 20;

    /** A string's length, and whether a server may store the string as an integer. */
    public record StringSize(long length, boolean isInteger) {
        public static final StringSize NONE = new StringSize(0, false);

        public static StringSize of(ByteBuffer bytes) {
            int length = bytes.remaining();
            boolean isInteger = length > 0 && length <= MAX_INTEGER_LENGTH;
            for (int i = 0; i < length && isInteger; i++) {
                byte next = bytes.get(bytes.position() + i);
                isInteger = (next >= '0' && next <= '9') || (next == '-' && i == 0);
            }
            return new StringSize(length, isInteger);
        }
    }

    /** Receives the size of each element. A string counts as one element, and each entry of a stream has the average length. */
    public interface Receiver {
        /**
         * @param hash a hash code of the field name or member; 0 for other elements and for very long names
         * @param value the size of the field's value or the member's score; otherwise {@code StringSize.NONE}
         */
        void onElement(int hash, StringSize name, StringSize value);
    }

    private ValueSize() {}

    public static int hashOf(ByteBuffer name) {
        CRC32C hash = new CRC32C();
        if (name.remaining() <= MAX_HASHED_BYTES) {
            hash.update(name.duplicate());
        }
        return (int) hash.getValue();
    }

    /** Reports each element to the receiver. Returns the number of bytes that belong to no element, such as a stream's consumer groups. */
    static long measure(StoredValue value, RdbType.Family family, Receiver receiver)
            throws IOException, RetryLaterException, InterruptedException {
        try {
            switch (family) {
                case STRING ->
                    receiver.onElement(
                            0, sizeOf(new LazyString.Encoded(value.bytes(), 0, value.length())), StringSize.NONE);
                case LIST ->
                    ElementReader.forEach(
                            value,
                            (name, none, expireAtMillis) -> receiver.onElement(0, sizeOf(name), StringSize.NONE));
                case SET, SORTED_SET, HASH ->
                    ElementReader.forEach(
                            value, (name, valueOrScore, expireAtMillis) -> measureMember(name, valueOrScore, receiver));
                case STREAM -> {
                    return measureStream(value, receiver);
                }
                case OTHER -> {
                    return value.length();
                }
            }
        } catch (OperatorNeededException | RdbDamageException e) {
            // The elements measured so far are still a lower bound. The target will accept or refuse the value itself.
        }
        return 0;
    }

    private static void measureMember(LazyString name, @Nullable LazyString value, Receiver receiver)
            throws IOException, InterruptedException {
        StringSize valueSize = value == null ? StringSize.NONE : sizeOf(value);
        if (length(name) > MAX_HASHED_BYTES) {
            receiver.onElement(0, sizeOf(name), valueSize);
        } else {
            ByteBuffer bytes = ByteBuffer.wrap(name.bytes());
            receiver.onElement(hashOf(bytes), StringSize.of(bytes), valueSize);
        }
    }

    /** A server keeps a stream's listpack nodes in memory unchanged, so their total size is divided evenly among the entries. */
    private static long measureStream(StoredValue value, Receiver receiver) throws IOException, InterruptedException {
        RdbWindow window = value.open();
        long bytes = 0;
        for (long left = window.readCount(); left > 0; left--) {
            window.skipString(); // the node's first ID
            bytes += length(LazyString.read(window, value.bytes()));
        }
        long entries = Math.min(bytes, window.readLength()); // a corrupt count cannot prolong the loop
        for (long i = 0; i < entries; i++) {
            receiver.onElement(0, new StringSize(bytes / entries, false), StringSize.NONE);
        }
        return value.length() - window.position();
    }

    private static StringSize sizeOf(LazyString string) throws IOException, InterruptedException {
        long length = length(string);
        return length > MAX_INTEGER_LENGTH
                ? new StringSize(length, false)
                : StringSize.of(ByteBuffer.wrap(string.bytes()));
    }

    /** Returns the decoded length of a string, without reading more than its header from the snapshot. */
    private static long length(LazyString string) throws IOException, InterruptedException {
        if (!(string instanceof LazyString.Encoded encoded)) {
            return string.bytes().length;
        }
        ByteBuffer header = ByteBuffer.allocate((int) Math.min(MAX_HEADER_BYTES, encoded.to() - encoded.from()));
        encoded.source().readFully(encoded.from(), header);
        return RdbString.announcedLength(header.array());
    }
}
