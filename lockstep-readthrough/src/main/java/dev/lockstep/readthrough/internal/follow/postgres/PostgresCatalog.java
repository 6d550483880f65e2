package dev.lockstep.readthrough.internal.follow.postgres;

import dev.lockstep.readthrough.internal.follow.log.Row;
import dev.lockstep.readthrough.internal.follow.log.RuleResolution.Column;
import dev.lockstep.readthrough.internal.follow.rule.KeyKind;
import dev.lockstep.readthrough.internal.follow.rule.SqlIdentifier;
import java.sql.SQLException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Reads the definitions of followed tables from PostgreSQL's catalog. Each query covers many tables, and locks none. */
record PostgresCatalog(PostgresQueries queries) {

    /**
     * A table, a partition or an inheriting child.
     *
     * @param rootOid the table that the rule names
     * @param name qualified and quoted
     * @param kind {@code relkind} ({@code r} for an ordinary table, {@code p} for a partitioned one), then {@code relpersistence}
     * @param publishedRows {@code all}, {@code filtered}, or empty for none
     * @param identityPositions the columns of the index that is its replica identity
     * @param hasColumnList in any publication
     * @param hasUnpublishedIdentity whether its identity has a generated column that is not published (PostgreSQL 18 and later)
     * @param fingerprint changes with any DDL on it, which gives its rows in the catalog a new {@code xmin}
     */
    record Table(
            String oid,
            String rootOid,
            String name,
            String kind,
            String publishedRows,
            boolean hasFullIdentity,
            List<String> identityPositions,
            boolean hasPrimaryKey,
            boolean hasColumnList,
            boolean hasGeneratedColumns,
            boolean hasUnpublishedIdentity,
            String fingerprint) {

        boolean isRoot() {
            return oid.equals(rootOid);
        }

        boolean isPartitioned() {
            return kind.equals("pp");
        }

        boolean isLogged() {
            return kind.equals("rp");
        }

        boolean isPublished() {
            return !publishedRows.isEmpty();
        }

        boolean hasRowFilter() {
            return publishedRows.equals("filtered");
        }

        boolean identityIndexHas(List<Column> columns) {
            return !identityPositions.isEmpty()
                    && columns.stream().allMatch(column -> identityPositions.contains("" + column.position()));
        }
    }

    /** Separates names in a parameter: {@code chr(31)} in the queries. */
    private static final String SEPARATOR = "\u001f";

    /** Materialized, so that {@code lower} runs once for each name, and not for each pair. */
    private static final String TABLES_QUERY = """
        with patterns as materialized (select pattern, lower(pattern) folded from unnest(string_to_array(?, chr(31))) pattern),
        relations as materialized (select oid, relname, relnamespace, relkind, lower(relname::text collate "default") folded
          from pg_class where relkind in ('r', 'p', 'v', 'm', 'f'))
        select n.nspname, c.relname, c.oid, c.relkind in ('r', 'p', 'f'), p.pattern
        from relations c join patterns p on c.folded like p.folded join pg_namespace n on n.oid = c.relnamespace""";

    /** Columns: 0 table, 1 name, 2 position, 3 type, 4 base type, 5 whether it is generated, 6 its collation if nondeterministic. */
    private static final String COLUMNS_QUERY = """
        select a.attrelid, a.attname, a.attnum, format_type(a.atttypid, null), case b.typtype when 'e' then 'enum' else b.typname end,
          a.attgenerated <> '', (select collname from pg_collation where oid = a.attcollation and not collisdeterministic)
        from pg_attribute a join pg_type t on t.oid = a.atttypid join pg_type b on b.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
        where a.attrelid = any (?::oid[]) and a.attnum > 0 and not a.attisdropped
          and lower(a.attname::text collate "default") like any (string_to_array(lower(?), chr(31)))
        order by a.attnum""";

