package dev.lockstep.readthrough.internal.follow.postgres;

import dev.lockstep.readthrough.internal.follow.log.Row;
import dev.lockstep.readthrough.internal.follow.log.SetUpProblems;
import dev.lockstep.readthrough.internal.follow.postgres.PostgresCatalog.Table;
import java.sql.SQLException;
import java.util.List;

/**
 * The state of the publication {@code lockstep}, and the SQL that fixes it. PostgreSQL refuses updates and deletes of a published table
 * without a replica identity, so that SQL must never publish such a table.
 */
enum PostgresPublication {
    VALID,
    MISSING,
    WRONG_OPTIONS,
    /** Its options are wrong, and the right ones could make one of its present or future tables refuse updates. */
    TO_REPLACE;

    /** Columns: 0 whether it has updates and deletes already, 1 whether it has all tables, or all of a schema. */
    private static final String SCOPE_QUERY = """
        select pubupdate and pubdelete, puballtables or exists (select from pg_depend d join pg_class c on c.oid = d.classid
          where d.refclassid = p.tableoid and d.refobjid = p.oid and c.relname = 'pg_publication_namespace')
        from pg_publication p where pubname = 'lockstep'""";

    private static final String MEMBERS_QUERY =
            "select prrelid from pg_publication_rel r join pg_publication p on p.oid = r.prpubid where pubname = 'lockstep'";

    /** @param publication no row if it is missing; else one, whose column 0 says whether its options are right */
    static PostgresPublication of(PostgresCatalog catalog, List<Row> publication) throws SQLException {
        if (publication.isEmpty()) {
            return MISSING;
        }
        if (publication.get(0).isTrue(0)) {
            return VALID;
        }
        Row scope = catalog.queries().queryOne(SCOPE_QUERY);
        boolean publishesUpdates = scope.isTrue(0);
        boolean hasFutureTables = scope.isTrue(1);
        if (publishesUpdates) {
            return WRONG_OPTIONS; // its tables need an identity already, so the right options do no harm
        }
        List<String> members = catalog.queries().queryAll(MEMBERS_QUERY).stream()
                .map(row -> row.text(0))
                .toList();
        boolean isSafe = !hasFutureTables
                && catalog.tree(members).stream()
                        .filter(Table::isPublished)
                        .allMatch(PostgresPublication::takesUpdatesWhenPublished);
        return isSafe ? WRONG_OPTIONS : TO_REPLACE;
    }

    /**
     * Whether updates still work once the table is published. For a partitioned one, this asks about its future partitions, which inherit
     * no identity but the primary key.
     */
    static boolean takesUpdatesWhenPublished(Table table) {
        boolean hasIdentity = table.isPartitioned()
                ? table.hasPrimaryKey()
                : table.hasFullIdentity() || !table.identityPositions().isEmpty();
        // A row filter and a column list must also fit the identity.
        return hasIdentity && !table.hasUnpublishedIdentity() && !table.hasColumnList() && !table.hasRowFilter();
    }

    /** Whether the table must be added once the SQL of {@link #report} has run. */
    boolean lacks(Table table) {
        return this == TO_REPLACE || !table.isPublished();
    }

    void report(SetUpProblems problems) {
        String wrongOptions = "The publication 'lockstep' has the wrong options: it must publish all operations, with"
                + " publish_via_partition_root = false";
        switch (this) {
            case VALID -> {}
            case MISSING ->
                problems.add("The database has no publication named 'lockstep'", "create publication lockstep");
            case WRONG_OPTIONS ->
                problems.add(
                        wrongOptions,
                        "alter publication lockstep set (publish = 'insert, update, delete, truncate',"
                                + " publish_via_partition_root = false)");
            case TO_REPLACE ->
                problems.add(
                        wrongOptions
                                + ". The SQL below recreates the publication with only the followed tables, because"
                                + " changing its options could make updates fail on tables without a replica identity",
                        "drop publication lockstep",
                        "create publication lockstep");
        }
    }
}
