package dev.lockstep.sync.verify;

import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The elements of a list, each named by its place. */
final class ListContent implements Content {

    private final byte[] key;
    private final Size size;
    private final ElementHasher hasher;
    private long at;
    private boolean more = true;

    ListContent(byte[] key, Size size, ElementHasher hasher) {
        this.key = key;
        this.size = size;
        this.hasher = hasher;
    }

    @Override
    public List<ReadCommand> next() {
        if (!more) {
            return List.of();
        }
        more = false; // unless a full page comes
        long last = size.isSmall() ? -1 : at + size.page() - 1;
        return List.of(ReadCommand.of((bytes, depth, index) -> take(bytes, last), "LRANGE", key, at, last));
    }

    private void take(@Nullable ByteBuffer bytes, long last) {
        if (bytes != null) {
            hasher.position(at).body(bytes).end(Part.VALUE);
            more = at == last;
            at++;
        }
    }

    @Override
    public long elementsRead() {
        return at;
    }

    @Override
    public long expectedBytes() {
        return size.expectedBytes();
    }
}
