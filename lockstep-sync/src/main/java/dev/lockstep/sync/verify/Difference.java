package dev.lockstep.sync.verify;

import java.util.List;

/**
 * A key that differs between the source and the target.
 *
 * @param database the number of the source's database
 * @param key its name; unprintable bytes, and backslashes, as {@code \xHH}. A name of over 1,024 bytes is abbreviated
 * @param findings what differs, at least one
 */
public record Difference(int database, String key, List<Finding> findings) {

    /** In what a key can differ. */
    public enum Kind {
        /** The source has the key, the target does not. */
        MISSING,
        /** The target has the key, the source does not. */
        EXTRA,
        /** The two sides have different types, such as a list and a set. */
        TYPE,
        /** It expires at another time, or only on one side. */
        EXPIRY,
        /** Its bytes, elements, fields, members, scores or entries. */
        VALUE,
        /** When fields of a hash expire. */
        FIELD_EXPIRY,
        /** A stream's last id, its highest deleted id, or how many entries were added to it. */
        STREAM,
        /** A stream's groups, or how far they have read. */
        GROUP,
        /** How many entries a stream's groups have read, where both sides know it. */
        READ_COUNT,
        /** The consumers of a stream's groups. */
        CONSUMER,
        /** What a stream's consumers have not acknowledged, or how often it was delivered. */
        PENDING
    }

    /**
     * One thing that differs.
     *
     * @param text in words, without values
     */
    public record Finding(Kind kind, String text) {}

    public Difference {
        findings = List.copyOf(findings);
    }
}