    /**
     * Gives a {@link Table} for each root and each of its descendants. Columns, by the lines of the outer select: 0 oid, 1 rootOid, 2 name
     * and 3 kind share the first. Each further column starts a line: 4 publishedRows, 5 hasFullIdentity, 6 identityPositions,
     * 7 hasPrimaryKey, 8 hasColumnList, 9 hasGeneratedColumns, 10 hasUnpublishedIdentity, 11 fingerprint.
     *
     * <p>Column 4 avoids {@code pg_publication_tables}, which waits for tables that a migration has locked. Its cases, where {@code r} is
     * the table's own entry in the publication: (1) the entry has a row filter; (2) the publication is for all tables, so an entry can only
     * exclude the table; (3) the table or a partitioned ancestor is published, by name or by schema.
     *
     * <p>{@code to_jsonb(r) ->> 'x'} reads the column {@code r.x}, but gives null instead of an error on older servers that lack it:
     * {@code prqual} (row filter) and {@code prattrs} (column list) came with PostgreSQL 15, and {@code pubgencols} with 18.
     */
    private static final String TABLE_TREE_QUERY = """
        with recursive tree(oid, root, depth) as (
          select root, root, 0 from unnest(?::oid[]) root
          union all select inhrelid, root, depth + 1 from pg_inherits, tree where inhparent = tree.oid)
        select c.oid, root, format('%I.%I', n.nspname, c.relname), c.relkind::text || c.relpersistence::text,
          (select case when to_jsonb(r) ->> 'prqual' is not null then 'filtered'
              when p.puballtables then case when r.oid is null then 'all' end
              when r.oid is not null or exists (select from pg_class a
                where a.oid = any (c.oid || array(select relid::oid from pg_partition_ancestors(c.oid)))
                  and (exists (select from pg_publication_rel where prrelid = a.oid and prpubid = p.oid) or $IN_SCHEMA)) then 'all' end
            from pg_publication p left join pg_publication_rel r on r.prpubid = p.oid and r.prrelid = c.oid
            where p.pubname = 'lockstep'),
          c.relreplident = 'f',
          array_to_string((i.indkey::int2[])[0:i.indnkeyatts - 1], ' '),
          exists (select from pg_index where indrelid = c.oid and indisprimary and indimmediate),
          exists (select from pg_publication_rel r where prrelid = c.oid and to_jsonb(r) ->> 'prattrs' is not null),
          exists (select from pg_attribute where attrelid = c.oid and attgenerated <> ''),
          current_setting('server_version_num')::int >= 180000 and exists (select from pg_attribute
            where attrelid = c.oid and attgenerated <> '' and (c.relreplident = 'f' or attnum = any (i.indkey::int2[]))
              and attgenerated::text is distinct from (select to_jsonb(p) ->> 'pubgencols' from pg_publication p where pubname = 'lockstep')),
          concat_ws(' ', c.oid, n.nspname, c.xmin, c.relfilenode, i.indexrelid,
            (select string_agg(xmin::text, ',' order by attnum) from pg_attribute where attrelid = c.oid))
        from tree join pg_class c using (oid) join pg_namespace n on n.oid = c.relnamespace
          left join pg_index i on i.indrelid = c.oid and i.indisvalid and i.indimmediate
            and case c.relreplident when 'd' then i.indisprimary when 'i' then i.indisreplident end
        order by depth, c.oid, root""";

    private static final String IN_SCHEMA =
            "a.relnamespace in (select pnnspid from pg_publication_namespace where pnpubid = p.oid)";

