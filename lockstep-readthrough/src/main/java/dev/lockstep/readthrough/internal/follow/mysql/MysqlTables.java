package dev.lockstep.readthrough.internal.follow.mysql;

import dev.lockstep.readthrough.internal.follow.log.ChangeLog;
import dev.lockstep.readthrough.internal.follow.log.Row;
import dev.lockstep.readthrough.internal.follow.log.RowInvalidation;
import dev.lockstep.readthrough.internal.follow.log.RuleResolution;
import dev.lockstep.readthrough.internal.follow.log.RuleResolution.Column;
import dev.lockstep.readthrough.internal.follow.log.SetUpProblems;
import dev.lockstep.readthrough.internal.follow.rule.KeyKind;
import dev.lockstep.readthrough.internal.follow.rule.RowNamer;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import dev.lockstep.readthrough.internal.follow.rule.SqlIdentifier;
import dev.lockstep.readthrough.internal.follow.rule.TablePattern;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The MySQL or MariaDB tables whose binlog changes invalidate caches, resolved from each cache's rules. They include the tables whose
 * foreign keys cascade into these.
 *
 * @param rules for each cache, the types of its key columns, or the error in its rules
 */
public record MysqlTables(Map<Table, List<Dependency>> dependenciesByTable, ChangeLog.ResolvedRules rules) {

    record Table(String schema, String name) {
        String quoted() {
            return quote(schema) + "." + quote(name);
        }

        String grantSelectSql(String account) {
            return "grant select on " + quoted() + " to " + account;
        }

        static String quote(String name) {
            return "`" + name.replace("`", "``") + "`";
        }

        @Override
        public String toString() {
            return schema + "." + name;
        }
    }

    /** What a change of a table means for a cache. */
    sealed interface Dependency {
        String cache();
    }

    /** Any change empties the cache. */
    record WholeTable(String cache) implements Dependency {}

    /** These columns make up the cache key. The count is that of all columns of the table, to notice rows of another layout. */
    record KeyColumns(RowInvalidation invalidation, List<KeyColumn> columns, int columnCount) implements Dependency {
        @Override
        public String cache() {
            return invalidation.cache();
        }
    }

    record KeyColumn(int index, boolean isUuid, int unsignedBits) {
        static KeyColumn of(Column column) {
            return new KeyColumn(
                    column.position() - 1,
                    column.kind() == KeyKind.BINARY_UUID,
                    MysqlTypes.unsignedBits(column.type()));
        }
    }

    /**
     * A parent table whose changes cascade, by a foreign key, into a table that the cache depends on. The binlog omits the cascaded
     * changes.
     *
     * @param onDelete whether deleting a parent row cascades
     * @param cascadingColumns the indexes of the parent's columns whose update cascades
     */
    record CascadeParent(String cache, boolean onDelete, List<Integer> cascadingColumns) implements Dependency {}

    /** Columns: 0 schema, 1 table, 2 engine. */
    private static final String TABLES_QUERY = """
            select table_schema, table_name, coalesce(engine, 'a view') from information_schema.tables
            where lower(table_name) like lower(?)""";

    /** Columns: 0 name, 1 position, 2 type, 3 collation, 4 extra, 5 table. */
    private static final String COLUMNS_QUERY = """
            select column_name, ordinal_position, column_type, collation_name, extra, table_name
            from information_schema.columns where table_schema = ? and table_name = ?""";

    /** The creation time also shows a rebuild that has ended with the same columns. */
    @SuppressWarnings("InlineFormatString")
    private static final String FINGERPRINT_QUERY = """
        select count(*), sum(crc32(concat_ws(' ', table_schema, table_name, create_time))) from information_schema.tables where %1$s
        union all
        select count(*), sum(crc32(concat_ws(' ', table_schema, table_name, ordinal_position, hex(column_name), hex(column_type), collation_name)))
        from information_schema.columns where %1$s""";

    private static final String QUOTED_NAME = "`(?:[^`]|``)++`";
    /** Groups: 1 referenced schema, 2 referenced table, 3 referenced columns, 4 the ON DELETE and ON UPDATE clauses. */
    private static final Pattern FOREIGN_KEY = Pattern.compile(
            "(?m)^\\s*CONSTRAINT %1$s FOREIGN KEY \\((?:%1$s|, ?)++\\) REFERENCES (?:(%1$s)\\.)?(%1$s) \\(((?:%1$s|, ?)++)\\)(.*)"
                    .formatted(QUOTED_NAME));

