package dev.lockstep.spring.internal.database.follow;

import dev.lockstep.readthrough.FollowRule;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * How an annotation builds its cache key from a method's arguments.
 *
 * @param variables the names of the arguments or their properties, such as {@code sku} or {@code order.id}
 * @param literals the text before each variable, and after the last; empty if the key is a tuple
 */
record KeyShape(List<String> variables, List<String> literals) {

    static KeyShape literal(String text) {
        return new KeyShape(List.of(), List.of(text));
    }

    static KeyShape variable(String name) {
        return new KeyShape(List.of(name), List.of("", ""));
    }

    static KeyShape tuple(List<String> names) {
        return new KeyShape(names, List.of());
    }

    boolean isTuple() {
        return literals.isEmpty();
    }

    boolean hasText() {
        return literals.stream().anyMatch(literal -> !literal.isEmpty());
    }

    boolean isVariable() {
        return literals.equals(List.of("", ""));
    }

    KeyShape concat(KeyShape other) {
        List<String> joined = new ArrayList<>(literals);
        joined.set(variables.size(), literals.get(variables.size()) + other.literals.get(0));
        joined.addAll(other.literals.subList(1, other.literals.size()));
        return new KeyShape(
                Stream.concat(variables.stream(), other.variables.stream()).toList(), joined);
    }

    /** Whether the rule builds its keys in the same way, whatever its columns are called. */
    boolean fits(FollowRule rule) {
        return variables.size() == rule.columns().size() && literals.equals(rule.literals());
    }

    /** A pattern with {@code *} for each variable. */
    String toGlob() {
        return String.join("*", literals);
    }
}
