package dev.lockstep.sync.verify;

import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The elements of a list, each named by its place, or the members of a sorted set with their scores: by ranges of ranks. */
final class OrderedContent extends Content {

    private final boolean sortedSet;
    private boolean more = true;

    /** The rank at which the present page ends; -1 if it has all elements. */
    private long last;

    OrderedContent(byte[] key, boolean sortedSet, Size size, ElementHasher hasher) {
        super(key, size, hasher);
        this.sortedSet = sortedSet;
    }

    @Override
    List<ReadCommand> next() {
        if (!more) {
            return List.of();
        }
        more = false; // unless a full page comes
        last = size.isSmall() ? -1 : elementsRead + size.page() - 1;
        return List.of(
                sortedSet
                        ? ReadCommand.of(this::take, "ZRANGE", key, elementsRead, last, "WITHSCORES")
                        : ReadCommand.of(this::take, "LRANGE", key, elementsRead, last));
    }

    private void take(@Nullable ByteBuffer bytes, int depth, int index) {
        if (bytes == null) {
            return;
        }
        if (!sortedSet) {
            hasher.position(elementsRead).body(bytes);
        } else if (index % 2 == 0) {
            hasher.name(bytes);
            return; // its score follows
        } else {
            hasher.body(Double.doubleToLongBits(score(ReadConnection.text(bytes))));
        }
        hasher.end(Part.VALUE);
        more = elementsRead == last;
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
