package dev.lockstep.drill;

import dev.lockstep.drill.internal.report.Formats;
import java.util.List;

/**
 * A kind of inconsistency between a cache and its database. One occurrence that the cache's consistency level forbids
 * makes a drill's verdict INVALID.
 */
public enum Disagreement {
    OLD_READ("stale reads", "stale read", "A read missed a commit that had completed before the read started."),
    LEFT_OLD(
            "keys left stale",
            "key left stale",
            "A read still returned a stale value at the end of the drill, after all activity had stopped."),
    NEVER_COMMITTED(
            "uncommitted reads", "uncommitted read", "A read returned a value that no transaction had committed.");

    private final String title;
    private final String singular;
    private final String meaning;

    Disagreement(String title, String singular, String meaning) {
        this.title = title;
        this.singular = singular;
        this.meaning = meaning;
    }

    /** A few words for a table, such as {@code stale reads}. */
    public String title() {
        return title;
    }

    /** Such as {@code 1 stale read}. */
    String formatCount(long number) {
        return Formats.number(number) + " " + (number == 1 ? singular : title);
    }

    /** A one-sentence explanation. */
    public String meaning() {
        return meaning;
    }

    /**
     * The occurrences of one kind of disagreement.
     *
     * @param what the kind
     * @param judged the number of reads or rows checked
     * @param found every occurrence, in time order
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
