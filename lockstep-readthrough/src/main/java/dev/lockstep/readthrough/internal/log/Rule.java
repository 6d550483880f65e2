package dev.lockstep.readthrough.internal.log;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Maps the changed rows of a table to the cache keys to invalidate. Written as {@code table(column)} or {@code table(*)}.
 *
 * @param schema null for the application's default
 * @param column holds the cache key; null if any change of the table clears the cache
 */
public record Rule(
        @Nullable SqlIdentifier schema,
        SqlIdentifier table,
        @Nullable SqlIdentifier column) {

    private static final String NAME = "\"(?:[^\"]|\"\")++\"|`(?:[^`]|``)++`|[^\\s\"`.,()*;]++";
    private static final Pattern RULE = Pattern.compile(
            "\\s*(?:(%1$s)\\s*\\.\\s*)?(%1$s)\\s*\\(\\s*(?:\\*|(%1$s))\\s*\\)\\s*(?:,\\s*|$)".formatted(NAME));

    /**
     * Reads a text such as {@code offer(product_id), currency(*)}.
     *
     * @throws IllegalArgumentException if it has another form
     */
    public static List<Rule> parse(String text) {
        List<Rule> rules = new ArrayList<>();
        Matcher rule = RULE.matcher(text);
        int position = 0;
        do {
            if (!rule.region(position, text.length()).lookingAt()) {
                throw new IllegalArgumentException("The rule to follow cannot be read at '" + text.substring(position)
                        + "'. Expected table(column) or table(*), and commas between several. For a key of several"
                        + " columns, write table(*)");
            }
            rules.add(new Rule(
                    parseOptional(rule.group(1)), SqlIdentifier.parse(rule.group(2)), parseOptional(rule.group(3))));
            position = rule.end();
        } while (position < text.length());
        return List.copyOf(rules);
    }

    private static @Nullable SqlIdentifier parseOptional(@Nullable String written) {
        return written == null ? null : SqlIdentifier.parse(written);
    }

    @Override
    public String toString() {
        return (schema == null ? "" : schema + ".") + table + "(" + (column == null ? "*" : column) + ")";
    }
}
