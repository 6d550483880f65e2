package dev.lockstep.readthrough;

import dev.lockstep.readthrough.internal.follow.rule.KeyFormat;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import dev.lockstep.readthrough.internal.follow.rule.SqlIdentifier;
import java.util.ArrayList;
import java.util.List;

/**
 * A rule of a {@linkplain CacheSpec#follow followed} cache that derives keys from columns. For integrations that know how each key was
 * built, and so which rules {@linkplain ReadThrough#followedBy apply} to it.
 *
 * @param text the whole rule, such as {@code product('sku:' + sku)}
 * @param table the table or pattern, without its schema
 * @param columns those of the key, without those of its prefix; {@code *} for the name that the pattern matches
 * @param literals the text before each column, and after the last; empty if the key is a tuple
 */
public record FollowRule(String text, String table, List<String> columns, List<String> literals) {

    public FollowRule {
        columns = List.copyOf(columns);
        literals = List.copyOf(literals);
    }

    /**
     * Parses rules, and omits each {@code table(*)}.
     *
     * @throws IllegalArgumentException if they are malformed
     */
    public static List<FollowRule> parse(String rules) {
        List<FollowRule> parsed = new ArrayList<>();
        for (Rule rule : Rule.parse(rules)) {
            KeyFormat key = rule.key();
            if (key != null) {
                parsed.add(new FollowRule(
                        rule.toString(),
                        rule.table().text(),
                        key.variables().stream().map(SqlIdentifier::text).toList(),
                        key.isTuple() ? List.of() : key.literals()));
            }
        }
        return List.copyOf(parsed);
    }
}
