package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.sync.internal.verify.side.ContentSize;
import dev.lockstep.sync.internal.verify.side.ReadCommand;
import dev.lockstep.sync.verify.Part;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads a string with GETRANGE, and hashes each range together with its start offset. */
public final class StringContentReader extends ContentReader {

    public static final int FIRST_BYTES = 16 << 10;

    /** The string's length is unknown, so one round trip requests at most this multiple of the bytes read so far. */
    private static final int GROWTH = 16;

    /** The first byte that was not asked for. */
    private long nextOffset;

    StringContentReader(byte[] key, ElementHasher hasher) {
        super(key, ContentSize.NONE, hasher);
    }

    @Override
    List<ReadCommand> nextCommands(ReadBudget budget) {
        if (nextOffset == 0) {
            return List.of(range(FIRST_BYTES).expecting(budget.expectedStringBytes()));
        }
        // elementsRead counts bytes here. Fewer than requested means that the string has ended.
        if (elementsRead < nextOffset) {
            return List.of();
        }
        List<ReadCommand> commands = new ArrayList<>();
        for (long pages = Math.min(budget.pages(), nextOffset * GROWTH / ContentSize.PAGE_BYTES); pages > 0; pages--) {
            commands.add(range(ContentSize.PAGE_BYTES).expecting(ContentSize.PAGE_BYTES));
        }
        return Collections.unmodifiableList(commands);
    }

    private ReadCommand range(int length) {
        long first = nextOffset;
        nextOffset += length;
        return ReadCommand.of((bytes, _, _) -> onRange(bytes, first), "GETRANGE", key, first, nextOffset - 1);
    }

    private void onRange(@Nullable ByteBuffer bytes, long first) {
        if (bytes != null && bytes.hasRemaining()) {
            elementsRead += bytes.remaining();
            hasher.position(first).body(bytes).end(Part.VALUE);
        }
    }

    @Override
    ContentSize size() {
        return new ContentSize(elementsRead, elementsRead, false);
    }
}
