package dev.lockstep.localdatabase;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * One database server for tests on 127.0.0.1: the bundled PostgreSQL, or a given MariaDB or MySQL binary.
 *
 * <p>Its replication log is enabled, so that a cache can follow it. It leaves nothing behind when it is closed or this JVM dies. The caller
 * supplies the JDBC driver of MariaDB or MySQL. Commits survive a crash of the server, but not of the machine. One thread at a time may
 * inject faults.
 */
public abstract sealed class LocalDatabase implements AutoCloseable permits PostgresServer, MysqlServer {

    final ServerWorkspace workspace;

    LocalDatabase(ServerWorkspace workspace) {
        this.workspace = workspace;
    }

    /** Starts PostgreSQL, with settings such as {@code max_connections=20}. */
    public static LocalDatabase postgresql(String... settings) {
        return installAndStart(new PostgresServer(null, List.of(settings)));
    }

    /** Starts MariaDB or MySQL, as {@code .ci/servers} unpacks them, with options such as {@code --log-bin}. */
    public static LocalDatabase of(Path program, String... options) {
        return installAndStart(new MysqlServer(program, List.of(options)));
    }

    private static LocalDatabase installAndStart(LocalDatabase server) {
        try {
            server.install();
            server.start();
            return server;
        } catch (RuntimeException | Error e) {
            server.close();
            throw e;
        }
    }

    /** Whether it is MariaDB or MySQL. */
    public boolean isMysql() {
        return this instanceof MysqlServer;
    }

    /** Its port, which stays the same over restarts. */
    public int port() {
        return workspace.port();
    }

    /** The JDBC address of one of its databases, for the user that may do everything. An empty name is always valid. */
    public String url(String database) {
        return url(database, isMysql() ? "root" : "postgres");
    }

    /** The JDBC address of one of its databases, for a user without a password. */
    public String url(String database, String user) {
        return url(port(), database, user);
    }

    String url(int port, String database, String user) {
        return "jdbc:" + scheme() + "://127.0.0.1:" + port + "/" + database + "?user=" + user;
    }

    List<List<String>> run(String... statements) {
        return Sql.run(url(""), statements);
    }

    /** Starts the server again, on the data that it had. */
    public abstract void start();

    /** Shuts the server down cleanly, and returns when it has ended. */
    public abstract void stop();

    /** Ends the server so that it can write nothing more, and returns when it has ended. */
    public abstract void crash();

    /** Ends all connections of a user, as an administrator does. */
    public abstract void endConnections(String user);

    /**
     * Makes this server a replica. MariaDB and MySQL get what the primary commits from now on, and both servers need {@code --log-bin}
     * and a {@code --server-id} of their own. PostgreSQL can follow only the other server of a {@link DatabasePair}.
     */
    public abstract void follow(LocalDatabase primary);

    /** Makes a replica a primary. */
    public abstract void takeOver();

    /** Makes this server a replica that follows no server. MariaDB and MySQL keep their connections. */
    public abstract void demote();

    /**
     * Makes each commit wait for a synchronous replica that does not answer, or lets them all go on. A commit that waits is in the log
     * already, but other connections do not see it.
     */
    public void holdCommits(boolean hold) {
        requireSynchronousReplica(hold);
    }

    abstract void requireSynchronousReplica(boolean required);

    abstract String scheme();

    /** Initializes the {@code data} folder. */
    abstract void install();

    /** Creates a database, and a user with all privileges in it. Beyond that, the user may only read the replication log. */
    abstract void createDatabaseAndUser(String database, String user);

    /** Makes a replica delay each commit by this much. */
    abstract void setApplyDelay(Duration lag);

    /** Waits until a replica has applied what its primary has committed so far. */
    abstract void awaitCaughtUp(LocalDatabase primary);

    /** Refuses further commits, and returns when the replica has got all earlier ones. */
    abstract void stopWritesAndDrain(LocalDatabase replica);

    @Override
    public void close() {
        workspace.close();
    }
}
