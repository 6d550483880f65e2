package dev.lockstep.readthrough.internal.follow.rule;

import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The name of a schema, a table or a column, as the user has written it. */
public record SqlIdentifier(String text, boolean quoted) {

    /** In a key, stands for the part of a table's or schema's name that the rule's pattern has matched. */
    public static final SqlIdentifier WILDCARD = new SqlIdentifier("*", false);

    /** Reads a name that may have the quotes of either database. */
    public static SqlIdentifier parse(String written) {
        String quote = written.substring(0, 1);
        return quote.equals("\"") || quote.equals("`")
                ? new SqlIdentifier(written.substring(1, written.length() - 1).replace(quote + quote, quote), true)
                : new SqlIdentifier(written, false);
    }

    boolean isPattern() {
        return !quoted && text.contains("*");
    }

    /** Matches names in any case. Group 1 is the text at the first asterisk. */
    Pattern toRegex() {
        String literal = Pattern.quote(text);
        return Pattern.compile("(?isu)" + (isPattern() ? literal.replace("*", "\\E(.*)\\Q") : literal));
    }

    /** A pattern for LIKE that matches at least the same names. */
    public String toLike() {
        return text.replace('*', '%').replace('\\', '_');
    }

    /** Folds an unquoted name to lower case, as PostgreSQL does. */
    public SqlIdentifier foldedForPostgresql() {
        return quoted ? this : new SqlIdentifier(text.toLowerCase(Locale.ROOT), true);
    }

    /**
     * Returns the catalog name that this identifier refers to; null if there is no match, or it is ambiguous. An exact match wins over a
     * case-insensitive one.
     *
     * @param likePostgresql whether an unquoted identifier prefers lower case, and a quoted identifier must match exactly
     */
    public @Nullable String resolveAmong(Collection<String> names, boolean likePostgresql) {
        String preferred = likePostgresql && !quoted ? text.toLowerCase(Locale.ROOT) : text;
        List<String> similar =
                names.stream().filter(text::equalsIgnoreCase).distinct().toList();
        if (similar.contains(preferred)) {
            return preferred;
        }
        if (similar.contains(text)) {
            return text;
        }
        return similar.size() == 1 && !(likePostgresql && quoted) ? similar.get(0) : null;
    }

    @Override
    public String toString() {
        return quoted ? '"' + text.replace("\"", "\"\"") + '"' : text;
    }
}
