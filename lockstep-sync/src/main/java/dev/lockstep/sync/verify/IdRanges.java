package dev.lockstep.sync.verify;

import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The ranges of a stream's IDs that are still to be read, of its entries or of a group's pending ones. Not thread-safe. */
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
            return from.signum() == 0 ? "-" : text(from);
        }

        String end() {
            return to.equals(HIGHEST) ? "+" : text(to);
        }
    }

    private final List<Range> open = new ArrayList<>(List.of(new Range(BigInteger.ZERO, HIGHEST, BigInteger.ZERO)));
    private @Nullable String newest;

    /** Notes the highest ID that is expected. Higher ones are read too, but their range is not cut. */
    void expectUpTo(String id) {
        newest = id;
    }

    /** Notes that a range has filled a page, with the IDs from the first to the last. */
    void continueAfter(Range range, String first, String last) {
        BigInteger end = number(last);
        if (end.compareTo(range.to()) < 0) {
            open.add(new Range(end.add(BigInteger.ONE), range.to(), end.subtract(number(first))));
        }
    }

    /**
     * The ranges to ask for, a page of each; none if all is read.
     *
     * @param pagesLeft about how many pages are unread
     * @param most how many ranges may be asked for
     */
    List<Range> take(long pagesLeft, int most) {
        List<Range> first = open.subList(0, Math.min(most, open.size()));
        // Ranges of half a page seldom need another round.
        int pieces = (int) Math.max(1, Math.min(most, 2 * pagesLeft) / Math.max(1, first.size()));
        List<Range> taken = new ArrayList<>();
        first.forEach(range -> cut(range, pieces, taken));
        first.clear();
        return taken;
    }

    private void cut(Range range, int pieces, List<Range> into) {
        BigInteger from = range.from();
        if (pieces > 1 && newest != null) {
            // If the IDs have a long gap, equal pieces would all but one lie in it.
            BigInteger width = range.to()
                    .min(number(newest))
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

    static BigInteger number(String id) {
        int dash = id.indexOf('-');
        return new BigInteger(id.substring(0, dash))
                .shiftLeft(SEQUENCE_BITS)
                .add(new BigInteger(id.substring(dash + 1)));
    }

    private static String text(BigInteger id) {
        return id.shiftRight(SEQUENCE_BITS) + "-" + Long.toUnsignedString(id.longValue());
    }
}
