package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** Measures the strings of a stored value, from which its size in a server follows. */
public final class ValueSize {

    /** Of a 64-bit integer, with its sign. */
    private static final int MAX_INTEGER_LENGTH = 20;

    private static final int MAX_HEADER_BYTES = 19;
    private static final int MAX_HASHED_BYTES = 1 << 20;

    /** A string, of which only the length matters, and whether a server may store it as a number. */
    public record Text(long length, boolean isInteger) {
        public static final Text NONE = new Text(0, false);

        public static Text of(ByteBuffer bytes) {
            int length = bytes.remaining();
            boolean isInteger = length > 0 && length <= MAX_INTEGER_LENGTH;
            for (int i = 0; i < length && isInteger; i++) {
                byte next = bytes.get(bytes.position() + i);
                isInteger = (next >= '0' && next <= '9') || (next == '-' && i == 0);
            }
            return new Text(length, isInteger);
        }
    }

    /** Gets each element. A string has one, and a stream's entries all get their average length. */
    public interface Receiver {
        /**
         * @param hash of the name of a field or a member
         * @param value of a field, or a score; otherwise {@link Text#NONE}
         */
        void element(int hash, Text name, Text value);
    }

    private ValueSize() {}

    public static int hashOf(ByteBuffer name) {
        CRC32C hash = new CRC32C();
        if (name.remaining() <= MAX_HASHED_BYTES) {
            hash.update(name.duplicate());
        }
        return (int) hash.getValue();
    }

    /** Returns the bytes of the payload that belong to no element, as those of a stream's groups do. */
    static long measure(StoredValue value, RdbType.Family family, Receiver receiver)
            throws IOException, RetryLaterException, InterruptedException {
        try {
            switch (family) {
                case STRING ->
                    receiver.element(0, textOf(new Piece.Encoded(value.bytes(), 0, value.length())), Text.NONE);
                case LIST -> Elements.of(value, (name, none, expireAt) -> receiver.element(0, textOf(name), Text.NONE));
                case SET, SORTED_SET, HASH -> Elements.of(value, (name, its, expireAt) -> member(name, its, receiver));
                case STREAM -> {
                    return measureStream(value, receiver);
                }
                case OTHER -> {
                    return value.length();
                }
            }
        } catch (OperatorNeededException | RdbDamageException e) {
            // What was read so far is a lower bound too, and the target judges the value itself.
        }
        return 0;
    }

    private static void member(Piece name, @Nullable Piece value, Receiver receiver)
            throws IOException, InterruptedException {
        Text ofValue = value == null ? Text.NONE : textOf(value);
        if (length(name) > MAX_HASHED_BYTES) {
            receiver.element(0, textOf(name), ofValue);
        } else {
            ByteBuffer bytes = ByteBuffer.wrap(name.bytes());
            receiver.element(hashOf(bytes), Text.of(bytes), ofValue);
        }
    }

    /** A server keeps the nodes of a stream as they are. */
    private static long measureStream(StoredValue value, Receiver receiver) throws IOException, InterruptedException {
        RdbWindow window = value.open();
        long bytes = 0;
        for (long left = window.count(); left > 0; left--) {
            window.skipString();
            bytes += length(Piece.read(window, value.bytes()));
        }
        long entries = Math.min(bytes, window.number());
        for (long i = 0; i < entries; i++) {
            receiver.element(0, new Text(bytes / entries, false), Text.NONE);
        }
        return value.length() - window.position();
    }

    private static Text textOf(Piece piece) throws IOException, InterruptedException {
        long length = length(piece);
        return length > MAX_INTEGER_LENGTH ? new Text(length, false) : Text.of(ByteBuffer.wrap(piece.bytes()));
    }

    /** Reads no more than the header of a string. */
    private static long length(Piece piece) throws IOException, InterruptedException {
        if (!(piece instanceof Piece.Encoded encoded)) {
            return piece.bytes().length;
        }
        ByteBuffer header = ByteBuffer.allocate((int) Math.min(MAX_HEADER_BYTES, encoded.to() - encoded.from()));
        encoded.source().fill(encoded.from(), header);
        return RdbString.announcedLength(header.array());
    }
}