    /**
     * For {@link #fingerprintOfDependents}. A catalog row's {@code xmin} serves as its version, since DDL changes it. The steps:
     *
     * <ol>
     *   <li>{@code relations}: the given tables, and the views over them at any depth, except temporary ones.
     *   <li>{@code types}: the types of their columns, with the element, base and field types within those.
     *   <li>{@code definitions}: the rewrite rules (which define views) and the row policies of the relations.
     *   <li>{@code versions}: of the definitions, the functions that they call, and the types' enum labels and fields. These are hashed.
     * </ol>
     */
    private static final String DEPENDENTS_QUERY = """
        with recursive relations(oid) as (
          select unnest(?::oid[])
          union select v.oid from relations join pg_depend d on d.refclassid = 'pg_class'::regclass and d.refobjid = relations.oid
            join pg_rewrite r on d.classid = 'pg_rewrite'::regclass and r.oid = d.objid
            join pg_class v on v.oid = r.ev_class and v.relkind = 'v' and v.relpersistence <> 't'),
        types(oid) as (
          select atttypid from pg_attribute where attrelid = any (array(table relations))
          union select unnest(array[t.typelem, t.typbasetype] || array(select atttypid from pg_attribute where attrelid = t.typrelid))
            from types join pg_type t using (oid)),
        definitions(catalog, oid, version) as (
          select r.tableoid, r.oid, concat_ws(' ', r.xmin, v.xmin, array(select xmin from pg_attribute where attrelid = v.oid order by attnum))
            from pg_rewrite r join pg_class v on v.oid = r.ev_class where v.oid in (table relations)
          union all select tableoid, oid, xmin::text from pg_policy where polrelid in (table relations)),
        versions(oid, version) as (
          select oid, version from definitions
          union select f.oid, f.xmin::text from definitions join pg_depend d on d.classid = catalog and d.objid = definitions.oid
            join pg_proc f on d.refclassid = 'pg_proc'::regclass and f.oid = d.refobjid
          union select oid, xmin::text from pg_enum where enumtypid in (table types)
          union select oid, array(select xmin from pg_attribute where attrelid = typrelid order by attnum)::text
            from pg_type where oid in (table types))
        select md5(string_agg(oid || ' ' || version, ',' order by oid, version)) from versions""";

    /** Parameters: the table, the required columns, the optional ones. Returns the index's name and columns; no row if one may be null. */
    private static final String IDENTITY_INDEX_QUERY = """
        select format('lockstep_%s_%s', attrelid, left(md5(string_agg(attname, ',' order by attnum)), 6)), string_agg(quote_ident(attname), ', ' order by attnum)
        from pg_attribute a where attrelid = ?::oid and (attnum = any (?::int2[])
          or (attnum = any (?::int2[]) and attnotnull and attgenerated = '') or exists (select from pg_index
          where indrelid = attrelid and (indisprimary or indisreplident) and attnum = any (indkey::int2[])))
        group by attrelid having bool_and(attnotnull and attgenerated = '')""";

    @SuppressWarnings("InlineFormatString")
    private static final String PUBLICATION_QUERY = """
        select pubinsert and pubupdate and pubdelete and pubtruncate and not pubviaroot,
          concat_ws(' ', oid, xmin,
            (select string_agg(oid::text, ',' order by oid) from pg_publication_rel where prpubid = p.oid), %s)
        from pg_publication p where pubname = 'lockstep'""";

    private static final String PUBLISHED_SCHEMAS =
            "(select string_agg(oid::text, ',' order by oid) from pg_publication_namespace where pnpubid = p.oid)";

    /** At most one row. Columns: 0 whether all kinds of change are published, per partition; 1 the publication's fingerprint. */
    List<Row> publication() throws SQLException {
        return queries.queryAll(PUBLICATION_QUERY.formatted(supportsSchemaPublications() ? PUBLISHED_SCHEMAS : "0"));
    }

    private boolean supportsSchemaPublications() throws SQLException {
        return queries.connection().getMetaData().getDatabaseMajorVersion() >= 15;
    }

    /** Tables and views, by the {@link SqlIdentifier#toLike} of a name. Columns: 0 schema, 1 name, 2 OID, 3 whether it is a table. */
    Map<String, List<Row>> findRelations(List<SqlIdentifier> names) throws SQLException {
        return queries.queryAll(TABLES_QUERY, likePatterns(names)).stream()
                .collect(Collectors.groupingBy(row -> row.text(4)));
    }

