package dev.lockstep.readthrough.internal.sql;

import static dev.lockstep.readthrough.internal.sql.Token.at;

import dev.lockstep.readthrough.internal.sql.Token.Type;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Finds the equalities between columns and constants that hold for every row that passes a condition. */
final class Equalities {

    /** With these, an AND need not be the outermost operator. In MySQL, {@code ||} is OR. */
    private static final Set<String> WEAKER_THAN_AND = Set.of("or", "xor", "|", "case");

    /** More equalities add no precision, and each is copied to many tables. */
    private static final int MAX_EQUALITIES = 16;

    /** @param qualifier the table or alias before the column; null if there is none */
    record Equality(@Nullable Token qualifier, Token column, List<Object> values) {}

    private final List<Equality> found = new ArrayList<>();

    private Equalities() {}

    static List<Equality> of(List<Token> condition) {
        Equalities equalities = new Equalities();
        equalities.addConjunction(condition);
        return equalities.found;
    }

    private void addConjunction(List<Token> condition) {
        if (SqlScanner.isQuery(condition) || condition.stream().anyMatch(token -> token.isAny(WEAKER_THAN_AND))) {
            return;
        }
        long openBetweens = 0;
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
            add(sides.get(0), List.of(sides.get(1)));
            add(sides.get(1), List.of(sides.get(0)));
        } else if (last.is("(") && at(tokens, tokens.size() - 2).is("in")) {
            add(tokens.subList(0, tokens.size() - 2), split(last.inner(), ","));
        }
    }

    /** Adds "left equals one of the alternatives", if left is a column, or a row of columns, and they are constants. */
    private void add(List<Token> left, List<List<Token>> alternatives) {
        if (alternatives.stream().anyMatch(alternative -> alternative.size() != 1)) {
            return;
        }
        if (left.size() == 1 && left.get(0).is("(")) {
            addRow(left.get(0), alternatives.stream().map(row -> row.get(0)).toList());
            return;
        }
        boolean isQualified =
                left.size() == 3 && left.get(0).isName() && left.get(1).is(".");
        Token column = at(left, left.size() - 1);
        if ((isQualified || left.size() == 1)
                && column.isName()
                && !isConstant(column)
                && alternatives.stream().allMatch(value -> value.get(0).type() == Type.VALUE)
                && found.size() < MAX_EQUALITIES) {
            found.add(new Equality(
                    isQualified ? left.get(0) : null,
                    column,
                    alternatives.stream()
                            .map(value -> Objects.requireNonNull(value.get(0).value()))
                            .toList()));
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

    /** A table may have a quoted column of the same name. */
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