    /**
     * @param account the log reader's account, quoted for GRANT
     * @param isLogged whether the binlog has the changes of a schema
     * @param problems receives the problems of all caches
     */
    public static MysqlTables read(
            Connection connection,
            String schema,
            String account,
            Predicate<String> isLogged,
            Map<String, List<Rule>> rulesByCache,
            SetUpProblems problems)
            throws SQLException {
        Map<Table, List<Dependency>> dependenciesByTable = new HashMap<>();
        ChangeLog.ResolvedRules rules = new ChangeLog.ResolvedRules(new HashMap<>(), new HashMap<>());
        Map<List<String>, List<Row>> rowsByQuery = new HashMap<>();
        for (Map.Entry<String, List<Rule>> cache : rulesByCache.entrySet()) {
            RuleResolution result = new RuleResolution(cache.getKey());
            RuleResolver resolver =
                    new RuleResolver(connection, rowsByQuery, schema, account, isLogged, result, new HashMap<>());
            for (Rule rule : cache.getValue()) {
                resolver.resolve(rule);
            }
            boolean canBeFollowed = result.addTo(rules, problems);
            if (canBeFollowed) {
                resolver.dependenciesByTable.forEach((table, dependencies) -> dependenciesByTable
                        .computeIfAbsent(table, any -> new ArrayList<>())
                        .addAll(dependencies));
            }
        }
        return new MysqlTables(dependenciesByTable, rules);
    }

    /** A text that changes with the definitions of these tables, and with the tables that the rules' patterns match. */
    public String readFingerprint(Connection connection, String defaultSchema, Map<String, List<Rule>> rulesByCache)
            throws SQLException {
        StringBuilder fingerprint = new StringBuilder();
        List<Rule> patterns = rulesByCache.values().stream()
                .flatMap(List::stream)
                .filter(Rule::isPattern)
                .distinct()
                .toList();
        List<Row> candidates = findCandidates(connection, defaultSchema, patterns);
        for (Rule rule : patterns) {
            fingerprint.append(findMatches(candidates, defaultSchema, rule).keySet());
        }
        List<String> schemas = dependenciesByTable.keySet().stream()
                .map(Table::schema)
                .distinct()
                .toList();
        List<String> names = dependenciesByTable.keySet().stream()
                .map(Table::name)
                .distinct()
                .toList();
        if (!names.isEmpty()) {
            String condition = "table_schema in (?" + ", ?".repeat(schemas.size() - 1) + ") and table_name in (?"
                    + ", ?".repeat(names.size() - 1) + ")";
            fingerprint.append(Row.queryAll(
                    connection,
                    FINGERPRINT_QUERY.formatted(condition),
                    Stream.of(schemas, names, schemas, names)
                            .flatMap(List::stream)
                            .toArray(String[]::new)));
        }
        return fingerprint.toString();
    }

    /** The rows of {@code TABLES_QUERY} that may match these patterns. One query serves all, since each heartbeat repeats it. */
    private static List<Row> findCandidates(Connection connection, String defaultSchema, List<Rule> patterns)
            throws SQLException {
        if (patterns.isEmpty()) {
            return List.of();
        }
        String inSchema = " and lower(table_schema) like lower(?)";
        String otherPatterns = (" or lower(table_name) like lower(?)" + inSchema).repeat(patterns.size() - 1);
        SqlIdentifier schema = new SqlIdentifier(defaultSchema, /* quoted= */ true);
        return Row.queryAll(
                connection,
                TABLES_QUERY + inSchema + otherPatterns + " order by 1, 2",
                patterns.stream()
                        .flatMap(rule -> Stream.of(rule.table(), Objects.requireNonNullElse(rule.schema(), schema)))
                        .map(SqlIdentifier::toLike)
                        .toArray(String[]::new));
    }

