package dev.lockstep.readthrough.internal.follow.plan;

import dev.lockstep.readthrough.internal.cache.format.ObjectFields;
import dev.lockstep.readthrough.internal.follow.rule.KeyKind;
import dev.lockstep.readthrough.internal.follow.tokens.Dependency;
import dev.lockstep.readthrough.internal.follow.tokens.TableTokens;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Predicts from a method's arguments what its value depends on, so that a read can fetch those tokens together with the entry. A wrong
 * prediction costs only time, since each load is verified. Immutable.
 *
 * <p>A call's <em>inputs</em> are its arguments, and then its key. A prediction is a set of {@link Dependency} strings: {@code product} is
 * a whole table, and {@code product/id/17} its rows whose column {@code product/id} is 17.
 */
record Plan(Set<Term> terms) {

    static final Plan EMPTY = new Plan(Set.of());

    private static final int MAX_TERMS = 32;
    private static final int MAX_PARTS = 64;

    /**
     * One part of a prediction. {@code input} and {@code part} are indexes, or -1 for none, which gives three forms:
     *
     * <ul>
     *   <li>{@code ("product", -1, -1)}: this fixed dependency, whatever the inputs are.
     *   <li>{@code ("product/id", 0, -1)}: the rows whose id equals input 0, or any of its elements if it is a collection.
     *   <li>{@code ("product/id", 0, 2)}: the same for element or field 2 of input 0.
     * </ul>
     */
    record Term(String name, int input, int part) {

        static Term of(String dependency) {
            return new Term(dependency, -1, -1);
        }
    }

    /** Adds terms. A plan that grows too large starts again with them. */
    Plan with(Collection<Term> added) {
        Set<Term> all = new LinkedHashSet<>(terms);
        all.addAll(added);
        return new Plan(
                all.size() <= MAX_TERMS ? all : added.stream().limit(MAX_TERMS).collect(Collectors.toSet()));
    }

    Plan without(Term term) {
        Set<Term> rest = new LinkedHashSet<>(terms);
        return rest.remove(term) ? new Plan(rest) : this;
    }

    NavigableSet<String> predict(List<?> inputs, TableTokens tokens) {
        NavigableSet<String> dependencies = new TreeSet<>();
        for (Term term : terms) {
            NavigableSet<String> rows = term.input < 0 ? null : rowsOf(term, inputs, tokens);
            if (rows == null) {
                dependencies.add(Dependency.tableOf(term.name));
            } else {
                dependencies.addAll(rows);
            }
        }
        return dependencies;
    }

    /** The term that predicts exactly these rows of one column; null if no input has their values. */
    static @Nullable Term findTerm(String column, Set<String> rows, List<?> inputs, TableTokens tokens) {
        List<Term> candidates = new ArrayList<>();
        for (int input = 0; input < inputs.size(); input++) {
            candidates.add(new Term(column, input, -1));
        }
        for (int input = 0; input < inputs.size(); input++) {
            for (int part = 0, count = partsOf(inputs.get(input)).size(); part < count; part++) {
                candidates.add(new Term(column, input, part));
            }
        }
        return candidates.stream()
                .filter(term -> rows.equals(rowsOf(term, inputs, tokens)))
                .findFirst()
                .orElse(null);
    }

    private static @Nullable NavigableSet<String> rowsOf(Term term, List<?> inputs, TableTokens tokens) {
        Object value = elementOf(inputs, term.input);
        if (term.part >= 0) {
            value = elementOf(partsOf(value), term.part);
        }
        KeyKind kind = tokens.kindOf(term.name);
        return kind == null
                ? null
                : LoadReads.rowsOf(
                        term.name, kind, isPlainCollection(value) ? partsOf(value) : Collections.singleton(value));
    }

    private static @Nullable Object elementOf(List<?> list, int index) {
        return index < list.size() ? list.get(index) : null;
    }

    private static List<?> partsOf(@Nullable Object value) {
        boolean hasParts = isPlainCollection(value)
                ? value instanceof Collection<?> collection && collection.size() <= MAX_PARTS
                : value != null
                        && !(value instanceof Collection
                                || value instanceof Map
                                || value.getClass().isArray());
        return value != null && hasParts ? ObjectFields.parts(value) : List.of();
    }

    /** Whether it is a collection of the JDK. Reading one of an ORM may run a query. */
    private static boolean isPlainCollection(@Nullable Object value) {
        return value instanceof Collection && value.getClass().getClassLoader() == null;
    }

    /** Such as {@code product(id=#0), category}. */
    String describe(int argumentCount, TableTokens tokens) {
        return terms.stream()
                .filter(term -> !term.name.equals(Dependency.BOUND))
                .map(term -> tokens.displayNameOf(Dependency.tableOf(term.name))
                        + (term.input < 0
                                ? ""
                                : "(" + tokens.displayNameOf(term.name) + "=#"
                                        + (term.input < argumentCount ? term.input : "key")
                                        + (term.part < 0 ? "" : "." + term.part) + ")"))
                .sorted()
                .collect(Collectors.joining(", "));
    }
}
