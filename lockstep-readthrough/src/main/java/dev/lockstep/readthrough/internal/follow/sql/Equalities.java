package dev.lockstep.readthrough.internal.follow.sql;

import static dev.lockstep.readthrough.internal.follow.sql.Token.at;

import dev.lockstep.readthrough.internal.follow.sql.Token.Category;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds the equalities that hold for every row that passes a condition. In {@code a = ? and b in (1, 2) and p.id = o.id}, the first two are
 * constants and the third is a link. It skips what it does not understand, which only makes a value depend on more rows.
 */
final class Equalities {

    /** With one of these, a row may pass without satisfying each side of an AND. In MySQL, {@code ||} is OR, and arrives as two tokens. */
    private static final Set<String> WEAKER_THAN_AND = Set.of("or", "xor", "|", "case");

    /** More equalities add no precision, and each is copied to many tables. */
    private static final int MAX_EQUALITIES = 16;

    /** @param qualifier the table or alias before the column; null if there is none */
    record Equality(@Nullable Token qualifier, Token column, List<Object> values) {}

    /** Two qualified columns that are equal. */
    record Link(Token fromQualifier, Token fromColumn, Token toQualifier, Token toColumn) {}

    final List<Equality> constants = new ArrayList<>();

    /** Equalities with a constant under a cast or a function. They have no values. */
    final List<Equality> conversions = new ArrayList<>();

    /** In both directions. */
    final List<Link> links = new ArrayList<>();

    private Equalities() {}

    static Equalities of(List<Token> condition) {
        Equalities equalities = new Equalities();
        equalities.addConjunction(condition);
        return equalities;
    }

    private void addConjunction(List<Token> condition) {
        if (SqlScanner.isQuery(condition) || condition.stream().anyMatch(token -> token.isAny(WEAKER_THAN_AND))) {
            return;
        }
        long openBetweens = 0; // the next AND belongs to a BETWEEN
        for (List<Token> part : split(condition, "and")) {
            if (openBetweens > 0) {
                openBetweens--;
            } else if (part.size() == 1 && part.get(0).is("(")) {
                addConjunction(part.get(0).inner());
            } else {
                addComparison(part);
            }
            openBetweens += part.stream().filter(token -> token.is("between")).count();
        }
    }

    private void addComparison(List<Token> tokens) {
        List<List<Token>> sides = split(tokens, "=");
        Token last = at(tokens, tokens.size() - 1);
        if (sides.size() == 2) {
            addEquation(sides.get(0), sides.get(1));
            addEquation(sides.get(1), sides.get(0));
        } else if (last.is("(") && at(tokens, tokens.size() - 2).is("in")) {
            add(tokens.subList(0, tokens.size() - 2), split(last.inner(), ","));
        }
    }

    private void addEquation(List<Token> left, List<Token> right) {
        if (isQualifiedColumn(left) && isQualifiedColumn(right) && links.size() < 2 * MAX_EQUALITIES) {
            links.add(new Link(left.getFirst(), left.getLast(), right.getFirst(), right.getLast()));
        } else if (isConvertedValue(right)) {
            addColumn(left, List.of(), conversions);
        } else {
            add(left, List.of(right));
        }
    }

    /** Such as {@code ?::uuid}, {@code uuid_to_bin(?, 1)} or {@code unhex(replace(?, '-', ''))}. */
    private static boolean isConvertedValue(List<Token> tokens) {
        if (tokens.size() == 2 && tokens.get(0).isName()) {
            List<Token> argument = split(tokens.get(1).inner(), ",").get(0);
            return at(argument, 0).category() == Category.VALUE || isConvertedValue(argument);
        }
        return tokens.size() == 4
                && tokens.get(0).category() == Category.VALUE
                && tokens.get(1).is(":"); // a value, two colons and a type
    }

    private static boolean isQualifiedColumn(List<Token> tokens) {
        return tokens.size() == 3
                && tokens.get(0).isName()
                && tokens.get(1).is(".")
                && tokens.get(2).isName();
    }

    /** Adds "left equals one of the alternatives", if left is a column, or a row of columns, and they are constants. */
    private void add(List<Token> left, List<List<Token>> alternatives) {
        if (alternatives.stream().anyMatch(alternative -> alternative.size() != 1)) {
            return;
        }
        if (left.size() == 1 && left.get(0).is("(")) {
            addRow(left.get(0), alternatives.stream().map(row -> row.get(0)).toList());
        } else if (alternatives.stream().allMatch(value -> value.get(0).category() == Category.VALUE)) {
            addColumn(
                    left,
                    alternatives.stream()
                            .map(value -> Objects.requireNonNull(value.get(0).value()))
                            .toList(),
                    constants);
        }
    }

    private static void addColumn(List<Token> tokens, List<Object> values, List<Equality> equalities) {
        boolean isQualified = isQualifiedColumn(tokens);
        Token column = at(tokens, tokens.size() - 1);
        if ((isQualified || tokens.size() == 1)
                && column.isName()
                && !isConstant(column)
                && equalities.size() < MAX_EQUALITIES) {
            equalities.add(new Equality(isQualified ? tokens.get(0) : null, column, values));
        }
    }

    /** Hibernate finds a composite key by {@code (a, b) in ((?, ?))}. */
    private void addRow(Token columns, List<Token> rows) {
        List<List<Token>> names = split(columns.inner(), ",");
        List<List<List<Token>>> values =
                rows.stream().map(row -> split(row.inner(), ",")).toList();
        if (!SqlScanner.isQuery(columns.inner())
                && rows.stream().allMatch(row -> row.is("(") && !SqlScanner.isQuery(row.inner()))
                && values.stream().allMatch(row -> row.size() == names.size())) {
            for (int i = 0; i < names.size(); i++) {
                int index = i;
                add(names.get(i), values.stream().map(row -> row.get(index)).toList());
            }
        }
    }

    /** Unquoted, these words are no columns, even if the table has one of that name. */
    private static boolean isConstant(Token word) {
        return word.is("true") || word.is("false") || word.is("null");
    }

    private static List<List<Token>> split(List<Token> tokens, String separator) {
        List<List<Token>> parts = new ArrayList<>();
        int start = 0;
        for (int i = 0; i <= tokens.size(); i++) {
            if (i == tokens.size() || tokens.get(i).is(separator)) {
                parts.add(tokens.subList(start, i));
                start = i + 1;
            }
        }
        return parts;
    }
}
