package dev.lockstep.readthrough.internal.follow.rule;

import dev.lockstep.readthrough.internal.cache.format.ObjectFields;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Computes <em>row names</em> by one rule: its key format, filled with canonical column values. A follower computes them from a changed
 * row, and a reader from a cache key. If a query for the key can find the row, the two have a name in common.
 */
public final class RowNamer {
    private final Rule rule;
    private final @Nullable KeyFormat prefixFormat;
    private final KeyFormat keyFormat;
    private final Set<String> tenants;

    /** The kind of each of the rule's variables. */
    private final List<KeyKind> kinds = new ArrayList<>();

    /**
     * @param columnKinds the kind of each of the rule's columns
     * @param tenants the canonical texts that a wildcard can stand for
     */
    public RowNamer(Rule rule, List<KeyKind> columnKinds, Set<String> tenants) {
        this.tenants = tenants;
        this.rule = rule;
        KeyFormat prefix = rule.prefix();
        prefixFormat = prefix == null ? null : prefix.withoutTrailingColons();
        keyFormat = Objects.requireNonNull(rule.key());
        Iterator<KeyKind> columns = columnKinds.iterator();
        rule.variables().forEach(variable -> kinds.add(variable.isPattern() ? KeyKind.TENANT_NAME : columns.next()));
    }

    /**
     * The names of a row: usually one, and none if a key column is NULL. Returns null if a value has no canonical form.
     *
     * @param wildcard the part of the table's name that the rule's pattern has matched
     */
    public @Nullable List<String> namesOfRow(String wildcard, List<@Nullable String> columnValues) {
        // A reading has one value for each variable. A value with a second spelling, such as a UUID, doubles them.
        List<List<String>> readings = new ArrayList<>(List.of(new ArrayList<>()));
        int column = 0;
        for (KeyKind kind : kinds) {
            String value = kind == KeyKind.TENANT_NAME ? wildcard : columnValues.get(column++);
            String canonical = kind.canonicalize(value);
            if (canonical == null) {
                return value == null ? List.of() : null;
            }
            String alternative = kind.alternativeKey(canonical);
            for (List<String> reading : List.copyOf(readings)) {
                if (alternative != null) {
                    List<String> other = new ArrayList<>(reading);
                    other.add(alternative);
                    readings.add(other);
                }
                reading.add(canonical);
            }
        }
        return readings.stream().map(this::name).toList();
    }

    /** The names of the rows that a key can find. Empty if the key does not have the rule's format; null if the rows are unknown. */
    public @Nullable List<String> namesOfKey(String prefix, Object key) {
        if (prefixFormat == null && keyFormat.isBareColumn()) {
            String name = kinds.get(0).canonicalize(key);
            if (name != null) {
                return List.of(name);
            }
            // A text without a canonical form may still find rows. Any other such key cannot be of this column.
            return kinds.get(0).isText() && !isTuple(key) ? null : List.of();
        }
        List<List<String>> prefixSplits =
                prefixFormat == null ? List.of(List.of()) : prefixFormat.split(KeyFormat.stripTrailing(prefix, ':'));
        List<? extends List<?>> keySplits = split(key);
        if (prefixSplits == null || keySplits == null) {
            return null;
        }
        List<String> names = new ArrayList<>(1);
        for (List<String> prefixValues : prefixSplits) {
            if (prefixValues.stream().anyMatch(value -> value.contains(":") || value.contains("/"))) {
                return null; // the rule probably omits a part of the prefix
            }
            for (List<?> keyValues : keySplits) {
                List<@Nullable Object> values = new ArrayList<>(prefixValues);
                values.addAll(keyValues);
                if (!addName(values, names)) {
                    return null;
                }
            }
        }
        return Collections.unmodifiableList(names);
    }

    /** How far a query confirms that it finds only the rows that a key names. In ascending order. */
    public enum KeyMatch {
        CONTRADICTS,
        /** It compares the right columns, but with values that Lockstep cannot read. */
        UNKNOWN,
        CONFIRMS
    }

    /**
     * Compares a key with one read of the rule's table. The prefix is not compared, since a schema or a policy may select the tenant.
     *
     * @param comparisons for a column's name, the values of each equality on it; an empty list if they are unknown
     */
    public KeyMatch compare(Object key, Function<String, List<List<Object>>> comparisons) {
        List<SqlIdentifier> variables = keyFormat.variables();
        int firstKind = kinds.size() - variables.size();
        // The key may split in several ways. The best split counts, and each is as good as its worst column.
        KeyMatch best = KeyMatch.CONTRADICTS;
        for (List<?> parts : Objects.requireNonNullElse(split(key), List.<List<?>>of())) {
            KeyMatch worst = KeyMatch.CONFIRMS;
            for (int i = 0; i < variables.size(); i++) {
                if (!variables.get(i).isPattern()) {
                    KeyMatch column = compare(
                            kinds.get(firstKind + i),
                            parts.get(i),
                            comparisons.apply(variables.get(i).text()));
                    worst = Collections.min(List.of(worst, column));
                }
            }
            best = Collections.max(List.of(best, worst));
        }
        return best;
    }

    private static KeyMatch compare(KeyKind kind, @Nullable Object keyPart, List<List<Object>> equalities) {
        String expected = kind.canonicalize(keyPart);
        KeyMatch match = KeyMatch.CONTRADICTS;
        for (List<Object> values : equalities) {
            List<@Nullable String> compared =
                    values.stream().map(kind::canonicalize).toList();
            if (values.isEmpty() || compared.contains(null)) {
                match = KeyMatch.UNKNOWN;
            } else if (compared.stream()
                    .allMatch(value -> Objects.equals(value, expected)
                            || (expected != null && value != null && expected.equals(kind.alternativeKey(value))))) {
                return KeyMatch.CONFIRMS;
            }
        }
        return match;
    }

    private static boolean isTuple(Object key) {
        return key instanceof List || key instanceof Record;
    }

    private @Nullable List<? extends List<?>> split(Object key) {
        if (isTuple(key)) {
            List<?> parts = ObjectFields.parts(key);
            return keyFormat.isTuple() && parts.size() == keyFormat.variables().size() ? List.of(parts) : List.of();
        }
        if (keyFormat.isBareColumn()) {
            return List.of(List.of(key));
        }
        return key instanceof String text ? keyFormat.split(text) : List.of();
    }

    /** Adds the name for these values, unless one cannot be a value of its column. Returns false if the rows are unknown. */
    private boolean addName(List<@Nullable Object> values, List<String> names) {
        List<String> canonicalValues = new ArrayList<>(values.size());
        for (int i = 0; i < values.size(); i++) {
            Object value = values.get(i);
            // Queries commonly omit the condition for a missing argument.
            if (value == null || value.equals("null") || value.equals("")) {
                return false;
            }
            String canonical = kinds.get(i).canonicalize(value);
            if (canonical == null) {
                return !kinds.get(i).isText();
            }
            if (kinds.get(i) == KeyKind.TENANT_NAME && !tenants.contains(canonical)) {
                return false;
            }
            canonicalValues.add(canonical);
        }
        names.add(name(canonicalValues));
        return true;
    }

    private String name(List<String> values) {
        if (prefixFormat == null) {
            return keyFormat.format(values);
        }
        int prefixSize = prefixFormat.variables().size();
        return prefixFormat.format(values.subList(0, prefixSize)) + "|"
                + keyFormat.format(values.subList(prefixSize, values.size()));
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof RowNamer namer && rule.equals(namer.rule) && kinds.equals(namer.kinds);
    }

    @Override
    public int hashCode() {
        return Objects.hash(rule, kinds);
    }
}
