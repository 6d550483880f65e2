package dev.lockstep.sync.verify;

import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The DUMP of a value of an unknown type. Equal dumps prove equal values; different dumps prove nothing. */
final class OpaqueContent implements Content {

    /** The largest value that is read. */
    static final long MOST_BYTES = 64 << 20;

    /** The version and the checksum at the end of a serialised form. */
    private static final int FOOTER_BYTES = 10;

    private final byte[] key;
    private final Size size;
    private final ElementHasher hasher;
    private boolean asked;

    OpaqueContent(byte[] key, Size size, ElementHasher hasher) {
        this.key = key;
        this.size = size;
        this.hasher = hasher;
    }

    @Override
    public List<ReadCommand> next() {
        if (asked) {
            return List.of();
        }
        asked = true;
        return List.of(ReadCommand.of(this::take, "DUMP", key));
    }

    private void take(@Nullable ByteBuffer bytes, int depth, int index) {
        if (bytes != null && bytes.remaining() > FOOTER_BYTES) {
            ByteBuffer payload = bytes.duplicate();
            payload.limit(payload.limit() - FOOTER_BYTES);
            hasher.position(0).body(payload).end(Part.VALUE);
        }
    }

    @Override
    public long elementsRead() {
        return asked ? 1 : 0;
    }

    @Override
    public long expectedBytes() {
        return size.bytes();
    }
}
