package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * One string within an RDB value, such as a list element. It is decoded only on demand, and a large one stays in the snapshot until then.
 * Immutable.
 */
sealed interface LazyString {

    /** The most bytes of one string that are held in memory. */
    int MAX_BYTES = 64 << 20;

    void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException;

    /** @throws OperatorNeededException if it has more than {@link #MAX_BYTES} */
    byte[] bytes() throws IOException, InterruptedException;

    static LazyString of(byte[] plain) {
        return new Plain(plain);
    }

    /** The string at the cursor of a window over {@code source}. */
    static LazyString read(RdbWindow window, SnapshotBytes source) throws IOException, InterruptedException {
        long from = window.position();
        window.pin(); // keeps the following bytes in the window's buffer, if they fit
        window.skipString();
        if (window.pinnedIndex() < 0) { // they did not, so they will be read from the source again
            return new Encoded(source, from, window.position());
        }
        byte[] buffered = Arrays.copyOfRange(window.data(), window.pinnedIndex(), window.index());
        return new Encoded(SnapshotBytes.of(buffered, 0, buffered.length), 0, buffered.length);
    }

    /** The bytes themselves. */
    final class Plain implements LazyString {
        private final byte[] bytes;

        private Plain(byte[] bytes) {
            this.bytes = bytes;
        }

        @Override
        public void writeTo(PayloadOutput out) throws InterruptedException, RetryLaterException {
            out.writeLength(bytes.length);
            out.writeBytes(bytes);
        }

        @Override
        public byte[] bytes() {
            return bytes;
        }
    }

    /** As the server wrote it: with its length, as a number, or compressed. */
    record Encoded(SnapshotBytes source, long from, long to) implements LazyString {
        /** Its content, without a limit on the length. It must not be stored as a number. */
        DecodedString decoded() throws IOException, InterruptedException {
            return DecodedString.of(source.slice(from, to), to - from);
        }

        @Override
        public void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
            out.copy(source, from, to);
        }

        @Override
        public byte[] bytes() throws IOException, InterruptedException {
            if (to - from <= MAX_BYTES) {
                ByteBuffer encoded = ByteBuffer.allocate((int) (to - from));
                source.readFully(from, encoded);
                RdbString string = new RdbString();
                if (string.read(encoded.array(), 0, encoded.capacity(), MAX_BYTES)) {
                    return string.copy();
                }
            }
            throw new OperatorNeededException("part of the value is larger than " + (MAX_BYTES >> 20)
                    + " MB, the most that Lockstep can decompress at once. Leave the key out with --exclude, or copy to a"
                    + " server that accepts the value without conversion.");
        }
    }
}
