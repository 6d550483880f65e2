package dev.lockstep.readthrough.internal.follow.postgres;

import dev.lockstep.readthrough.internal.follow.log.ChangeLog;
import dev.lockstep.readthrough.internal.follow.log.Row;
import dev.lockstep.readthrough.internal.follow.log.RowInvalidation;
import dev.lockstep.readthrough.internal.follow.log.RuleResolution;
import dev.lockstep.readthrough.internal.follow.log.RuleResolution.Column;
import dev.lockstep.readthrough.internal.follow.log.SetUpProblems;
import dev.lockstep.readthrough.internal.follow.log.SettingNames;
import dev.lockstep.readthrough.internal.follow.postgres.PostgresCatalog.Table;
import dev.lockstep.readthrough.internal.follow.rule.RowNamer;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import dev.lockstep.readthrough.internal.follow.rule.SqlIdentifier;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The PostgreSQL tables whose changes invalidate caches, resolved from each cache's rules.
 *
 * <p>Changes arrive by logical replication. So each table must be published, and its replica identity must include the key columns, or the
 * stream would lack the old key. Each violation is reported as a problem, with the SQL that fixes it where possible.
 *
 * @param dependenciesByOid by the OID of each table and partition
 * @param rules for each cache, the types of its key columns, or the error in its rules
 * @param fingerprint changes with any DDL on the tables, their dependents or the publication, which the replication stream omits
 */