    /** The candidates that match a pattern, each with the text at its asterisk. */
    private static Map<Row, String> findMatches(List<Row> candidates, String defaultSchema, Rule rule) {
        TablePattern pattern = new TablePattern(rule, List.of(defaultSchema));
        Map<Row, String> wildcardByTable = new LinkedHashMap<>();
        for (Row table : candidates) {
            String wildcard = pattern.match(table.text(0), table.text(1));
            if (wildcard != null && (pattern.includesViews() || !table.text(2).equals("a view"))) {
                wildcardByTable.put(table, wildcard);
            }
        }
        return wildcardByTable;
    }

    /**
     * Resolves the rules of one cache into {@code result} and {@code dependenciesByTable}.
     *
     * @param rowsByQuery by query and parameters. All caches share it, since many rules name the same tables and parents
     */
    private record RuleResolver(
            Connection connection,
            Map<List<String>, List<Row>> rowsByQuery,
            String schema,
            String account,
            Predicate<String> isLogged,
            RuleResolution result,
            Map<Table, Set<Dependency>> dependenciesByTable) {

        void resolve(Rule rule) throws SQLException {
            Map<Table, String> wildcardByTable = findTables(rule);
            Map<Table, List<Column>> columnsByTable = new HashMap<>();
            Map<Table, List<Column>> keyColumnsByTable = new HashMap<>();
            for (Table table : wildcardByTable.keySet()) {
                List<Column> columns = columnsOf(table);
                columnsByTable.put(table, columns);
                List<Column> keyColumns = RuleResolution.findColumns(rule, columns, /* likePostgresql= */ false);
                if (keyColumns != null) {
                    keyColumnsByTable.put(table, keyColumns);
                }
            }
            if (keyColumnsByTable.isEmpty()) {
                columnsByTable.values().stream()
                        .findFirst()
                        .ifPresent(columns -> result.reportMissingColumn(rule, columns));
                return;
            }
            RowNamer namer = result.addRule(rule, keyColumnsByTable.values());
            for (Map.Entry<Table, List<Column>> entry : columnsByTable.entrySet()) {
                Table table = entry.getKey();
                List<Column> keyColumns = keyColumnsByTable.get(table);
                Dependency dependency = new WholeTable(result.cache);
                if (keyColumns == null) {
                    result.warnOfTableWithoutColumn(rule, table.toString());
                } else if (namer != null) {
                    dependency = new KeyColumns(
                            result.addTable(rule, namer, wildcardByTable.getOrDefault(table, "")),
                            keyColumns.stream().map(KeyColumn::of).toList(),
                            entry.getValue().size());
                }
                add(rule, table, dependency);
            }
        }

        /** The rule's tables, each with the text at the pattern's asterisk. Reports a problem if there is none. */
        private Map<Table, String> findTables(Rule rule) throws SQLException {
            if (!rule.isPattern()) {
                SqlIdentifier defaultSchema = new SqlIdentifier(schema, /* quoted= */ true);
                Table table = findTable(rule, Objects.requireNonNullElse(rule.schema(), defaultSchema), rule.table());
                return table == null ? Map.of() : Map.of(table, "");
            }
            Map<Table, String> wildcardByTable = new HashMap<>();
            findMatches(findCandidates(connection, schema, List.of(rule)), schema, rule)
                    .forEach((row, wildcard) -> {
                        Table table = checkTable(rule, row);
                        if (table != null) {
                            wildcardByTable.put(table, wildcard);
                        }
                    });
            if (wildcardByTable.isEmpty()) {
                result.report(rule, "matches no table visible to the user " + account);
            }
            return wildcardByTable;
        }

        private @Nullable Table findTable(Rule rule, SqlIdentifier schemaName, SqlIdentifier name) throws SQLException {
            List<Row> tables = cachedQuery(TABLES_QUERY, name.toLike());
            Row schemaRow = Row.findByName(tables, 0, schemaName, /* likePostgresql= */ false);
            List<Row> inSchema = tables.stream()
                    .filter(row -> schemaRow != null && row.text(0).equals(schemaRow.text(0)))
                    .toList();
            Row tableRow = Row.findByName(inSchema, 1, name, /* likePostgresql= */ false);
            if (tableRow == null) {
                Table missing = new Table(schemaName.text(), name.text());
                result.report(
                        rule,
                        "needs the table " + missing + ". The table does not exist, or the user " + account
                                + " has no access to it",
                        missing.grantSelectSql(account));
                return null;
            }
            return checkTable(rule, tableRow);
        }

        /** Reports a table whose changes the binlog lacks. Returns null unless it is an InnoDB table. */
        private @Nullable Table checkTable(Rule rule, Row tableRow) {
            Table table = new Table(tableRow.text(0), tableRow.text(1));
            String engine = tableRow.text(2);
            if (!engine.equals("InnoDB")) {
                result.report(
                        rule,
                        "refers to " + table + ", which is not an InnoDB table ("
                                + (engine.equals("a view") ? "it is " : "its engine is ") + engine
                                + "). List the InnoDB tables that the values come from");
                return null;
            }
            if (!isLogged.test(table.schema())) {
                result.report(
                        rule,
                        "needs " + table + ", which binlog_do_db or binlog_ignore_db excludes from the"
                                + " binlog. Change that setting so that the table's database is logged");
            }
            return table;
        }

        private List<Row> cachedQuery(String sql, String... parameters) throws SQLException {
            List<String> key =
                    Stream.concat(Stream.of(sql), Stream.of(parameters)).toList();
            List<Row> rows = rowsByQuery.get(key);
            if (rows == null) {
                rows = parameters.length == 0
                        ? Row.executeUnprepared(connection, Row.TAG + sql)
                        : Row.queryAll(connection, sql, parameters);
                rowsByQuery.put(key, rows);
            }
            return rows;
        }

        private List<Column> columnsOf(Table table) throws SQLException {
            return cachedQuery(COLUMNS_QUERY, table.schema(), table.name()).stream()
                    .filter(row -> row.text(5).equals(table.name()))
                    .map(row -> new Column(
                            row.text(0),
                            Integer.parseInt(row.text(1)),
                            (row.text(2) + " " + row.text(3)).strip(),
                            row.text(4).contains("VIRTUAL") ? null : MysqlTypes.kindOf(row.text(2), row.text(3))))
                    .sorted(Comparator.comparingInt(Column::position))
                    .toList();
        }

        private void add(Rule rule, Table table, Dependency dependency) throws SQLException {
            boolean isNew = !dependenciesByTable.containsKey(table);
            dependenciesByTable.computeIfAbsent(table, any -> new HashSet<>()).add(dependency);
            if (isNew) {
                addParents(rule, table);
            }
        }

        /**
         * Adds the tables whose changes cascade into this one. Parses SHOW CREATE TABLE, since MariaDB's information_schema hides foreign
         * keys from read-only users.
         */
        private void addParents(Rule rule, Table child) throws SQLException {
            String definition;
            try {
                definition = cachedQuery("show create table " + child.quoted())
                        .get(0)
                        .text(1);
            } catch (SQLException e) {
                if (!"42000".equals(e.getSQLState())) { // access denied
                    throw e;
                }
                result.report(
                        rule,
                        "needs permission to read the definition of " + child + ", to check its foreign keys",
                        child.grantSelectSql(account));
                return;
            }
            for (Matcher foreignKey = FOREIGN_KEY.matcher(definition); foreignKey.find(); ) {
                boolean onDelete = foreignKey.group(4).matches(".*ON DELETE (CASCADE|SET).*");
                boolean onUpdate = foreignKey.group(4).matches(".*ON UPDATE (CASCADE|SET).*");
                SqlIdentifier schemaName = foreignKey.group(1) == null
                        ? new SqlIdentifier(child.schema(), /* quoted= */ true)
                        : SqlIdentifier.parse(foreignKey.group(1));
                Table parent = onDelete || onUpdate
                        ? findTable(rule, schemaName, SqlIdentifier.parse(foreignKey.group(2)))
                        : null;
                if (parent != null) {
                    List<Integer> columns = onUpdate ? columnIndexes(parent, foreignKey.group(3)) : List.of();
                    add(rule, parent, new CascadeParent(result.cache, onDelete, columns));
                }
            }
        }

        private List<Integer> columnIndexes(Table table, String names) throws SQLException {
            List<String> columnNames = Pattern.compile(QUOTED_NAME)
                    .matcher(names)
                    .results()
                    .map(name -> SqlIdentifier.parse(name.group()).text())
                    .toList();
            return columnsOf(table).stream()
                    .filter(column -> columnNames.stream().anyMatch(column.name()::equalsIgnoreCase))
                    .map(column -> column.position() - 1)
                    .toList();
        }
    }
}
