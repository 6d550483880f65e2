package dev.lockstep.localdatabase;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Driver;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A local MariaDB or MySQL test server, depending on the given binary. */
final class MysqlServer extends LocalDatabase {

    private static final int NO_SUCH_CONNECTION = 1094;

    private final Path program;
    private final List<String> options;
    private final boolean mariaDb;
    private final boolean driverRequiresTls;
    private @Nullable Process process;

    MysqlServer(Path program, List<String> options) {
        if (!Files.isExecutable(program) || !Files.isDirectory(program.resolveSibling("root"))) {
            throw new IllegalArgumentException(program + " is not a MySQL or MariaDB binary installed by .ci/servers."
                    + " Run `.ci/servers DIR mariadb-10.11`, and pass the path that it prints.");
        }
        boolean mariaDb = program.toFile().getName().startsWith("mariadb");
        Driver driver;
        try {
            driver = DriverManager.getDriver(mariaDb ? "jdbc:mariadb://127.0.0.1/" : "jdbc:mysql://127.0.0.1/");
        } catch (SQLException e) {
            throw new IllegalArgumentException(
                    "No JDBC driver for " + program + ". Add the dependency "
                            + (mariaDb ? "org.mariadb.jdbc:mariadb-java-client." : "com.mysql:mysql-connector-j."),
                    e);
        }
        // The signal with which leftover processes are ended at cleanup.
        super(new ServerWorkspace("KILL"));
        this.program = program.toAbsolutePath();
        this.options = options;
        this.mariaDb = mariaDb;
        this.driverRequiresTls = mariaDb && driver.getMajorVersion() >= 4;
    }

    /** MariaDB Connector/J demands TLS by default since 4.0, and this server has no certificate that it would trust. */
    @Override
    String url(int port, String database, String user) {
        return super.url(port, database, user) + (driverRequiresTls ? "&sslMode=disable" : "");
    }

    @Override
    String scheme() {
        return mariaDb ? "mariadb" : "mysql";
    }

