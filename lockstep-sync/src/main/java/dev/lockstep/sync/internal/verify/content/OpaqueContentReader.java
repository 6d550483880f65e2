package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.sync.internal.verify.side.ContentSize;
import dev.lockstep.sync.internal.verify.side.ReadCommand;
import dev.lockstep.sync.verify.Part;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads and hashes the DUMP of a value of an unknown type. Equal dumps prove equal values; different dumps prove nothing. */
public final class OpaqueContentReader extends ContentReader {

    /** The largest value that is read. */
    static final long MAX_BYTES = 64 << 20;

    /** The version and the checksum at the end of a serialised form. */
    private static final int FOOTER_BYTES = 10;

    OpaqueContentReader(byte[] key, ContentSize size, ElementHasher hasher) {
        super(key, size, hasher);
    }

    @Override
    List<ReadCommand> nextCommands(ReadBudget budget) {
        if (elementsRead > 0) {
            return List.of();
        }
        elementsRead = 1;
        return List.of(ReadCommand.of(this::onPayload, "DUMP", key).expecting(size().bytes()));
    }

    private void onPayload(@Nullable ByteBuffer bytes, int depth, int index) {
        ByteBuffer body = withoutFooter(bytes);
        if (body != null) {
            hasher.position(0).body(body).end(Part.VALUE);
        }
    }

    /** The part of a reply to DUMP that does not depend on the server's RDB version; null if there is no such key. */
    public static @Nullable ByteBuffer withoutFooter(@Nullable ByteBuffer dump) {
        return dump == null || dump.remaining() <= FOOTER_BYTES
                ? null
                : dump.duplicate().limit(dump.limit() - FOOTER_BYTES);
    }
}
