package dev.lockstep.readthrough.internal.follow.rule;

import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Maps the changed rows of a table to cache keys. Written as {@code table(*)}, {@code table(KEY)} or {@code table(PREFIX | KEY)}.
 *
 * @param schema null for the application's default. Like the table, it may be a pattern
 * @param prefix the format of a tenant's key prefix; null if a row has the same key under every prefix
 * @param key null if any change of the table clears the cache
 * @param isTableEntry whether it comes from the tables of {@code follow=auto}, whose user has written no rule
 */
public record Rule(
        @Nullable SqlIdentifier schema,
        SqlIdentifier table,
        @Nullable KeyFormat prefix,
        @Nullable KeyFormat key,
        boolean isTableEntry) {

    /**
     * Reads a text such as {@code offer(product_id), currency(*)}.
     *
     * @throws IllegalArgumentException if it has another form
     */
    public static List<Rule> parse(String text) {
        return new RuleParser(text, false).parse();
    }

    /**
     * Reads a text such as {@code product, dict(code), sys_*}, in which a table needs no key. It may be blank.
     *
     * @throws IllegalArgumentException if it has another form
     */
    public static List<Rule> parseTables(String text) {
        return text.isBlank() ? List.of() : new RuleParser(text, true).parse();
    }

    /** Whether a table of this name, in any schema and case, may be one of this rule. */
    public boolean namesTable(String name) {
        return table.isPattern()
                ? table.toRegex().matcher(name).matches()
                : table.text().equalsIgnoreCase(name);
    }

    public boolean isPattern() {
        return table.isPattern() || (schema != null && schema.isPattern());
    }

    /** The variable parts of the prefix and then of the key: columns and wildcards. */
    public List<SqlIdentifier> variables() {
        return Stream.of(prefix, key)
                .filter(Objects::nonNull)
                .flatMap(format -> format.variables().stream())
                .toList();
    }

    public List<SqlIdentifier> columns() {
        return variables().stream().filter(variable -> !variable.isPattern()).toList();
    }

    public String qualifiedTable() {
        return (schema == null ? "" : schema + ".") + table;
    }

    /** A text that is equal for rules that differ only in the case of names. */
    public String normalized() {
        String lowerCase = toString().toLowerCase(Locale.ROOT);
        return key == null ? lowerCase : lowerCase + key.literals() + (prefix == null ? "" : prefix.literals());
    }

    /** What a message calls it, at the start of a sentence. */
    public String subject() {
        return isTableEntry
                ? "The entry " + (key == null ? qualifiedTable() : toString()) + " of the followed tables"
                : "The follow rule " + this;
    }

    @Override
    public String toString() {
        return qualifiedTable() + "(" + (prefix == null ? "" : prefix + " | ") + (key == null ? "*" : key) + ")";
    }
}
