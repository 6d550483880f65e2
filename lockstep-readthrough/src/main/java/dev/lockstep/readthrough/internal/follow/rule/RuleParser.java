package dev.lockstep.readthrough.internal.follow.rule;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Parses comma-separated rules of the forms {@code [schema.]table(*)} and {@code [schema.]table([PREFIX |] KEY)}. A key is a list of
 * columns, {@code shop_id, sku}, or a concatenation, {@code 'sku:' + sku}. A prefix is a concatenation.
 */
final class RuleParser {
    private static final String QUOTED = "\"(?:[^\"]|\"\")++\"|`(?:[^`]|``)++`";
    private static final String TABLE = QUOTED + "|[^\\s\"`.,();]++";
    private static final String VARIABLE = QUOTED + "|\\*|[^\\s\"`.,()*;'+|]++";
    private static final String LITERAL = "'(?:[^']|'')*+'";

    /** A column by itself needs no quotes, even if its name has an operator or one apostrophe. */
    private static final String SOLE_COLUMN = "(?![^)']*'[^']*')[^\\s\"`.,()*;]++(?=\\s*\\))";

    private final String text;
    private final boolean isTableList;
    private int position;
    private int ruleStart;

    /** @param isTableList whether a table may stand alone */
    RuleParser(String text, boolean isTableList) {
        this.isTableList = isTableList;
        this.text = text;
    }

    List<Rule> parse() {
        List<Rule> rules = new ArrayList<>();
        do {
            ruleStart = position;
            rules.add(rule());
            expect(",|$");
        } while (position < text.length());
        return List.copyOf(rules);
    }

    private Rule rule() {
        SqlIdentifier schema = null;
        SqlIdentifier table = SqlIdentifier.parse(expect(TABLE));
        if (accept("\\.") != null) {
            schema = table;
            table = SqlIdentifier.parse(expect(TABLE));
        }
        if (isTableList && accept("(?=,|$)") != null) {
            return new Rule(schema, table, null, null, isTableList);
        }
        expect("\\(");
        if (accept("\\*\\s*\\)") != null) {
            return new Rule(schema, table, null, null, isTableList);
        }
        String column = accept(SOLE_COLUMN);
        KeyFormat prefix = null;
        KeyFormat key =
                column == null ? key() : new KeyFormat(List.of(SqlIdentifier.parse(column)), List.of("", ""), false);
        if (!key.isTuple() && accept("\\|") != null) {
            prefix = key;
            key = key();
        }
        expect("\\)");
        Rule rule = new Rule(schema, table, prefix, key, isTableList);
        if (rule.variables().contains(SqlIdentifier.WILDCARD)
                && (!rule.isPattern() || key.toString().equals("*"))) {
            throw new IllegalArgumentException(rule.subject()
                    + " is invalid: * in the column list must be combined with at least one column, as in tenant_*.product(*,"
                    + " id). The * stands for the text matched by a wildcard in the schema or table name");
        }
        return rule;
    }

    private KeyFormat key() {
        List<SqlIdentifier> variables = new ArrayList<>();
        List<String> literals = new ArrayList<>(List.of(""));
        do {
            String literal = accept(LITERAL);
            if (literal == null) {
                variables.add(SqlIdentifier.parse(expect(VARIABLE)));
                literals.add("");
            } else {
                literals.set(
                        variables.size(),
                        literals.get(variables.size())
                                + literal.substring(1, literal.length() - 1).replace("''", "'"));
            }
        } while (accept("\\+") != null);
        KeyFormat format = new KeyFormat(List.copyOf(variables), literals, false);
        // A comma after a bare column begins a tuple.
        while (format.isBareColumn() && accept(",") != null) {
            variables.add(SqlIdentifier.parse(expect(VARIABLE)));
        }
        return variables.size() == format.variables().size() ? format : KeyFormat.tuple(variables);
    }

    /** Consumes a token and the white space around it; returns null if another one is next. */
    private @Nullable String accept(String regex) {
        Matcher token =
                Pattern.compile("\\s*+(" + regex + ")\\s*").matcher(text).region(position, text.length());
        if (!token.lookingAt()) {
            return null;
        }
        position = token.end();
        return token.group(1);
    }

    private String expect(String regex) {
        String token = accept(regex);
        if (token == null && isTableList) {
            throw new IllegalArgumentException("Cannot parse the list of followed tables at '"
                    + text.substring(ruleStart)
                    + "'. Expected table, schema.table, prefix_* or table(column), separated by commas");
        }
        if (token == null) {
            throw new IllegalArgumentException("Cannot parse the follow rule at '" + text.substring(ruleStart)
                    + "'. Expected table(column) or table(*), separated by commas, or the single word 'auto'. For"
                    + " composite keys, write table(column, column) or table('text' + column)");
        }
        return token;
    }
}
