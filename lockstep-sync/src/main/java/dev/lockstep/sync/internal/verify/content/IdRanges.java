package dev.lockstep.sync.internal.verify.content;

import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Plans the pages in which a Redis stream's entries, or a group's pending entries, are read: it tracks the ID ranges that are still unread.
 * Not thread-safe.
 */
final class IdRanges {
    /* Sequential paging costs one round trip per page, since a page starts after the last ID of the previous reply. Disjoint ranges can be
     * pipelined instead. So after the first page, the remaining IDs are split into ranges of about one page. If a range returns a full
     * page, its remainder becomes a new unread range. All bounds are inclusive, since Redis before 6.2 has no exclusive bounds. */

    private static final int SEQUENCE_BITS = 64;
    private static final BigInteger HIGHEST =
            BigInteger.ONE.shiftLeft(2 * SEQUENCE_BITS).subtract(BigInteger.ONE);

    /**
     * An inclusive range of stream IDs. An ID is a 128-bit number: the milliseconds, then the sequence.
     *
     * @param pageWidth the last ID minus the first ID of the preceding page; 0 if there was none
     */
    record Range(BigInteger from, BigInteger to, BigInteger pageWidth) {

        String start() {
            return from.signum() == 0 ? "-" : formatId(from);
        }

        String end() {
            return to.equals(HIGHEST) ? "+" : formatId(to);
        }
    }

    private final List<Range> unreadRanges =
            new ArrayList<>(List.of(new Range(BigInteger.ZERO, HIGHEST, BigInteger.ZERO)));
    private @Nullable String highestExpectedId;

    /** Notes the expected last ID, so that the range up to there can be split. The last piece still includes any higher IDs. */
    void expectUpTo(String id) {
        highestExpectedId = id;
    }

    /** Records that a range has returned a full page, with these first and last IDs, so that its remainder is still unread. */
    void continueAfter(Range range, String first, String last) {
        BigInteger end = parseId(last);
        if (end.compareTo(range.to()) < 0) {
            unreadRanges.add(new Range(end.add(BigInteger.ONE), range.to(), end.subtract(parseId(first))));
        }
    }

    /**
     * Removes and returns the next ranges to request, one page each; empty if everything was read.
     *
     * @param pagesLeft the estimated number of unread pages
     * @param maxRanges the maximum number of ranges to return
     */
    List<Range> take(long pagesLeft, int maxRanges) {
        List<Range> nextRanges = unreadRanges.subList(0, Math.min(maxRanges, unreadRanges.size()));
        // Aim at two pieces per page, since a piece of half a page seldom overflows and needs another round trip.
        long totalPieces = Math.min(maxRanges, 2 * pagesLeft);
        int pieces = (int) Math.max(1, totalPieces / Math.max(1, nextRanges.size()));
        List<Range> taken = new ArrayList<>();
        nextRanges.forEach(range -> split(range, pieces, taken));
        nextRanges.clear(); // removes them from unreadRanges
        return taken;
    }

    private void split(Range range, int pieces, List<Range> into) {
        BigInteger from = range.from();
        if (pieces > 1 && highestExpectedId != null) {
            // No piece is wider than the previous page, or a long gap in the IDs would leave almost all empty.
            BigInteger width = range.to()
                    .min(parseId(highestExpectedId))
                    .subtract(from)
                    .divide(BigInteger.valueOf(pieces))
                    .min(range.pageWidth());
            for (int piece = 1; piece < pieces && width.signum() > 0; piece++) {
                into.add(new Range(from, from.add(width).subtract(BigInteger.ONE), BigInteger.ZERO));
                from = from.add(width);
            }
        }
        into.add(new Range(from, range.to(), BigInteger.ZERO));
    }

    static BigInteger parseId(String id) {
        int dash = id.indexOf('-');
        return new BigInteger(id.substring(0, dash))
                .shiftLeft(SEQUENCE_BITS)
                .add(new BigInteger(id.substring(dash + 1)));
    }

    private static String formatId(BigInteger id) {
        return id.shiftRight(SEQUENCE_BITS) + "-" + Long.toUnsignedString(id.longValue());
    }
}
