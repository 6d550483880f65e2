package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.sync.internal.verify.side.ContentSize;
import dev.lockstep.sync.internal.verify.side.ReadCommand;
import dev.lockstep.sync.internal.verify.side.ReadConnection;
import dev.lockstep.sync.internal.verify.side.StreamedReply;
import dev.lockstep.sync.verify.Part;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads a list or a sorted set by ranges of ranks, and hashes each element with its index, or each member with its score. */
final class OrderedContentReader extends ContentReader {

    private final boolean sortedSet;
    private boolean hasMore = true;

    /** The first rank that was not asked for. */
    private long nextRank;

    private OrderedContentReader(byte[] key, boolean sortedSet, ContentSize size, ElementHasher hasher) {
        super(key, size, hasher);
        this.sortedSet = sortedSet;
    }

    static OrderedContentReader ofList(byte[] key, ContentSize size, ElementHasher hasher) {
        return new OrderedContentReader(key, /* sortedSet= */ false, size, hasher);
    }

    static OrderedContentReader ofSortedSet(byte[] key, ContentSize size, ElementHasher hasher) {
        return new OrderedContentReader(key, /* sortedSet= */ true, size, hasher);
    }

    @Override
    List<ReadCommand> nextCommands(ReadBudget budget) {
        if (!hasMore) {
            return List.of();
        }
        hasMore = false; // onElement sets it again if the last page is full
        ContentSize size = size();
        if (nextRank == 0 && size.isSmall()) {
            return List.of(range(0, -1, size));
        }
        List<ReadCommand> commands = new ArrayList<>();
        for (long pages = Math.min(budget.pages(), size.pagesFrom(nextRank)); pages > 0; pages--) {
            commands.add(range(nextRank, nextRank + size.elementsPerPage() - 1, size));
            nextRank += size.elementsPerPage();
        }
        return Collections.unmodifiableList(commands);
    }

    private ReadCommand range(long first, long last, ContentSize size) {
        StreamedReply.ReplyHandler page = (bytes, _, index) -> onElement(bytes, first, index);
        return (sortedSet
                        ? ReadCommand.of(page, "ZRANGE", key, first, last, "WITHSCORES")
                        : ReadCommand.of(page, "LRANGE", key, first, last))
                .expecting(size.bytesOf(1));
    }

    private void onElement(@Nullable ByteBuffer bytes, long first, int index) {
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
        // There may be more only if the last requested rank exists.
        hasMore = rank + 1 == nextRank;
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
