package dev.lockstep.sync.verify;

import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Plans the pages in which a Redis stream's entries, or a group's pending entries, are read: it tracks the ID ranges that are still unread.
 * Not thread-safe.
 */
final class IdRanges {
    /* A page begins where the one before has ended, which only its reply tells. But ranges that do not overlap can be read side by side.
     * So after the first page the rest is cut into ranges of about a page, and a range that fills a page is continued, or cut again. All bounds
     * are inclusive, since Redis before 6.2 knows no other. */

    private static final int SEQUENCE_BITS = 64;
    private static final BigInteger HIGHEST =
            BigInteger.ONE.shiftLeft(2 * SEQUENCE_BITS).subtract(BigInteger.ONE);

    /**
     * The IDs from one to another, each as a number of 128 bits.
     *
     * @param pageWidth how far the IDs of the page before it lay apart; 0 if there was none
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
    private @Nullable String newest;

    /** Notes the highest ID that is expected. Higher ones are read too, but their range is not cut. */
    void expectUpTo(String id) {
        newest = id;
    }

    /** Notes that a range has filled a page, with the IDs from the first to the last. */
    void continueAfter(Range range, String first, String last) {
        BigInteger end = parseId(last);
        if (end.compareTo(range.to()) < 0) {
            unreadRanges.add(new Range(end.add(BigInteger.ONE), range.to(), end.subtract(parseId(first))));
        }
    }

    /**
     * The ranges to ask for, a page of each; none if all is read.
     *
     * @param pagesLeft about how many pages are unread
     * @param maxRanges how many ranges may be asked for
     */
    List<Range> take(long pagesLeft, int maxRanges) {
        List<Range> first = unreadRanges.subList(0, Math.min(maxRanges, unreadRanges.size()));
        // Ranges of half a page seldom need another round.
        int pieces = (int) Math.max(1, Math.min(maxRanges, 2 * pagesLeft) / Math.max(1, first.size()));
        List<Range> taken = new ArrayList<>();
        first.forEach(range -> split(range, pieces, taken));
        first.clear();
        return taken;
    }

    private void split(Range range, int pieces, List<Range> into) {
        BigInteger from = range.from();
        if (pieces > 1 && newest != null) {
            // If the IDs have a long gap, equal pieces would all but one lie in it.
            BigInteger width = range.to()
                    .min(parseId(newest))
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
