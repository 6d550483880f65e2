package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** One string of a value. It is decoded only on demand, and a large one stays in the snapshot until then. Immutable. */
sealed interface Piece {

    /** The most bytes of one string that are held in memory. */
    int MOST_BYTES = 64 << 20;

    /** Writes it as a string of a payload. */
    void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException;

    /** @throws OperatorNeededException if it has more than {@link #MOST_BYTES} */
    byte[] bytes() throws IOException, InterruptedException;

    static Piece of(byte[] plain) {
        return new Plain(plain);
    }

    /** The string at the cursor of a window over {@code source}. */
    static Piece read(RdbWindow window, SnapshotBytes source) throws IOException, InterruptedException {
        long from = window.position();
        window.pin();
        window.skipString();
        if (window.pinned() < 0) {
            return new Encoded(source, from, window.position());
        }
        byte[] held = Arrays.copyOfRange(window.data(), window.pinned(), window.index());
        return new Encoded(SnapshotBytes.of(held, 0, held.length), 0, held.length);
    }

    /** The bytes themselves. */
    final class Plain implements Piece {
        private final byte[] bytes;

        private Plain(byte[] bytes) {
            this.bytes = bytes;
        }

        @Override
        public void writeTo(PayloadOutput out) throws InterruptedException, RetryLaterException {
            out.number(bytes.length);
            out.bytes(bytes);
        }

        @Override
        public byte[] bytes() {
            return bytes;
        }
    }

    /** As the server wrote it: with its length, as a number, or compressed. */
    record Encoded(SnapshotBytes source, long from, long to) implements Piece {
        @Override
        public void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
            out.copy(source, from, to);
        }

        @Override
        public byte[] bytes() throws IOException, InterruptedException {
            if (to - from <= MOST_BYTES) {
                ByteBuffer encoded = ByteBuffer.allocate((int) (to - from));
                source.fill(from, encoded);
                RdbString string = new RdbString();
                if (string.read(encoded.array(), 0, encoded.capacity(), MOST_BYTES)) {
                    return string.copy();
                }
            }
            throw new OperatorNeededException("one part of the value has more than the " + (MOST_BYTES >> 20)
                    + " MB that sync unpacks at once. Leave the key out with --exclude, or copy to a server that takes"
                    + " the value as it is.");
        }
    }
}