    /** These tables, and then their partitions and children. */
    List<Table> tree(Collection<String> rootOids) throws SQLException {
        return queries
                .queryAll(
                        TABLE_TREE_QUERY.replace("$IN_SCHEMA", supportsSchemaPublications() ? IN_SCHEMA : "false"),
                        array(rootOids.stream()))
                .stream()
                .map(row -> new Table(
                        row.text(0),
                        row.text(1),
                        row.text(2),
                        row.text(3),
                        row.text(4),
                        row.isTrue(5),
                        row.text(6).isEmpty() ? List.of() : List.of(row.text(6).split(" ", -1)),
                        row.isTrue(7),
                        row.isTrue(8),
                        row.isTrue(9),
                        row.isTrue(10),
                        row.text(11)))
                .toList();
    }

    /** The columns that may have these names, by the OID of their table. */
    Map<String, List<Column>> findColumns(List<Table> tables, List<SqlIdentifier> names) throws SQLException {
        return queries.queryAll(COLUMNS_QUERY, array(tables.stream().map(Table::oid)), likePatterns(names)).stream()
                .collect(Collectors.groupingBy(
                        row -> row.text(0), Collectors.mapping(PostgresCatalog::toColumn, Collectors.toList())));
    }

    private static Column toColumn(Row row) {
        boolean isGenerated = row.isTrue(5);
        String nondeterministicCollation = row.text(6);
        KeyKind kind = nondeterministicCollation.isEmpty() ? kindOf(row.text(4)) : KeyKind.OPAQUE;
        return new Column(
                row.text(1),
                Integer.parseInt(row.text(2)),
                (row.text(3) + " " + nondeterministicCollation).strip(),
                isGenerated ? null : kind);
    }

    private static KeyKind kindOf(String baseType) {
        return switch (baseType) {
            case "int2", "int4", "int8" -> KeyKind.INTEGER;
            case "numeric" -> KeyKind.DECIMAL;
            case "uuid" -> KeyKind.UUID;
            case "text", "varchar" -> KeyKind.TEXT;
            case "bpchar", "enum" -> KeyKind.CHAR;
            case "citext" -> KeyKind.FOLDED_ASCII;
            default -> KeyKind.OPAQUE;
        };
    }

    /**
     * A hash of what can change a query's result without changing these tables: the views over them, their row policies, the functions that
     * those call, and the enums and composite types of their columns.
     */
    String fingerprintOfDependents(Collection<Integer> oids) throws SQLException {
        return queries.queryOne(DEPENDENTS_QUERY, array(oids.stream().map(Integer::toUnsignedString)))
                .text(0);
    }

    /**
     * The SQL that makes a unique index the replica identity, over the primary key, the current identity and these columns. Empty if the
     * table allows no such index.
     *
     * @param ofOtherRules are included where possible, since a table has only one identity
     */
    List<String> identityIndexSql(Table table, List<Column> columns, List<Column> ofOtherRules) throws SQLException {
        List<Row> index = table.hasPrimaryKey()
                ? queries.queryAll(
                        IDENTITY_INDEX_QUERY,
                        table.oid(),
                        array(columns.stream().map(Column::position)),
                        array(ofOtherRules.stream().map(Column::position)))
                : List.of();
        if (index.isEmpty()) {
            return List.of();
        }
        String name = index.get(0).text(0);
        return List.of(
                "create unique index concurrently " + name + " on " + table.name() + " ("
                        + index.get(0).text(1) + ")",
                "alter table " + table.name() + " replica identity using index " + name);
    }

    private static String likePatterns(List<SqlIdentifier> names) {
        return names.stream().map(SqlIdentifier::toLike).distinct().collect(Collectors.joining(SEPARATOR));
    }

    private static String array(Stream<?> numbers) {
        return numbers.map(String::valueOf).collect(Collectors.joining(",", "{", "}"));
    }
}
