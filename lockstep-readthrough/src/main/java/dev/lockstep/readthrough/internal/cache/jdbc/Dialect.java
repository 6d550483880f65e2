package dev.lockstep.readthrough.internal.cache.jdbc;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.lockstep.readthrough.DatabaseException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.module.ModuleDescriptor.Version;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.SQLException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The databases that never-older caches support, and their SQL. Writers hold database locks on the keys that they change,
 * and readers cache a value only if its lock is free. So a database must release a transaction's locks only after the commit is visible,
 * and must be able to test a lock without waiting.
 */
public enum Dialect {
    POSTGRESQL("PostgreSQL", "postgresql.sql", "9.5"),
    MYSQL("MySQL", "mysql-2.sql", "8.0.1"),
    MARIADB("MariaDB", "mysql-2.sql", "10.6"),
    /** Before 2.4.240, a reader that found a lock free could still see the rows from before the commit. */
    H2("H2", "h2.sql", "2.4.240");

    /** Databases that identify as a supported product but lock differently: some accept the statements and lock nothing. */
    private static final Pattern UNSUPPORTED_PRODUCTS =
            Pattern.compile("CockroachDB|TiDB|Vitess|OceanBase|SingleStore|MemSQL|-YB-", Pattern.CASE_INSENSITIVE);

    private static final Pattern VERSION = Pattern.compile("\\d+(\\.\\d+)*");

    /** In PostgreSQL: whether each statement of this transaction sees the newest commits. */
    public static final String READ_COMMITTED = "current_setting('transaction_isolation') = 'read committed'";

    private final String product;
    private final String migrationResource;
    private final String minVersion;

    Dialect(String product, String migrationResource, String minVersion) {
        this.product = product;
        this.migrationResource = migrationResource;
        this.minVersion = minVersion;
    }

    /**
     * The kind of database behind this connection.
     *
     * @throws DatabaseException if it is none of these, or too old
     */
    public static Dialect of(Connection connection) throws SQLException {
        DatabaseMetaData metaData = connection.getMetaData();
        String product = metaData.getDatabaseProductName();
        // PostgreSQL's driver reports every wire-compatible database as PostgreSQL, so query the real version.
        return forProduct(
                product,
                product.equals(POSTGRESQL.product) ? version(connection) : metaData.getDatabaseProductVersion());
    }

    private static String version(Connection connection) throws SQLException {
        return Sql.queryString(connection, "select version()").replaceFirst("^PostgreSQL ", "");
    }

    static Dialect forProduct(String product, String version) throws DatabaseException {
        if (UNSUPPORTED_PRODUCTS.matcher(version).find()) {
            throw unsupportedError(product + " " + version);
        }
        for (Dialect dialect : values()) {
            // MySQL's driver reports MariaDB as MySQL, and MariaDB prefixes its version with 5.5.5- for old replicas.
            boolean mariadb = product.equals(MARIADB.product) || version.contains(MARIADB.product);
            if (mariadb ? dialect == MARIADB : product.equals(dialect.product)) {
                dialect.requireMinVersion(version.replaceFirst("^5\\.5\\.5-", ""));
                return dialect;
            }
        }
        throw unsupportedError(product + " " + version);
    }

    private void requireMinVersion(String version) throws DatabaseException {
        Matcher number = VERSION.matcher(version);
        if (number.find() && Version.parse(number.group()).compareTo(Version.parse(minVersion)) < 0) {
            throw new DatabaseException(
                    "Unsupported database version: " + product + " " + version + ". Expected " + product + " "
                            + minVersion
                            + " or newer. Upgrade the database, or do not use this cache.");
        }
    }

    private static DatabaseException unsupportedError(String productAndVersion) {
        String supported = Stream.of(values())
                .map(dialect -> dialect.product + " " + dialect.minVersion)
                .collect(Collectors.joining(", "));
        return new DatabaseException("Unsupported database: " + productAndVersion
                + ". Expected one of: " + supported
                + ", or a newer version. Keep the cached tables in a supported database, or do not use this cache.");
    }

    /** An expression in SQL that is true on a server that accepts no writes, such as a replica. */
    String readOnlyExpression() {
        return switch (this) {
            case POSTGRESQL -> "pg_is_in_recovery()";
            // Some versions return 0 or 1, others OFF or ON.
            case MYSQL, MARIADB ->
                "(cast(@@global.read_only as char) not in ('0', 'OFF')"
                        + " or cast(@@global.innodb_read_only as char) not in ('0', 'OFF'))";
            case H2 -> "false";
        };
    }

    /**
     * As {@code readOnlyExpression}, but also true on a PostgreSQL server that was made read-only without a restart, as for a switchover. A
     * read-only setting of a single session or role does not count.
     */
    public String refusesWritesExpression() {
        return this != POSTGRESQL
                ? readOnlyExpression()
                : "(" + readOnlyExpression() + " or case when " + mayRefuseWritesExpression()
                        + " then exists (select 1 from pg_settings where name ="
                        + " 'default_transaction_read_only' and source in ('configuration file', 'command line', 'database'))"
                        + " else false end)";
    }

