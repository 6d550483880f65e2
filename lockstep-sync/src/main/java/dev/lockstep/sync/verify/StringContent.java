package dev.lockstep.sync.verify;

import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The bytes of a string, by ranges. Each range is an element whose name is its place. */
final class StringContent extends Content {

    private static final int FIRST_BYTES = 16 << 10;
    private static final int USUAL_BYTES = 1 << 10;

    private int page = FIRST_BYTES;
    private boolean more = true;

    StringContent(byte[] key, Size size, ElementHasher hasher) {
        super(key, size, hasher);
    }

    @Override
    List<ReadCommand> next() {
        long last = elementsRead + page - 1;
        return more ? List.of(ReadCommand.of(this::take, "GETRANGE", key, elementsRead, last)) : List.of();
    }

    private void take(@Nullable ByteBuffer bytes, int depth, int index) {
        int length = bytes == null ? 0 : bytes.remaining();
        if (bytes != null && length > 0) {
            hasher.position(elementsRead).body(bytes).end(Part.VALUE);
        }
        more = length == page;
        elementsRead += length;
        page = Size.PAGE_BYTES;
    }

    @Override
    long expectedBytes() {
        return elementsRead == 0 ? USUAL_BYTES : Size.PAGE_BYTES;
    }
}