    @Override
    void install() {
        try {
            if (mariaDb) {
                Files.createDirectory(workspace.file("data"));
                StringBuilder sql = new StringBuilder("create database mysql;\nuse mysql;\n");
                for (String script : List.of("system_tables", "performance_tables", "system_tables_data")) {
                    sql.append(
                            Files.readString(program.resolveSibling("root/usr/share/mysql/mysql_" + script + ".sql")));
                }
                workspace.run(
                        command("--bootstrap"),
                        new ByteArrayInputStream(sql.toString().getBytes(UTF_8)));
            } else {
                workspace.run(command("--initialize-insecure"));
                Files.delete(workspace.file("data/auto.cnf")); // a copy of the data must get a UUID of its own
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private List<String> command(String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                program.toString(),
                "--user=" + System.getProperty("user.name"),
                "--datadir=" + workspace.file("data"),
                // At its start, a server removes the temporary tables that it finds there.
                "--tmpdir=" + workspace.file(""),
                "--innodb-flush-log-at-trx-commit=2",
                "--sync-binlog=0"));
        if (mariaDb) {
            command.addAll(List.of("--innodb-log-file-size=16M", "--debug-no-sync"));
        }
        command.addAll(List.of(arguments));
        return command;
    }

    @Override
    public void start() {
        List<String> command = command(
                "--port=" + port(),
                "--bind-address=127.0.0.1",
                "--socket=" + workspace.file("socket"),
                "--pid-file=" + workspace.file("pid"),
                "--secure-file-priv=" + workspace.file(""), // Debian's MySQL has its default folder only if installed
                "--loose-mysqlx=OFF");
        if (mariaDb && options.stream().noneMatch(option -> option.contains("log-bin"))) { // as MySQL does by default
            command.addAll(List.of("--log-bin=log", "--binlog-format=row", "--log-bin-trust-function-creators"));
        }
        command.addAll(options);
        process = workspace.startServer(command, url(""));
    }

    @Override
    public void stop() {
        workspace.terminate(Objects.requireNonNull(process), "TERM");
    }

    @Override
    public void crash() {
        workspace.terminate(Objects.requireNonNull(process), "KILL");
    }

    @Override
    void createDatabaseAndUser(String database, String user) {
        String account = user + "@localhost";
        run(
                "create database " + database,
                "create user " + account,
                "grant all on " + database + ".* to " + account,
                "grant replication slave, replication client on *.* to " + account);
    }

    @Override
    public void endConnections(String user) {
        kill(
                "connection",
                "select id from information_schema.processlist where id <> connection_id() and user = '" + user + "'");
    }

    private void kill(String killType, String idQuery) {
        try (Connection connection = DriverManager.getConnection(url(""));
                Statement list = connection.createStatement();
                Statement kill = connection.createStatement();
                ResultSet ids = list.executeQuery(idQuery)) {
            while (ids.next()) {
                try {
                    kill.execute("kill " + killType + " " + ids.getLong(1));
                } catch (SQLException e) {
                    if (e.getErrorCode() != NO_SUCH_CONNECTION) {
                        throw e;
                    }
                }
            }
        } catch (SQLException e) {
            throw workspace.failure("KILL " + killType + " failed", e);
        }
    }

    @Override
    public void follow(LocalDatabase primary) {
        if (process == null) {
            start();
        }
        demote();
        List<String> position = binlogPosition(primary);
        run(
                toDialect("change master to master_host = '127.0.0.1', master_user = 'root', master_connect_retry = 1,"
                                        + " master_port = %d, master_log_file = '%s', master_log_pos = %s")
                                .formatted(primary.port(), position.get(0), position.get(1))
                        + (mariaDb ? ", master_use_gtid = no" : ", get_source_public_key = 1"),
                "start replica");
    }

    /** File and offset of its binary log. */
    private List<String> binlogPosition(LocalDatabase primary) {
        List<List<String>> status = primary.run(mariaDb ? "show master status" : "show binary log status");
        if (status.isEmpty()) {
            throw new IllegalArgumentException("The primary has no binary log. Start it with --log-bin.");
        }
        return status.getFirst();
    }

    private String toDialect(String mariaDbSql) {
        return mariaDb
                ? mariaDbSql
                : mariaDbSql
                        .replace("change master", "change replication source")
                        .replace("master_", "source_");
    }

    @Override
    public void takeOver() {
        run("stop replica", "reset replica all", "set global read_only = 0");
    }

    @Override
    public void demote() {
        CompletableFuture<?> readOnly = CompletableFuture.runAsync(
                () -> run("set global read_only = 1"), Thread.ofPlatform().name("lockstep-read-only")::start);
        // Setting read_only waits for running statements. These may wait for row locks of a transaction whose commit
        // read_only already blocks. Kill slow application queries to break that deadlock.
        workspace.await("read_only to take effect", () -> {
            if (!readOnly.isDone()) {
                kill(
                        "query",
                        "select id from information_schema.processlist where user not in ('root', 'system user')"
                                + " and info is not null and state not like 'Waiting for%' and "
                                + (mariaDb ? "time_ms > 200" : "time > 1"));
            }
            return readOnly.isDone();
        });
        readOnly.join();
    }

    @Override
    void requireSynchronousReplica(boolean required) {
        if (mariaDb) {
            run("set global rpl_semi_sync_master_wait_point = after_sync");
        } else if (run("show variables like 'rpl_semi_sync_source_enabled'").isEmpty()) {
            run("install plugin rpl_semi_sync_source soname 'semisync_source.so'");
        }
        String setting = "set global rpl_semi_sync_" + (mariaDb ? "master" : "source");
        run(setting + "_timeout = 600000", setting + "_enabled = " + required);
    }

    @Override
    void setApplyDelay(Duration lag) {
        run("stop replica", toDialect("change master to master_delay = " + lag.toSeconds()), "start replica");
    }

    @Override
    void awaitCaughtUp(LocalDatabase primary) {
        List<String> position = binlogPosition(primary);
        String waitSql =
                toDialect("select master_pos_wait('%s', %s, 60) >= 0").formatted(position.get(0), position.get(1));
        if (!run(waitSql).getFirst().getFirst().equals("1")) {
            throw workspace.failure(
                    "Replication stopped, or the replica did not reach binlog position " + position.get(1) + " of "
                            + position.get(0) + " within 60 s",
                    null);
        }
    }

    @Override
    void stopWritesAndDrain(LocalDatabase replica) {
        demote();
        replica.awaitCaughtUp(this);
    }
}
