package dev.lockstep.readthrough.internal.follow.log;

import dev.lockstep.readthrough.internal.follow.rule.KeyCatalog;
import dev.lockstep.readthrough.internal.follow.rule.KeyKind;
import dev.lockstep.readthrough.internal.follow.rule.RowNamer;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import dev.lockstep.readthrough.internal.follow.rule.SqlIdentifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Collects the result of checking one cache's rules against a database's catalog. For each rule in turn, the caller finds its tables and
 * their columns, calls {@link #addRule}, and then {@link #addTable} for each table. {@link #addTo} hands over the result.
 */
public final class RuleResolution {

    /**
     * A column that a rule names.
     *
     * @param type its type and collation, for messages
     * @param kind how the database compares its values; null if the change log lacks them
     */
    public record Column(
            String name,
            int position,
            String type,
            @Nullable KeyKind kind) {}

    public final String cache;
    public final SetUpProblems problems = new SetUpProblems();

    /** Problems of partitions and of a pattern's tables. These come and go while the application runs, so they must not prevent its start. */
    public final SetUpProblems toleratedProblems = new SetUpProblems();

    private final List<List<KeyKind>> kindsByRule = new ArrayList<>();
    /** The wildcards of all tables whose rule has one in its key. Each namer shares this set, and so sees later additions. */
    private final SortedSet<String> tenants = new TreeSet<>();

    public RuleResolution(String cache) {
        this.cache = cache;
    }

    public SetUpProblems problemsOf(Rule rule) {
        return rule.isPattern() ? toleratedProblems : problems;
    }

    /**
     * @param clause completes a sentence whose subject is the rule
     * @param sql the statements that fix the problem
     */
    public void report(Rule rule, String clause, String... sql) {
        problemsOf(rule).add(rule, clause, sql);
    }

    /** The rule's columns among those of a table; null if one is missing. */
    public static @Nullable List<Column> findColumns(Rule rule, List<Column> columns, boolean likePostgresql) {
        List<String> names = columns.stream().map(Column::name).toList();
        List<Column> found = new ArrayList<>();
        for (SqlIdentifier column : rule.columns()) {
            String name = column.resolveAmong(names, likePostgresql);
            if (name == null) {
                return null;
            }
            found.add(columns.get(names.indexOf(name)));
        }
        return found;
    }

    public void reportMissingColumn(Rule rule, List<Column> columns) {
        List<String> names = columns.stream().map(Column::name).toList();
        String missing = rule.columns().stream()
                .filter(column -> column.resolveAmong(names, /* likePostgresql= */ true) == null)
                .map(SqlIdentifier::toString)
                .collect(Collectors.joining(" or "));
        report(
                rule,
                "refers to the unknown column " + missing + ". Available columns: " + String.join(", ", names)
                        + ". If you meant literal text, put it in single quotes");
    }

    public void warnOfTableWithoutColumn(Rule rule, String table) {
        problems.warn(
                rule,
                "also matches " + table + ", which does not have these columns. Each change to that"
                        + " table clears the whole cache");
    }

    /**
     * Records the kinds of the next rule's columns, and returns what turns its rows into keys; null if the rule has no key.
     *
     * @param columnsByTable the rule's columns in each of its tables
     */
    public @Nullable RowNamer addRule(Rule rule, Collection<List<Column>> columnsByTable) {
        List<KeyKind> kinds = IntStream.range(0, rule.columns().size())
                .mapToObj(index -> commonKind(
                        rule,
                        columnsByTable.stream()
                                .map(columns -> columns.get(index))
                                .toList()))
                .toList();
        kindsByRule.add(kinds);
        return rule.key() == null ? null : new RowNamer(rule, kinds, tenants);
    }

    /** Records the table's tenant, if the rule's key has one, and returns what turns its changed rows into invalidations. */
    public RowInvalidation addTable(Rule rule, RowNamer namer, String wildcard) {
        if (rule.variables().contains(SqlIdentifier.WILDCARD)) {
            tenants.add(Objects.requireNonNull(KeyKind.TENANT_NAME.canonicalize(wildcard)));
        }
        return new RowInvalidation(cache, rule.qualifiedTable(), namer, wildcard);
    }

    /** The kind that one column has in all tables of a rule. If there is no usable one, reports that and returns OPAQUE. */
    private KeyKind commonKind(Rule rule, List<Column> inEachTable) {
        Set<KeyKind> kinds = EnumSet.noneOf(KeyKind.class);
        for (Column column : inEachTable) {
            if (column.kind == null) {
                report(
                        rule,
                        "uses the generated column " + column.name + ", which is not in the change log. Use"
                                + " another column, or write " + rule.qualifiedTable() + "(*)");
                return KeyKind.OPAQUE;
            }
            kinds.add(column.kind);
        }
        KeyKind kind = kinds.size() == 1 ? kinds.iterator().next() : KeyKind.OPAQUE;
        if (kind == KeyKind.OPAQUE) {
            problems.warn(
                    rule,
                    "cannot distinguish rows by " + inEachTable.get(0).name + ", because Lockstep cannot convert"
                            + " that column to a cache key ("
                            + (kinds.size() == 1 ? "its type is " : "its type differs between tables: ")
                            + inEachTable.stream().map(Column::type).distinct().collect(Collectors.joining(" and "))
                            + "). A change to one row also evicts the entries of other rows");
        }
        return kind;
    }

    /** Adds the result to that of all caches. Returns whether this cache can be followed. */
    public boolean addTo(ChangeLog.ResolvedRules rules, SetUpProblems allProblems) {
        problems.addTolerated(toleratedProblems);
        allProblems.addAll(problems);
        if (problems.isEmpty()) {
            rules.keysByCache().put(cache, new KeyCatalog(kindsByRule, tenants));
        } else {
            rules.errorsByCache().put(cache, problems.toString());
        }
        return problems.isEmpty();
    }
}
