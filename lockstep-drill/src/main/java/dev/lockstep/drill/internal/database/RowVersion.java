package dev.lockstep.drill.internal.database;

import java.io.Serializable;
import org.jspecify.annotations.Nullable;

/**
 * The value of a row in a drill's database and in its cache: its version number, and the transaction that wrote it.
 *
 * @param number grows by one with each commit of the row
 * @param writer the ID of the writing transaction. It distinguishes a rolled-back version from the committed version with the same number
 */
record RowVersion(long number, long writer) implements Serializable {

    /** The value of a row that was never changed. */
    static final RowVersion FIRST = new RowVersion(1, 0);

    /** Nothing at all, or a text that no row has ever had. */
    static final RowVersion NONE = new RowVersion(-1, -1);

    /** Ignores what follows a space: the {@linkplain ItemLoader#origin origin} of the value. */
    static RowVersion parse(@Nullable String text) {
        String[] parts = text == null ? new String[0] : text.split(" ", 2)[0].split("/", -1);
        try {
            return parts.length == 2 ? new RowVersion(Long.parseLong(parts[0]), Long.parseLong(parts[1])) : NONE;
        } catch (NumberFormatException _) {
            return NONE;
        }
    }

    String text() {
        return number + "/" + writer;
    }

    @Override
    public String toString() {
        return equals(NONE) ? "nothing" : "version " + number + " (transaction " + writer + ")";
    }
}
