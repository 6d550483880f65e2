package dev.lockstep.readthrough.internal.cache.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The SQL with which an administrator creates Lockstep's tables for an application. It comes from the migration, and qualifies each table,
 * since the administrator's connection may have another default schema.
 *
 * @param schema where the application finds the tables, or would create them; empty if its connections have no default schema
 */
public record OwnTables(Dialect dialect, String schema) {

    private static final Pattern TABLE = Pattern.compile("\\blockstep_(gate|alive|lock)\\b");

    /** The migration ends with comments such as {@code -- grant select on lockstep_gate to ...}. Group 1 lacks only the user. */
    private static final Pattern GRANT = Pattern.compile("(?m)^-- (grant .* to) \\.\\.\\.$");

    public static OwnTables of(Connection connection) throws SQLException {
        Dialect dialect = Dialect.of(connection);
        String schema = dialect.findSchema(connection);
        return new OwnTables(
                dialect,
                schema.isEmpty() && dialect == Dialect.POSTGRESQL
                        ? Sql.queryString(connection, "select current_schema()")
                        : schema);
    }

    /** Statements of one line each. They change nothing that exists. */
    public List<String> createSql() {
        return Stream.of(dialect.migration().replaceAll("(?m)^--.*$", "").split(";", -1))
                .map(statement -> statement.strip().replaceAll("\\s+", " "))
                .filter(statement -> !statement.isEmpty())
                .map(this::qualify)
                .toList();
    }

    /** The grants that the user of this connection needs. */
    public List<String> grantSql(Connection connection) throws SQLException {
        String user = dialect.isMysql()
                ? quoteAccount(Sql.queryString(connection, "select current_user()"))
                : Sql.queryString(connection, "select quote_ident(current_user)");
        return GRANT.matcher(dialect.migration())
                .results()
                .map(grant -> qualify(grant.group(1)) + " " + user)
                .toList();
    }

    private static String quoteAccount(String account) {
        return "`" + account.replace("`", "``").replaceFirst("@(?=[^@]*$)", "`@`") + "`";
    }

    private String qualify(String statement) {
        return TABLE.matcher(statement)
                .replaceAll(table -> Matcher.quoteReplacement(dialect.qualifiedTable(schema, table.group())));
    }
}
