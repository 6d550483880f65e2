package dev.lockstep.drill;

import dev.lockstep.drill.internal.report.Words;
import java.util.List;

/**
 * A way in which a cache and its database disagree. One occurrence against its promise makes a verdict INVALID.
 *
 * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
 */
public enum Disagreement {
    OLD_READ(
            "old reads",
            "old read",
            "A read got an older value than one that it had to see: its commit had ended before the read began."),
    LEFT_OLD(
            "keys left old",
            "key left old",
            "At the end, when everybody had been quiet for a moment, a read got an older value than it had to."),
    NEVER_COMMITTED(
            "reads of what was never committed",
            "read of what was never committed",
            "A read got a value that no transaction had committed.");

    private final String title;
    private final String singular;
    private final String meaning;

    Disagreement(String title, String singular, String meaning) {
        this.title = title;
        this.singular = singular;
        this.meaning = meaning;
    }

    /** A few words for a table, such as {@code old reads}. */
    public String title() {
        return title;
    }

    /** Such as {@code 1 old read}. */
    String counted(long number) {
        return Words.number(number) + " " + (number == 1 ? singular : title);
    }

    /** One sentence. */
    public String meaning() {
        return meaning;
    }

    /**
     * The occurrences of one kind of disagreement.
     *
     * @param judged how many reads or rows could be judged
     * @param found every occurrence, in the order of time
     */
    public record Finding(Disagreement what, long judged, List<Occurrence> found) {
        public Finding {
            found = List.copyOf(found);
        }
    }

    /**
     * One occurrence.
     *
     * @param atNanos when, since the drill began
     * @param evidence what was seen and what it contradicts, in one sentence
     */
    public record Occurrence(long atNanos, String evidence) {}
}