    /**
     * An SQL expression that is true if a previously writable server may now refuse writes. A proxy routes it like a plain read. It need
     * not detect a PostgreSQL replica: becoming one takes a restart, which changes the server ID.
     */
    public String mayRefuseWritesExpression() {
        return this == POSTGRESQL ? "current_setting('default_transaction_read_only') = 'on'" : readOnlyExpression();
    }

    /**
     * An SQL expression that is true only above READ UNCOMMITTED. It is the constant false for databases where the caller must get the
     * isolation level from the driver.
     */
    public String forbidsDirtyReadsExpression(Connection connection) throws SQLException {
        return switch (this) {
            case POSTGRESQL -> "current_setting('transaction_isolation') <> 'read uncommitted'";
            // Two development releases lack this variable.
            case MYSQL ->
                connection.getMetaData().getDatabaseProductVersion().contains("-dmr")
                        ? "false"
                        : "@@session.transaction_isolation <> 'READ-UNCOMMITTED'";
            case MARIADB, H2 -> "false";
        };
    }

    public boolean isMysql() {
        return this == MYSQL || this == MARIADB;
    }

    /**
     * An SQL expression that uniquely identifies the server. On PostgreSQL it includes the database, since each database has its own locks.
     * It calls no volatile function, so that a proxy routes it like a plain read.
     */
    public String serverIdExpression() {
        return switch (this) {
            case POSTGRESQL ->
                "current_database() || ', started at ' || cast(date_part('epoch', pg_postmaster_start_time()) * 1000000 as bigint)";
            case MYSQL, MARIADB -> "concat(@@hostname, ':', @@port, ', server_id ', @@server_id)";
            case H2 -> "database()";
        };
    }

    /** A query for the server's start time in seconds; null if {@link #serverIdExpression} includes it, or if there is no server. */
    public @Nullable String startTimeQuery() {
        // Both times are those of the statement's beginning, so that their difference never changes.
        return isMysql()
                ? "select cast(unix_timestamp() - variable_value as signed) from " + globalStatusClause("Uptime")
                : null;
    }

    /** A query for two sequence numbers, which grow with each new session: the number of this session, and the highest number so far. */
    public String sessionSequenceQuery() {
        return switch (this) {
            case POSTGRESQL ->
                "select cast(date_part('epoch', backend_start) * 1000000 as bigint),"
                        + " cast(date_part('epoch', clock_timestamp()) * 1000000 as bigint)"
                        + " from pg_stat_activity where pid = pg_backend_pid()";
            case MYSQL, MARIADB ->
                "select connection_id(), cast(variable_value as signed) from " + globalStatusClause("Connections");
            case H2 -> "select 0, 0";
        };
    }

    private String globalStatusClause(String variable) {
        return (this == MYSQL ? "performance_schema" : "information_schema") + ".global_status where variable_name = '"
                + variable + "'";
    }

    /** The schema in which this connection finds the tables of Lockstep; empty if there is none. */
    public String findSchema(Connection connection) throws SQLException {
        return Sql.queryString(
                connection,
                switch (this) {
                    case POSTGRESQL ->
                        "select nspname from pg_namespace n, pg_class c where n.oid = relnamespace and c.oid = to_regclass('lockstep_gate')";
                    case MYSQL, MARIADB -> "select database()";
                    case H2 ->
                        "select max(table_schema) from information_schema.tables where table_schema = current_schema and lower(table_name) = 'lockstep_gate'";
                });
    }

    /** The name by which every connection finds a table, whatever its default schema is. */
    public String qualifiedTable(String schema, String name) {
        String quote = isMysql() ? "`" : "\"";
        return schema.isEmpty() ? name : quote + schema.replace(quote, quote + quote) + quote + "." + name;
    }

    /** An expression in SQL that is true if the current transaction has written nothing. Null if the database cannot tell. */
    @Nullable
    String noWritesExpression(DatabaseMetaData metaData) throws SQLException {
        // PostgreSQL assigns a transaction ID on the first write or row lock.
        return this == POSTGRESQL && metaData.getDatabaseMajorVersion() >= 10
                ? "txid_current_if_assigned() is null"
                : null;
    }

    /**
     * An SQL expression that is true if the current transaction sees exactly the latest committed data: it has written nothing, and runs at
     * READ COMMITTED. Null if the database cannot report that.
     */
    public @Nullable String readsLatestCommittedExpression(DatabaseMetaData metaData) throws SQLException {
        String noWrites = noWritesExpression(metaData);
        return noWrites == null ? null : noWrites + " and " + READ_COMMITTED;
    }

    /** The class path location of the SQL file that creates the tables. */
    String migrationFile() {
        return "dev/lockstep/readthrough/" + migrationResource;
    }

    /** The SQL that makes the tables, to be run by hand or by a tool for migrations; it may run again. */
    public String migration() {
        try (InputStream file = Dialect.class.getResourceAsStream("/" + migrationFile())) {
            if (file == null) {
                throw new IllegalStateException(migrationFile()
                        + " is missing from the classpath. If you repackage lockstep-readthrough, include its"
                        + " resources.");
            }
            return new String(file.readAllBytes(), UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public String toString() {
        return product;
    }
}
