package dev.lockstep.readthrough.internal.follow.catalog;

import dev.lockstep.readthrough.internal.follow.log.Row;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** The queries by which a {@link TableDiscovery} lists a database's tables, keys, views and functions. */
public record CatalogListing(boolean isMysql, Queries queries) {

    /** Runs a query on the follower's connection. */
    public interface Queries {
        List<Row> queryAll(String sql, String... parameters) throws SQLException;
    }

    /**
     * A table or view. The components are the columns of the queries for relations, which on MySQL fill only the first three.
     *
     * @param quotedName qualified, for SQL that the user runs
     * @param isSafeToPublish whether its updates still work once it is published
     * @param version changes with its definition
     * @param takesFullIdentity whether it can be published safely with {@code replica identity full}
     * @param isLogged false for a materialized view, and for an unlogged or foreign table
     */
    record Entry(
            String schema,
            String name,
            boolean isView,
            boolean isPublished,
            boolean hasRowPolicy,
            boolean isSafeToPublish,
            String quotedName,
            String oid,
            String version,
            boolean takesFullIdentity,
            boolean isLogged) {

        Name fullName() {
            return new Name(schema, name);
        }
    }

    record Name(String schema, String relation) {}

    private static final String POSTGRESQL_RELATIONS = """
            with publication as (select oid, puballtables from pg_publication where pubname = 'lockstep'),
              published as (select coalesce(pg_partition_root(prrelid)::oid, prrelid) oid from pg_publication_rel
                where prpubid in (select oid from publication))
            select n.nspname, c.relname, c.relkind = 'v',
              c.relkind in ('r', 'p') and not c.relispartition and c.relpersistence = 'p'
                and (c.oid in (table published) or exists (select from publication where puballtables) or $IN_SCHEMA),
              c.relrowsecurity,
              c.relkind in ('r', 'p') and c.relreplident = 'd' and exists (select from pg_index i where indrelid = c.oid and indisprimary
                and indimmediate and not exists (select from pg_attribute
                  where attrelid = c.oid and attnum = any (i.indkey::int2[]) and attgenerated <> '')),
              case c.relkind when 'r' then 'only ' else '' end || format('%I.%I', n.nspname, c.relname), c.oid,
              concat(c.xmin, ' ', (select string_agg(xmin::text, ',' order by oid) from pg_rewrite where ev_class = c.oid)),
              c.relkind = 'r' and c.relpersistence = 'p' and c.relreplident <> 'i'
                and not exists (select from pg_publication_rel where prrelid = c.oid)
                and not exists (select from pg_attribute where attrelid = c.oid and attgenerated <> '' and not attisdropped),
              c.relkind in ('r', 'p') and c.relpersistence = 'p'
            from pg_class c join pg_namespace n on n.oid = c.relnamespace
            where c.relkind in ('r', 'p', 'v', 'm', 'f') and n.nspname !~ '^(pg_|information_schema$)'
            order by 1, 2""";

    private static final String IN_PUBLISHED_SCHEMA =
            "c.relnamespace in (select pnnspid from pg_publication_namespace where pnpubid in (select oid from publication))";

    /** The key columns, the most selective first. Only those of the replica identity, since the log has no old values of others. */
    private static final String POSTGRESQL_KEYS = """
            select n.nspname, c.relname, a.attname
            from pg_index i join pg_class c on c.oid = i.indrelid join pg_namespace n on n.oid = c.relnamespace
              cross join unnest(i.indkey::int2[]) with ordinality k (attnum, place)
              join pg_attribute a on a.attrelid = c.oid and a.attnum = k.attnum
            where c.oid = any (?::oid[]) and place <= indnkeyatts and case c.relreplident
              when 'f' then indisprimary or place = 1 when 'i' then indisreplident else indisprimary end
            order by 1, 2, indisunique and indnkeyatts = 1 desc, indisprimary desc, place desc, 3""";

    /** With this search path, the definitions qualify all names. The query waits for tables that a migration has locked. */
    private static final String POSTGRESQL_VIEWS = """
            set local search_path = pg_catalog;
            select n.nspname, c.relname, pg_get_viewdef(c.oid) from pg_class c join pg_namespace n on n.oid = c.relnamespace
            where c.oid = any (?::oid[])""";

