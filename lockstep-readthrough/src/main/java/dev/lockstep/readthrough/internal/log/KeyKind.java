package dev.lockstep.readthrough.internal.log;

import java.util.regex.Pattern;

/**
 * The types of column that may hold a cache key. A query finds a row under several spellings of its key, such as 17 and 017. The database's
 * change log has only the canonical one, so only that can be invalidated.
 */
public enum KeyKind {
    INTEGER("an integer without a plus sign or leading zeros", "0|-?[1-9][0-9]*"),
    UUID("a UUID in lower case", "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"),
    TEXT("any text", "(?s).*"),
    /** MySQL ignores blanks at the end when it compares. */
    PADDED_TEXT("a String without a blank at its end", "(?s).*(?<! )");

    private final String expectedFormat;
    private final Pattern canonicalPattern;

    KeyKind(String expectedFormat, String canonicalPattern) {
        this.expectedFormat = expectedFormat;
        this.canonicalPattern = Pattern.compile(canonicalPattern);
    }

    /** Whether the log names this key when its row changes. */
    public boolean isCanonical(String key) {
        return this == TEXT || canonicalPattern.matcher(key).matches();
    }

    /** Whether the log names each row that an integer finds. MySQL compares text with a number as numbers, so 17 finds '017'. */
    public boolean acceptsIntegerKeys() {
        return this == INTEGER || this == TEXT;
    }

    /** Describes the canonical form, for messages. */
    public String expectedFormat() {
        return expectedFormat;
    }
}
