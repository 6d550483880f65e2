package dev.lockstep.sync.verify;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The bytes of a string, by ranges. Each range is an element whose name is its place. */
final class StringContent extends Content {

    static final int FIRST_BYTES = 16 << 10;

    /** The length is not known, so a round asks for at most so many times the bytes that were read. */
    private static final int GROWTH = 16;

    /** The first byte that was not asked for. */
    private long from;

    StringContent(byte[] key, ElementHasher hasher) {
        super(key, Size.NONE, hasher);
    }

    @Override
    List<ReadCommand> next(Allowance allowed) {
        if (from == 0) {
            return List.of(range(FIRST_BYTES).expecting(allowed.usualString()));
        }
        if (elementsRead < from) {
            return List.of();
        }
        List<ReadCommand> commands = new ArrayList<>();
        for (long pages = Math.min(allowed.pages(), from * GROWTH / Size.PAGE_BYTES); pages > 0; pages--) {
            commands.add(range(Size.PAGE_BYTES).expecting(Size.PAGE_BYTES));
        }
        return commands;
    }

    private ReadCommand range(int length) {
        long first = from;
        from += length;
        return ReadCommand.of((bytes, depth, index) -> take(bytes, first), "GETRANGE", key, first, from - 1);
    }

    private void take(@Nullable ByteBuffer bytes, long first) {
        if (bytes != null && bytes.hasRemaining()) {
            elementsRead += bytes.remaining();
            hasher.position(first).body(bytes).end(Part.VALUE);
        }
    }

    @Override
    Size size() {
        return new Size(elementsRead, elementsRead, false);
    }
}