    /** Users' functions that are not immutable. One may pass for a built-in function of the same name, or be called like a column. */
    private static final String POSTGRESQL_FUNCTIONS = """
            select distinct lower(proname) from pg_proc p join pg_namespace n on n.oid = pronamespace
            where nspname !~ '^(pg_|information_schema$)' and provolatile <> 'i' and prorettype <> 'trigger'::regtype
              and not exists (select from pg_depend where classid = p.tableoid and objid = p.oid and deptype = 'e')""";

    @SuppressWarnings("InlineFormatString")
    private static final String MYSQL_RELATIONS = """
            select table_schema, table_name, table_type = 'VIEW', 0, 0, 0, '', '', '', 0, 1 from information_schema.tables
            where %s order by 1, 2""";

    private static final String MYSQL_KEYS = """
            select table_schema, table_name, column_name from information_schema.statistics
            where table_schema in (%s) and column_name is not null and (seq_in_index = 1 or index_name = 'PRIMARY')
            order by 1, 2, index_name = 'PRIMARY' desc, non_unique, seq_in_index desc, 3""";

    private static final String MYSQL_VIEWS =
            "select table_schema, table_name, view_definition from information_schema.views where table_schema in (%s) order by 1, 2";

    /** @param schemaPatterns for LIKE; PostgreSQL lists all schemas, since any may be on a search path */
    List<Entry> relations(List<String> schemaPatterns) throws SQLException {
        List<Row> rows;
        if (isMysql) {
            String condition = "lower(table_schema) like lower(?)";
            rows = queries.queryAll(
                    MYSQL_RELATIONS.formatted(condition + (" or " + condition).repeat(schemaPatterns.size() - 1)),
                    schemaPatterns.toArray(String[]::new));
        } else {
            boolean publishesSchemas = queries.queryAll("select current_setting('server_version_num')::int >= 150000")
                    .get(0)
                    .isTrue(0);
            rows = queries.queryAll(
                    POSTGRESQL_RELATIONS.replace("$IN_SCHEMA", publishesSchemas ? IN_PUBLISHED_SCHEMA : "false"));
        }
        return rows.stream()
                .map(row -> new Entry(
                        row.text(0),
                        row.text(1),
                        row.isTrue(2),
                        row.isTrue(3),
                        row.isTrue(4),
                        row.isTrue(5),
                        row.text(6),
                        row.text(7),
                        row.text(8),
                        row.isTrue(9),
                        row.isTrue(10)))
                .toList();
    }

    /** For each table, the columns by which rows are looked up, the most selective first. */
    Map<Name, List<String>> keyColumns(List<Entry> tables) throws SQLException {
        return queryFor(tables, isMysql ? MYSQL_KEYS : POSTGRESQL_KEYS).stream()
                .collect(Collectors.groupingBy(
                        CatalogListing::nameIn, Collectors.mapping(row -> row.text(2), Collectors.toList())));
    }

    /** For each view, its query, which is empty if the user may not see it. */
    Map<Name, String> viewDefinitions(List<Entry> views) throws SQLException {
        Map<Name, String> definitions = new HashMap<>();
        queryFor(views, isMysql ? MYSQL_VIEWS : POSTGRESQL_VIEWS)
                .forEach(row -> definitions.put(nameIn(row), row.text(2)));
        return definitions;
    }

    private static Name nameIn(Row row) {
        return new Name(row.text(0), row.text(1));
    }

    /** The names of stored functions that may read tables. MySQL's cannot hide behind the name of a built-in one. */
    Set<String> storedFunctions() throws SQLException {
        return isMysql
                ? Set.of()
                : queries.queryAll(POSTGRESQL_FUNCTIONS).stream()
                        .map(row -> row.text(0))
                        .collect(Collectors.toCollection(TreeSet::new));
    }

    /** Runs a query whose one parameter is the relations' OIDs. On MySQL it takes their schemas instead, and the rows are filtered here. */
    private List<Row> queryFor(List<Entry> relations, String sql) throws SQLException {
        if (relations.isEmpty()) {
            return List.of();
        }
        if (!isMysql) {
            return queries.queryAll(sql, relations.stream().map(Entry::oid).collect(Collectors.joining(",", "{", "}")));
        }
        String[] schemas = relations.stream().map(Entry::schema).distinct().toArray(String[]::new);
        Set<Name> names = relations.stream().map(Entry::fullName).collect(Collectors.toSet());
        return queries.queryAll(sql.formatted("?" + ", ?".repeat(schemas.length - 1)), schemas).stream()
                .filter(row -> names.contains(nameIn(row)))
                .toList();
    }
}
