package dev.lockstep.readthrough.internal.log;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The PostgreSQL tables whose changes invalidate caches, resolved from each cache's rules. The rule {@code offer(product_id)} means that a
 * changed row of {@code offer} invalidates the key in its column {@code product_id}. With {@code offer(*)}, any change clears the cache.
 *
 * <p>Changes arrive by logical replication. So each table must be published, and its replica identity must include the key column, or the
 * stream would lack the old key. Each violation is reported as a problem, with the SQL that fixes it where possible.
 *
 * @param dependenciesByOid by the OID of each table and partition
 * @param rules for each cache, the types of its key columns, or the error in its rules
 * @param fingerprint changes with any DDL on the tables or the publication, neither of which appears in the replication stream
 */
record PostgresTables(
        Map<Integer, List<Dependency>> dependenciesByOid, ChangeLog.ResolvedRules rules, String fingerprint) {

    static final String PUBLICATION = "lockstep";

    /**
     * A cache's dependency on a table.
     *
     * @param column holds the cache key; null if any change clears the cache
     */
    record Dependency(String cache, String table, @Nullable String column) {}

    /** Columns: 0 schema, 1 table, 2 OID. */
    private static final String TABLES_QUERY = """
            select n.nspname, c.relname, c.oid from pg_class c join pg_namespace n on n.oid = c.relnamespace
            where lower(c.relname::text collate "default") = lower(?) and c.relkind in ('r', 'p', 'v', 'm', 'f')""";

    /** Columns: 0 name, 1 declared type, 2 base type, 3 whether it is not generated and collates deterministically. */
    private static final String COLUMNS_QUERY = """
            select a.attname, format_type(a.atttypid, null), coalesce(nullif(t.typbasetype, 0), t.oid)::regtype::text,
              a.attgenerated = '' and coalesce((select collisdeterministic from pg_collation where oid = a.attcollation), true)
            from pg_attribute a join pg_type t on t.oid = a.atttypid
            where a.attrelid = ?::oid and a.attnum > 0 and not a.attisdropped""";

    /**
     * A row for a table, and one for each of its partitions and children. It reads the publication from the catalog itself, since the view
     * {@code pg_publication_tables} waits for every table that a migration has locked. Columns:
     *
     * <ul>
     *   <li>0: OID
     *   <li>1: qualified name
     *   <li>2: kind and persistence; {@code rp} is an ordinary logged table, {@code pp} a partitioned one
     *   <li>3: which rows are published: {@code all}, {@code filtered}, or null for none
     *   <li>4: whether it has a replica identity
     *   <li>5: whether that includes the key column
     *   <li>6: whether any publication has a column list for it
     *   <li>7: its DDL fingerprint
     *   <li>8: whether it has generated columns
     *   <li>9: whether its replica identity has an unpublished generated column (PostgreSQL 18 and later)
     * </ul>
     */
    private static final String TABLE_TREE_QUERY = """
            with recursive tree(oid, depth) as (
              select ?::oid, 0 union all select inhrelid, depth + 1 from pg_inherits, tree where inhparent = tree.oid)
            select c.oid, format('%I.%I', n.nspname, c.relname), c.relkind::text || c.relpersistence::text,
              (select case when to_jsonb(r) ->> 'prqual' is not null then 'filtered'
                  when p.puballtables then case when r.oid is null then 'all' end
                  when exists (select from pg_class a
                    where (a.oid = c.oid or a.oid in (select relid from pg_partition_ancestors(c.oid)))
                      and (a.oid in (select prrelid from pg_publication_rel where prpubid = p.oid) or $IN_SCHEMA)) then 'all' end
                from pg_publication p left join pg_publication_rel r on r.prpubid = p.oid and r.prrelid = c.oid
                where p.pubname = 'lockstep'),
              c.relreplident = 'f' or i.indrelid is not null,
              c.relreplident = 'f' or (select attnum from pg_attribute where attrelid = c.oid and attname = ?)
                = any ((i.indkey::int2[])[0:i.indnkeyatts - 1]),
              exists (select from pg_publication_rel r where prrelid = c.oid and to_jsonb(r) ->> 'prattrs' is not null),
              concat_ws(' ', c.oid, c.xmin, c.relfilenode, i.indexrelid,
                (select string_agg(xmin::text, ',' order by attnum) from pg_attribute where attrelid = c.oid)),
              exists (select from pg_attribute where attrelid = c.oid and attgenerated <> ''),
              current_setting('server_version_num')::int >= 180000 and exists (select from pg_attribute
                where attrelid = c.oid and attgenerated <> '' and (c.relreplident = 'f' or attnum = any (i.indkey::int2[]))
                  and attgenerated::text is distinct from (select to_jsonb(p) ->> 'pubgencols' from pg_publication p where pubname = 'lockstep'))
            from tree join pg_class c using (oid) join pg_namespace n on n.oid = c.relnamespace
              left join pg_index i on i.indrelid = c.oid and i.indisvalid and i.indimmediate
                and case c.relreplident when 'd' then i.indisprimary when 'i' then i.indisreplident end
            order by depth, c.oid""";

    private static final String IN_SCHEMA =
            "a.relnamespace in (select pnnspid from pg_publication_namespace where pnpubid = p.oid)";

    /**
     * Proposes a unique index as a table's replica identity: the columns of its primary key and current identity, plus the cache's key
     * column. Columns: 0 index name, 1 column list. Returns no row if no such index qualifies.
     */
    private static final String IDENTITY_INDEX_QUERY = """
            select format('lockstep_%s_%s', attrelid, left(md5(string_agg(attname, ',' order by attnum)), 6)), string_agg(quote_ident(attname), ', ' order by attnum)
            from pg_attribute a where attrelid = ?::oid and (attname = ? or exists (select from pg_index
              where indrelid = attrelid and (indisprimary or indisreplident) and attnum = any (indkey::int2[])))
            group by attrelid having bool_and(attnotnull and attgenerated = '')
              and exists (select from pg_index where indrelid = attrelid and indisprimary and indimmediate)""";

    /** Columns: 0 whether all kinds of change are published, per partition; 1 the publication's fingerprint. */
    private static final String PUBLICATION_QUERY = """
            select pubinsert and pubupdate and pubdelete and pubtruncate and not pubviaroot,
              concat_ws(' ', oid, xmin,
                (select string_agg(oid::text, ',' order by oid) from pg_publication_rel where prpubid = p.oid), %s)
            from pg_publication p where pubname = 'lockstep'""";

    private static final String PUBLISHED_SCHEMAS =
            "(select string_agg(oid::text, ',' order by oid) from pg_publication_namespace where pnpubid = p.oid)";

    private static final Map<String, KeyKind> KEY_KIND_BY_TYPE = Map.of(
            "smallint", KeyKind.INTEGER,
            "integer", KeyKind.INTEGER,
            "bigint", KeyKind.INTEGER,
            "uuid", KeyKind.UUID,
            "text", KeyKind.TEXT,
            "character varying", KeyKind.TEXT);

    /**
     * Resolves all rules against the catalog.
     *
     * @param problems receives the configuration problems of all caches
     */
    static PostgresTables read(
            PostgresQueries queries, List<String> schemas, Map<String, List<Rule>> rulesByCache, SetUpProblems problems)
            throws SQLException {
        List<Row> publication = queries.queryAll(
                PUBLICATION_QUERY.formatted(supportsSchemaPublications(queries) ? PUBLISHED_SCHEMAS : "0"));
        StringBuilder fingerprint = new StringBuilder(publication.toString());
        Map<Integer, List<Dependency>> dependenciesByOid = new HashMap<>();
        ChangeLog.ResolvedRules rules = new ChangeLog.ResolvedRules(new HashMap<>(), new HashMap<>());
        for (Map.Entry<String, List<Rule>> cache : new TreeMap<>(rulesByCache).entrySet()) {
            RuleResolver resolver = new RuleResolver(queries, schemas, cache.getKey(), fingerprint);
            resolver.checkPublication(publication);
            for (Rule rule : cache.getValue()) {
                resolver.resolve(rule);
            }
            if (resolver.problems.isEmpty()) {
                rules.keyKindsByCache().put(cache.getKey(), resolver.kinds);
                resolver.dependenciesByOid.forEach((table, dependencies) -> dependenciesByOid
                        .computeIfAbsent(table, any -> new ArrayList<>())
                        .addAll(dependencies));
            } else {
                rules.errorsByCache().put(cache.getKey(), resolver.problems.toString());
                problems.addAll(resolver.problems);
            }
        }
        return new PostgresTables(
                dependenciesByOid, rules, fingerprint.toString() + new TreeMap<>(rules.errorsByCache()));
    }

    private static boolean supportsSchemaPublications(PostgresQueries queries) throws SQLException {
        return queries.connection().getMetaData().getDatabaseMajorVersion() >= 15;
    }

    /** Resolves the rules of one cache. */
    private static final class RuleResolver {
        final SetUpProblems problems = new SetUpProblems();
        final Set<KeyKind> kinds = EnumSet.noneOf(KeyKind.class);
        final Map<Integer, List<Dependency>> dependenciesByOid = new HashMap<>();
        private final PostgresQueries queries;
        private final List<String> schemas;
        private final String cache;
        private final StringBuilder fingerprint;
        private boolean publicationOptionsValid = true;

        RuleResolver(PostgresQueries queries, List<String> schemas, String cache, StringBuilder fingerprint) {
            this.queries = queries;
            this.schemas = schemas;
            this.cache = cache;
            this.fingerprint = fingerprint;
        }

        void checkPublication(List<Row> publication) {
            if (publication.isEmpty()) {
                problems.add("The database has no publication lockstep", "create publication lockstep");
            } else if (!publication.get(0).isTrue(0)) {
                publicationOptionsValid = false;
                problems.add(
                        "The publication lockstep leaves out some kinds of change, or hides partitions",
                        "alter publication lockstep set (publish = 'insert, update, delete, truncate',"
                                + " publish_via_partition_root = false)");
            }
        }

        void resolve(Rule rule) throws SQLException {
            String tableOid = findTableOid(rule);
            if (tableOid == null) {
                problems.add(rule, "names no table" + (rule.schema() == null ? " in the schemas " + schemas : ""));
                return;
            }
            SqlIdentifier columnName = rule.column();
            String column = columnName == null ? null : resolveKeyColumn(rule, tableOid, columnName);
            if (columnName != null && column == null) {
                return;
            }
            List<Row> tree = queries.queryAll(
                    TABLE_TREE_QUERY.replace("$IN_SCHEMA", supportsSchemaPublications(queries) ? IN_SCHEMA : "false"),
                    tableOid,
                    Objects.toString(column, ""));
            List<String> unpublished = new ArrayList<>();
            // Columns used here: 0 OID, 1 name, 2 kind, 3 published rows, 7 DDL fingerprint.
            for (Row table : tree) {
                fingerprint.append(table.text(7)).append(';');
                dependenciesByOid
                        .computeIfAbsent((int) Long.parseLong(table.text(0)), any -> new ArrayList<>())
                        .add(new Dependency(cache, table.text(1), column));
                // Collect the tables that hold rows (not partitioned parents) and can be published, but are not.
                if (!table.text(2).equals("pp")
                        && checkTable(rule, table, column)
                        && table.text(3).isEmpty()) {
                    unpublished.add("only " + table.text(1));
                }
            }
            if (!unpublished.isEmpty() && publicationOptionsValid) {
                // Publishing a partitioned parent also publishes future partitions. Advise that only if the parent has
                // a primary key, since updates fail on a published partition without a replica identity.
                Row root = tree.get(0);
                boolean publishRoot = root.text(2).equals("pp")
                        && !queries.queryAll(
                                        "select 1 from pg_index where indrelid = ?::oid and indisprimary and indimmediate",
                                        tableOid)
                                .isEmpty();
                for (String table : publishRoot ? List.of(root.text(1)) : unpublished) {
                    problems.addUnpublishedTable(rule, table);
                }
            }
        }

        private @Nullable String findTableOid(Rule rule) throws SQLException {
            List<Row> tables = queries.queryAll(TABLES_QUERY, rule.table().text());
            SqlIdentifier schema = rule.schema();
            // findByName() matches the given column against a name. True selects PostgreSQL's rules for the case of
            // names.
            Row schemaRow = schema == null ? null : Row.findByName(tables, 0, schema, true);
            List<String> searchPath =
                    schema == null ? schemas : schemaRow == null ? List.of() : List.of(schemaRow.text(0));
            // First try the name as PostgreSQL would resolve it in the application's SQL. Only then accept a name in
            // another case.
            for (SqlIdentifier name : List.of(rule.table().foldedForPostgresql(), rule.table())) {
                for (String schemaName : searchPath) {
                    Row table = Row.findByName(
                            tables.stream()
                                    .filter(row -> row.text(0).equals(schemaName))
                                    .toList(),
                            1,
                            name,
                            true);
                    if (table != null) {
                        return table.text(2);
                    }
                }
            }
            return null;
        }

        private @Nullable String resolveKeyColumn(Rule rule, String table, SqlIdentifier columnName)
                throws SQLException {
            List<Row> columns = queries.queryAll(COLUMNS_QUERY, table);
            Row column = Row.findByName(columns, 0, columnName, true);
            if (column == null) {
                problems.add(
                        rule,
                        "names no column. The table has "
                                + columns.stream().map(row -> row.text(0)).toList());
                return null;
            }
            KeyKind kind = KEY_KIND_BY_TYPE.get(column.text(2));
            if (kind == null || !column.isTrue(3)) {
                problems.add(
                        rule,
                        "names a column that cannot be a key, since it "
                                + (kind == null
                                        ? "has the type " + column.text(1)
                                        : "is generated, or has a nondeterministic collation")
                                + ". Expected an integer, uuid, text or varchar. Or write " + rule.table() + "(*)");
                return null;
            }
            kinds.add(kind);
            return column.text(0);
        }

        /**
         * Checks a row of TABLE_TREE_QUERY, and reports its problems. Returns whether the table can be published safely once the suggested
         * SQL has run.
         */
        private boolean checkTable(Rule rule, Row table, @Nullable String column) throws SQLException {
            String name = table.text(1);
            if (!table.text(2).equals("rp")) {
                problems.add(
                        rule,
                        "names " + name + ", which is a view, or a foreign or unlogged table, and so is not in the"
                                + " log. Name the ordinary tables that the values come from");
                return false;
            }
            if (!table.text(3).isEmpty() && !table.text(3).equals("all")) {
                problems.add(rule, "needs all rows of " + name + ". Remove its filter from the publication lockstep");
            }
            // Nothing to fix if the table has a replica identity (4) that includes the key column, if any (5), and no
            // unpublished generated column (9).
            if (table.isTrue(column == null ? 4 : 5) && !table.isTrue(9)) {
                return true;
            }
            String requirement =
                    "needs a replica identity of " + name + (column == null ? "" : " that has the column " + column);
            if (table.isTrue(9)) {
                requirement +=
                        ", without a generated column. PostgreSQL refuses updates of a published table with the present one";
            }
            if (table.isTrue(6)) { // a column list: with a full identity, updates would fail
                problems.add(
                        rule,
                        requirement + ". A publication has only some of its columns, so choose an index for that");
                return false;
            }
            if (table.isTrue(8)) { // generated columns: likewise from PostgreSQL 18 on
                return adviseIndex(rule, table, column, requirement);
            }
            problems.add(rule, requirement, "alter table " + name + " replica identity full");
            problems.add(
                    "From PostgreSQL 18 on, a table with a full identity refuses updates once it gets a generated column. A unique index as its identity avoids that");
            return true;
        }

        /** Suggests a unique index as the replica identity. Returns false if the table's columns allow none. */
        private boolean adviseIndex(Rule rule, Row table, @Nullable String column, String requirement)
                throws SQLException {
            List<Row> index = queries.queryAll(IDENTITY_INDEX_QUERY, table.text(0), Objects.toString(column, ""));
            if (index.isEmpty()) {
                problems.add(
                        rule,
                        requirement
                                + ". The table has generated columns, so its identity must be a unique index whose columns are all NOT NULL and not generated"
                                + (column == null ? "" : ". Or write " + rule.table() + "(*)"));
                return false;
            }
            String name = index.get(0).text(0);
            problems.add(
                    rule,
                    requirement,
                    "create unique index concurrently " + name + " on " + table.text(1) + " ("
                            + index.get(0).text(1) + ")",
                    "alter table " + table.text(1) + " replica identity using index " + name);
            return true;
        }
    }
}