record PostgresTables(
        Map<Integer, List<Dependency>> dependenciesByOid, ChangeLog.ResolvedRules rules, String fingerprint) {

    static final String PUBLICATION = "lockstep";

    /**
     * A cache's dependency on a table.
     *
     * @param columns make up the cache key
     * @param invalidation null if any change clears the cache
     */
    record Dependency(
            String cache,
            String table,
            List<String> columns,
            @Nullable RowInvalidation invalidation) {}

    /**
     * Resolves all rules against the catalog.
     *
     * @param otherRules are not resolved, but a replica identity that the SQL suggests also serves them
     * @param problems receives the configuration problems of all caches
     */
    static PostgresTables read(
            PostgresQueries queries,
            List<String> schemas,
            Map<String, List<Rule>> rulesByCache,
            Collection<Rule> otherRules,
            SetUpProblems problems)
            throws SQLException {
        PostgresCatalog catalog = new PostgresCatalog(queries);
        List<Row> publication = catalog.publication();
        PostgresPublication publicationState = PostgresPublication.of(catalog, publication);
        StringBuilder fingerprint = new StringBuilder(publication.toString());
        Map<Integer, List<Dependency>> dependenciesByOid = new HashMap<>();
        ChangeLog.ResolvedRules rules = new ChangeLog.ResolvedRules(new HashMap<>(), new HashMap<>());
        PostgresRuleTables tables = new PostgresRuleTables(
                catalog,
                schemas,
                Stream.concat(rulesByCache.values().stream().flatMap(List::stream), otherRules.stream())
                        .toList());
        for (Map.Entry<String, List<Rule>> cache : new TreeMap<>(rulesByCache).entrySet()) {
            RuleResolver resolver =
                    new RuleResolver(catalog, tables, schemas, cache.getKey(), publicationState, fingerprint);
            publicationState.report(resolver.result.problems);
            boolean isAutoWithoutList = cache.getValue().isEmpty();
            if (isAutoWithoutList && publicationState == PostgresPublication.MISSING) {
                resolver.result.problems.add("follow=auto can only track tables in the publication 'lockstep'. "
                        + SettingNames.TABLES_ADVICE);
            }
            for (Rule rule : cache.getValue()) {
                resolver.resolve(rule);
            }
            boolean canBeFollowed = resolver.result.addTo(rules, problems);
            if (canBeFollowed) {
                resolver.dependenciesByOid.forEach((table, dependencies) -> dependenciesByOid
                        .computeIfAbsent(table, any -> new ArrayList<>())
                        .addAll(dependencies));
            }
        }
        fingerprint.append(catalog.fingerprintOfDependents(dependenciesByOid.keySet()));
        return new PostgresTables(
                dependenciesByOid, rules, fingerprint.toString() + new TreeMap<>(rules.errorsByCache()));
    }

    /** Resolves the rules of one cache into its two results, and appends each of its tables to the fingerprint. */
    private static final class RuleResolver {
        final RuleResolution result;
        final Map<Integer, List<Dependency>> dependenciesByOid = new HashMap<>();
        private final PostgresCatalog catalog;
        private final PostgresRuleTables tables;
        private final List<String> schemas;

        private final Map<String, Boolean> mayPublishWholeByOid = new HashMap<>();
        private final PostgresPublication publication;
        private final StringBuilder fingerprint;

        RuleResolver(
                PostgresCatalog catalog,
                PostgresRuleTables tables,
                List<String> schemas,
                String cache,
                PostgresPublication publication,
                StringBuilder fingerprint) {
            this.catalog = catalog;
            this.tables = tables;
            this.schemas = schemas;
            this.result = new RuleResolution(cache);
            this.publication = publication;
            this.fingerprint = fingerprint;
        }

        void resolve(Rule rule) throws SQLException {
            Map<String, String> wildcardByRootOid = tables.roots(rule);
            List<Table> tree = tables.tree(rule);
            if (tree.isEmpty()) {
                String where = rule.schema() == null ? " in the search path (" + String.join(", ", schemas) + ")" : "";
                result.report(rule, "matches no table" + where);
                return;
            }
            Map<String, List<Column>> keyColumnsByOid = findKeyColumns(rule, tree);
            if (keyColumnsByOid.isEmpty()) {
                return;
            }
            RowNamer namer = result.addRule(rule, keyColumnsByOid.values());
            Map<String, Table> rootsByOid = new HashMap<>();
            for (Table table : tree) {
                Table root = rootsByOid.computeIfAbsent(table.rootOid(), any -> table); // a root precedes its children
                List<Column> columns = keyColumnsByOid.getOrDefault(table.oid(), List.of());
                RowInvalidation invalidation = null;
                if (!keyColumnsByOid.containsKey(table.oid())) {
                    result.warnOfTableWithoutColumn(rule, table.name());
                } else if (namer != null) {
                    invalidation = result.addTable(rule, namer, wildcardByRootOid.getOrDefault(root.oid(), ""));
                }
                fingerprint.append(table.fingerprint()).append(';');
                dependenciesByOid
                        .computeIfAbsent(Integer.parseUnsignedInt(table.oid()), any -> new ArrayList<>())
                        .add(new Dependency(
                                result.cache,
                                table.name(),
                                columns.stream().map(Column::name).toList(),
                                invalidation));
                checkSetUp(rule, table, root, columns);
            }
        }

        /** The rule's columns in each table that has them. Reports a problem if none has. */
        private Map<String, List<Column>> findKeyColumns(Rule rule, List<Table> tree) throws SQLException {
            Map<String, List<Column>> keyColumnsByOid = new HashMap<>();
            for (Table table : tree) {
                List<Column> columns = RuleResolution.findColumns(rule, tables.candidateColumns(table), true);
                if (columns != null) {
                    keyColumnsByOid.put(table.oid(), columns);
                }
            }
            if (keyColumnsByOid.isEmpty()) {
                result.reportMissingColumn(
                        rule,
                        catalog.findColumns(tree.subList(0, 1), List.of(SqlIdentifier.WILDCARD))
                                .getOrDefault(tree.get(0).oid(), List.of()));
            }
            return keyColumnsByOid;
        }

        /** Reports what keeps the table's changes, or their keys, out of the stream. A partitioned table has no rows of its own. */
        private void checkSetUp(Rule rule, Table table, Table root, List<Column> columns) throws SQLException {
            if (table.isPartitioned()) {
                if (table.isRoot() && !(table.hasPrimaryKey() && table.identityIndexHas(columns))) {
                    result.problems.warn(
                            rule,
                            "requires manual setup for each new partition of " + table.name()
                                    + ": set the partition's replica identity, and add it to the publication. Until a new partition is"
                                    + " set up, cached values are not invalidated, and expire after a short TTL instead");
                }
                return;
            }
            SetUpProblems problems = table.isRoot() ? result.problemsOf(rule) : result.toleratedProblems;
            if (!table.isLogged()) {
                problems.add(
                        rule,
                        "refers to " + table.name()
                                + ", which is a view, a foreign table or an unlogged table, so its changes are not in"
                                + " the WAL. List the ordinary tables that the values come from");
                return;
            }
            if (table.hasRowFilter() && !publication.lacks(table)) {
                problems.add(
                        rule,
                        "needs all rows of " + table.name() + ", but the publication 'lockstep' has a row filter"
                                + " on that table. Remove the row filter");
            }
            boolean isSafeToPublish = checkIdentity(rule, table, columns, problems);
            if (isSafeToPublish && publication.lacks(table)) {
                problems.addUnpublishedTable(rule, mayPublishWhole(rule, root) ? root.name() : "only " + table.name());
            }
        }

        /** Publishing a partitioned table also publishes all its partitions, including future ones. */
        private boolean mayPublishWhole(Rule rule, Table root) {
            return root.isPartitioned()
                    && mayPublishWholeByOid.computeIfAbsent(
                            root.oid(),
                            oid -> tables.tree(rule).stream()
                                    .filter(table -> table.rootOid().equals(oid))
                                    .allMatch(PostgresPublication::takesUpdatesWhenPublished));
        }

        /**
         * Reports a replica identity that lacks these columns. Returns whether the table can be published once the suggested SQL has run.
         */
        private boolean checkIdentity(Rule rule, Table table, List<Column> columns, SetUpProblems problems)
                throws SQLException {
            if ((table.hasFullIdentity() || table.identityIndexHas(columns)) && !table.hasUnpublishedIdentity()) {
                return true;
            }
            String requirement = "needs a replica identity on " + table.name()
                    + (columns.isEmpty()
                            ? ""
                            : " that includes the " + (columns.size() == 1 ? "column " : "columns ")
                                    + columns.stream().map(Column::name).collect(Collectors.joining(" and ")));
            if (table.hasUnpublishedIdentity()) {
                requirement += ". The current replica identity contains a generated column, so PostgreSQL rejects"
                        + " updates of the table while it is published";
            }
            if (table.hasColumnList()) { // with a full identity, updates would fail
                problems.add(
                        rule,
                        requirement + ". The table is published with a column list, which rules out REPLICA"
                                + " IDENTITY FULL, so use REPLICA IDENTITY USING INDEX");
                return false;
            }
            if (!table.hasGeneratedColumns()) {
                problems.add(rule, requirement, "alter table " + table.name() + " replica identity full");
                problems.add("Note: from PostgreSQL 18 on, updates fail on a table with REPLICA IDENTITY FULL once a"
                        + " generated column is added. To avoid that, use a unique index as the replica identity");
                return true;
            }
            List<String> sql = catalog.identityIndexSql(table, columns, tables.keyColumnsOfAllRules(table));
            if (sql.isEmpty()) {
                requirement +=
                        ". The table has generated columns, so its identity must be a unique index whose columns are all NOT NULL and not generated"
                                + (columns.isEmpty() ? "" : ". Alternatively, write " + rule.qualifiedTable() + "(*)");
            }
            problems.add(rule, requirement, sql.toArray(String[]::new));
            return !sql.isEmpty();
        }
    }
}
