package dev.lockstep.sync.verify;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The elements of a list, each named by its place, or the members of a sorted set with their scores: by ranges of ranks. */
final class OrderedContent extends Content {

    private final boolean sortedSet;
    private boolean more = true;

    /** The first rank that was not asked for. */
    private long from;

    OrderedContent(byte[] key, boolean sortedSet, Size size, ElementHasher hasher) {
        super(key, size, hasher);
        this.sortedSet = sortedSet;
    }

    @Override
    List<ReadCommand> next(Allowance allowed) {
        if (!more) {
            return List.of();
        }
        more = false; // unless the last page is full
        Size size = size();
        if (from == 0 && size.isSmall()) {
            return List.of(range(0, -1, size));
        }
        List<ReadCommand> commands = new ArrayList<>();
        for (long pages = Math.min(allowed.pages(), size.pagesFrom(from)); pages > 0; pages--) {
            commands.add(range(from, from + size.page() - 1, size));
            from += size.page();
        }
        return commands;
    }

    private ReadCommand range(long first, long last, Size size) {
        StreamedReply.Tokens page = (bytes, depth, index) -> take(bytes, first, index);
        return (sortedSet
                        ? ReadCommand.of(page, "ZRANGE", key, first, last, "WITHSCORES")
                        : ReadCommand.of(page, "LRANGE", key, first, last))
                .expecting(size.bytesOf(1));
    }

    private void take(@Nullable ByteBuffer bytes, long first, int index) {
        if (bytes == null) {
            return;
        }
        long rank = first + (sortedSet ? index / 2 : index);
        if (!sortedSet) {
            hasher.position(rank).body(bytes);
        } else if (index % 2 == 0) {
            hasher.name(bytes);
            return; // its score follows
        } else {
            hasher.body(Double.doubleToLongBits(score(ReadConnection.text(bytes))));
        }
        hasher.end(Part.VALUE);
        more = rank + 1 == from;
        elementsRead++;
    }

    /** Parses a score, since servers of different versions print the same one with more or fewer digits. */
    private static double score(String text) {
        return switch (text) {
            case "inf" -> Double.POSITIVE_INFINITY;
            case "-inf" -> Double.NEGATIVE_INFINITY;
            default -> Double.parseDouble(text);
        };
    }
}
