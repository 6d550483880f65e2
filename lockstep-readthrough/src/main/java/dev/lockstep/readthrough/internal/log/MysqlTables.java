package dev.lockstep.readthrough.internal.log;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The MySQL or MariaDB tables whose binlog changes invalidate caches, resolved from each cache's rules. The rule {@code offer(product_id)}
 * means that a changed row of {@code offer} invalidates the key in its column {@code product_id}. With {@code offer(*)}, any change clears
 * the cache. Tables whose foreign keys cascade into these tables are included.
 *
 * @param rules for each cache, the types of its key columns, or the error in its rules
 */
record MysqlTables(Map<Table, List<Dependency>> dependenciesByTable, ChangeLog.ResolvedRules rules) {

    record Table(String schema, String name) {
        String quoted() {
            return quote(schema) + "." + quote(name);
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

    /**
     * A dependency in which one column holds the cache key.
     *
     * @param columnCount the number of columns in the table
     * @param unsignedBits the width of an unsigned integer column, else 0. The binlog does not record signedness
     */
    record KeyColumn(String cache, int columnIndex, int columnCount, int unsignedBits) implements Dependency {}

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
            where lower(table_name) = lower(?)""";

    /** Columns: 0 name, 1 position, 2 data type, 3 full type, 4 collation, 5 extra, 6 table. */
    private static final String COLUMNS_QUERY = """
            select column_name, ordinal_position, data_type, column_type, collation_name, extra, table_name
            from information_schema.columns where table_schema = ? and table_name = ?""";

    private static final Map<String, Integer> BITS_BY_INTEGER_TYPE =
            Map.of("tinyint", 8, "smallint", 16, "mediumint", 24, "int", 32, "bigint", 64);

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
    static MysqlTables read(
            Connection connection,
            String schema,
            String account,
            Predicate<String> isLogged,
            Map<String, List<Rule>> rulesByCache,
            SetUpProblems problems)
            throws SQLException {
        Map<Table, List<Dependency>> dependenciesByTable = new HashMap<>();
        ChangeLog.ResolvedRules rules = new ChangeLog.ResolvedRules(new HashMap<>(), new HashMap<>());
        for (Map.Entry<String, List<Rule>> cache : rulesByCache.entrySet()) {
            RuleResolver resolver = new RuleResolver(connection, schema, account, isLogged, cache.getKey());
            for (Rule rule : cache.getValue()) {
                resolver.resolve(rule);
            }
            if (resolver.problems.isEmpty()) {
                rules.keyKindsByCache().put(cache.getKey(), resolver.kinds);
                resolver.dependenciesByTable.forEach((table, dependencies) -> dependenciesByTable
                        .computeIfAbsent(table, any -> new ArrayList<>())
                        .addAll(dependencies));
            } else {
                rules.errorsByCache().put(cache.getKey(), resolver.problems.toString());
                problems.addAll(resolver.problems);
            }
        }
        return new MysqlTables(dependenciesByTable, rules);
    }

    /** Resolves the rules of one cache. */
    private static final class RuleResolver {
        final SetUpProblems problems = new SetUpProblems();
        final Set<KeyKind> kinds = EnumSet.noneOf(KeyKind.class);
        final Map<Table, Set<Dependency>> dependenciesByTable = new HashMap<>();
        private final Connection connection;
        private final String schema;
        private final String account;
        private final Predicate<String> isLogged;
        private final String cache;

        RuleResolver(Connection connection, String schema, String account, Predicate<String> isLogged, String cache) {
            this.connection = connection;
            this.schema = schema;
            this.account = account;
            this.isLogged = isLogged;
            this.cache = cache;
        }

        void resolve(Rule rule) throws SQLException {
            // Without a schema in the rule, use the default schema as a quoted (true) identifier.
            Table table = findTable(
                    rule, Objects.requireNonNullElse(rule.schema(), new SqlIdentifier(schema, true)), rule.table());
            if (table == null) {
                return;
            }
            SqlIdentifier column = rule.column();
            Dependency dependency = column == null ? new WholeTable(cache) : resolveKeyColumn(rule, table, column);
            if (dependency != null) {
                add(rule, table, dependency);
            }
        }

        private @Nullable Table findTable(Rule rule, SqlIdentifier schemaName, SqlIdentifier name) throws SQLException {
            List<Row> tables = Row.queryAll(connection, TABLES_QUERY, name.text());
            // Match the schema (column 0), then the table (column 1). False selects MySQL's rules for the case of
            // names.
            Row schemaRow = Row.findByName(tables, 0, schemaName, false);
            Row tableRow = schemaRow == null
                    ? null
                    : Row.findByName(
                            tables.stream()
                                    .filter(row -> row.text(0).equals(schemaRow.text(0)))
                                    .toList(),
                            1,
                            name,
                            false);
            if (tableRow == null) {
                Table missing = new Table(schemaName.text(), name.text());
                problems.add(
                        rule,
                        "needs the table " + missing + ". There is no such table, or the user " + account
                                + " may not see it",
                        "grant select on " + missing.quoted() + " to " + account);
                return null;
            }
            Table table = new Table(tableRow.text(0), tableRow.text(1));
            if (!tableRow.text(2).equals("InnoDB")) {
                problems.add(
                        rule,
                        "names " + table + ", which is " + tableRow.text(2)
                                + ". Name the InnoDB tables that the values come from");
                return null;
            }
            if (!isLogged.test(table.schema())) {
                problems.add(rule, "needs " + table + ", which binlog_do_db or binlog_ignore_db leaves out of the log");
            }
            return table;
        }

        private List<Row> columnsOf(Table table) throws SQLException {
            return Row.queryAll(connection, COLUMNS_QUERY, table.schema(), table.name()).stream()
                    .filter(column -> column.text(6).equals(table.name()))
                    .toList();
        }

        private @Nullable KeyColumn resolveKeyColumn(Rule rule, Table table, SqlIdentifier columnName)
                throws SQLException {
            List<Row> columns = columnsOf(table);
            Row column = Row.findByName(columns, 0, columnName, false);
            if (column == null) {
                problems.add(
                        rule,
                        "names no column. The table has "
                                + columns.stream().map(row -> row.text(0)).toList());
                return null;
            }
            Integer bits = BITS_BY_INTEGER_TYPE.get(column.text(2));
            boolean isText = column.text(2).matches("(var)?char|\\w*text")
                    && column.text(4).matches("(utf8|ascii).*_bin");
            if ((bits == null && !isText) || column.text(5).contains("VIRTUAL")) {
                problems.add(
                        rule,
                        "names a column that cannot be a key, since it is "
                                + String.join(" ", column.text(3), column.text(4), column.text(5))
                                        .strip()
                                + ". Expected a stored integer, or UTF-8 text with a binary collation, under which a row has only one"
                                + " key. Or write " + rule.table() + "(*)");
                return null;
            }
            // PADDED_TEXT is text whose trailing spaces MySQL ignores in comparisons.
            kinds.add(isText ? KeyKind.PADDED_TEXT : KeyKind.INTEGER);
            return new KeyColumn(
                    cache,
                    Integer.parseInt(column.text(1)) - 1,
                    columns.size(),
                    bits != null && column.text(3).contains("unsigned") ? bits : 0);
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
                definition = Row.executeUnprepared(connection, "show create table " + child.quoted())
                        .get(0)
                        .text(1);
            } catch (SQLException e) {
                if (!"42000".equals(e.getSQLState())) {
                    throw e;
                }
                problems.add(
                        rule,
                        "needs the definition of " + child,
                        "grant select on " + child.quoted() + " to " + account);
                return;
            }
            for (Matcher foreignKey = FOREIGN_KEY.matcher(definition); foreignKey.find(); ) {
                boolean onDelete = foreignKey.group(4).matches(".*ON DELETE (CASCADE|SET).*");
                boolean onUpdate = foreignKey.group(4).matches(".*ON UPDATE (CASCADE|SET).*");
                SqlIdentifier schemaName = foreignKey.group(1) == null
                        ? new SqlIdentifier(child.schema(), true)
                        : SqlIdentifier.parse(foreignKey.group(1));
                Table parent = onDelete || onUpdate
                        ? findTable(rule, schemaName, SqlIdentifier.parse(foreignKey.group(2)))
                        : null;
                if (parent != null) {
                    add(
                            rule,
                            parent,
                            new CascadeParent(
                                    cache,
                                    onDelete,
                                    onUpdate ? columnIndexes(parent, foreignKey.group(3)) : List.of()));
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
                    .filter(column -> columnNames.stream().anyMatch(column.text(0)::equalsIgnoreCase))
                    .map(column -> Integer.parseInt(column.text(1)) - 1)
                    .toList();
        }
    }
}
