package dev.lockstep.readthrough.internal.follow.postgres;

import dev.lockstep.readthrough.internal.follow.log.Row;
import dev.lockstep.readthrough.internal.follow.log.RuleResolution;
import dev.lockstep.readthrough.internal.follow.log.RuleResolution.Column;
import dev.lockstep.readthrough.internal.follow.postgres.PostgresCatalog.Table;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import dev.lockstep.readthrough.internal.follow.rule.SqlIdentifier;
import dev.lockstep.readthrough.internal.follow.rule.TablePattern;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Looks up the tables and columns that rules name. A rule's <em>roots</em> are the tables that it names, without their partitions and
 * children. It takes three queries for any number of rules, because each heartbeat repeats the lookup while invalidations wait.
 */
final class PostgresRuleTables {

    // The columns of a row of PostgresCatalog.findRelations().
    private static final int SCHEMA = 0;
    private static final int NAME = 1;
    private static final int OID = 2;
    private static final int IS_TABLE = 3;

    private final List<String> schemas;
    private final Map<Rule, Map<String, String>> rootsByRule = new HashMap<>();
    private final List<Table> allTables;
    private final Map<String, List<Column>> columnsByOid;

    PostgresRuleTables(PostgresCatalog catalog, List<String> schemas, List<Rule> rules) throws SQLException {
        this.schemas = schemas;
        Map<String, List<Row>> relations =
                catalog.findRelations(rules.stream().map(Rule::table).toList());
        Set<String> rootOids = new HashSet<>();
        for (Rule rule : rules) {
            Map<String, String> roots =
                    findRoots(rule, relations.getOrDefault(rule.table().toLike(), List.of()));
            rootsByRule.put(rule, roots);
            rootOids.addAll(roots.keySet());
        }
        allTables = catalog.tree(rootOids);
        columnsByOid = catalog.findColumns(
                allTables,
                rules.stream().flatMap(rule -> rule.columns().stream()).toList());
    }

    /** The OIDs of the rule's roots, each with its wildcard. */
    Map<String, String> roots(Rule rule) {
        return rootsByRule.getOrDefault(rule, Map.of());
    }

    /** The rule's tables, and then their partitions and children. */
    List<Table> tree(Rule rule) {
        Set<String> rootOids = roots(rule).keySet();
        return allTables.stream()
                .filter(table -> rootOids.contains(table.rootOid()))
                .toList();
    }

    /** The columns of this table that any of the rules may name. */
    List<Column> candidateColumns(Table table) {
        return columnsByOid.getOrDefault(table.oid(), List.of());
    }

    /** The columns of this table that are part of a key in any of the rules. */
    List<Column> keyColumnsOfAllRules(Table table) {
        List<String> rootOids = allTables.stream()
                .filter(other -> other.oid().equals(table.oid()))
                .map(Table::rootOid)
                .toList();
        return rootsByRule.keySet().stream()
                .filter(rule -> rootOids.stream().anyMatch(roots(rule)::containsKey))
                .map(rule -> RuleResolution.findColumns(rule, candidateColumns(table), /* likePostgresql= */ true))
                .filter(Objects::nonNull)
                .flatMap(List::stream)
                .toList();
    }

    private Map<String, String> findRoots(Rule rule, List<Row> relations) {
        if (!rule.isPattern()) {
            String oid = findTableOid(rule, relations);
            return oid == null ? Map.of() : Map.of(oid, "");
        }
        TablePattern pattern = new TablePattern(rule, schemas);
        Map<String, String> wildcardByOid = new HashMap<>();
        for (Row relation : relations) {
            String wildcard = pattern.match(relation.text(SCHEMA), relation.text(NAME));
            if (wildcard != null && (relation.isTrue(IS_TABLE) || pattern.includesViews())) {
                wildcardByOid.put(relation.text(OID), wildcard);
            }
        }
        return wildcardByOid;
    }

    private List<String> searchPathOf(Rule rule, List<Row> tables) {
        SqlIdentifier schema = rule.schema();
        if (schema == null) {
            return schemas;
        }
        Row schemaRow = Row.findByName(tables, SCHEMA, schema, /* likePostgresql= */ true);
        return schemaRow == null ? List.of() : List.of(schemaRow.text(SCHEMA));
    }

    private @Nullable String findTableOid(Rule rule, List<Row> tables) {
        List<String> searchPath = searchPathOf(rule, tables);
        // Prefer the name as PostgreSQL would resolve it in the application's SQL, and only then one in another case.
        for (SqlIdentifier name : List.of(rule.table().foldedForPostgresql(), rule.table())) {
            for (String schemaName : searchPath) {
                List<Row> inSchema = tables.stream()
                        .filter(row -> row.text(SCHEMA).equals(schemaName))
                        .toList();
                Row table = Row.findByName(inSchema, NAME, name, /* likePostgresql= */ true);
                if (table != null) {
                    return table.text(OID);
                }
            }
        }
        return null;
    }
}
