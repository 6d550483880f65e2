package dev.lockstep.readthrough.internal.follow.mysql;

import dev.lockstep.readthrough.internal.cache.jdbc.SqlErrors;
import dev.lockstep.readthrough.internal.follow.catalog.TableDiscovery;
import dev.lockstep.readthrough.internal.follow.log.ChangeBuffer;
import dev.lockstep.readthrough.internal.follow.log.ChangeLog;
import dev.lockstep.readthrough.internal.follow.log.ClearCause;
import dev.lockstep.readthrough.internal.follow.log.LogContext;
import dev.lockstep.readthrough.internal.follow.log.LogGapException;
import dev.lockstep.readthrough.internal.follow.log.LogResources;
import dev.lockstep.readthrough.internal.follow.log.Row;
import dev.lockstep.readthrough.internal.follow.log.SetUpProblems;
import dev.lockstep.readthrough.internal.follow.log.SettingNames;
import dev.lockstep.readthrough.internal.follow.log.WrongSetUpException;
import dev.lockstep.readthrough.internal.follow.login.Login;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import dev.lockstep.readthrough.internal.follow.rule.TablePattern;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLInvalidAuthorizationSpecException;
import java.sql.Statement;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads cache invalidations from the binlog of MySQL or MariaDB, starting at its current end. A reader thread fills a buffer, which {@code
 * take} drains. A JDBC connection checks the set-up, reads the catalog, and writes to {@code lockstep_gate}.
 *
 * <p>Row 1 of that table is the gate. A heartbeat writes a random positive number (a token) to row 2. Negative tokens are written only to
 * wait until earlier commits are visible.
 */
public final class MysqlLog implements ChangeLog {

    /** Each batch costs the database a commit. */
    private static final long MIN_BATCH_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private static final Map<String, String> CONNECTION_PROPERTIES =
            Map.of("connectTimeout", "10000", "autoReconnect", "false");

    private static final String SETTINGS_QUERY = """
            show global variables where variable_name in ('version', 'log_bin', 'binlog_format', 'binlog_order_commits', 'binlog_row_image',
              'log_bin_compress', 'binlog_row_value_options', 'wsrep_on', 'log_slave_updates', 'basedir', 'aurora_version')""";

    private final LogContext context;
    private Map<String, List<Rule>> rulesByCache;
    /** Adds rules for the tables of {@code follow=auto}; null if no cache has that. */
    private final @Nullable TableDiscovery discovery;

    private final ChangeBuffer buffer = new ChangeBuffer();
    private final LogResources resources = new LogResources();
    private final CompletableFuture<MysqlTables> tableMetadata = new CompletableFuture<>();
    private final Map<String, String> settings = new HashMap<>();
    private @Nullable Connection connection;
    private String account = "";
    /** Whether the binlog includes the changes of a schema. */
    private Predicate<String> isLogged = schema -> true;

    /** Describes the tables when the log was opened. The binlog may omit DDL, so each heartbeat compares this. */
    private String catalogFingerprint = "";

    private long lastBatchNanos;

    public MysqlLog(LogContext context, Map<String, List<Rule>> rulesByCache, @Nullable TableDiscovery discovery) {
        this.discovery = discovery;
        this.context = context;
        this.rulesByCache = rulesByCache;
    }

    private Connection connection() {
        return Objects.requireNonNull(connection);
    }

    private boolean hasSetting(String setting, String value) {
        return value.equalsIgnoreCase(settings.get(setting));
    }

    private boolean isMariaDb() {
        return settings.getOrDefault("version", "").contains("MariaDB");
    }

    /** Reports all problems at once. What it can test depends on the {@link Access}; for the rest it suggests grants to be safe. */
    @Override
    public CheckResult check(Consumer<String> warnings) throws SQLException, InterruptedException {
        Login login = context.logins().get();
        SetUpProblems problems = new SetUpProblems();
        Access access = connectForCheck(login, problems);
        if (access != Access.OTHER_ACCOUNT) {
            checkGate(problems);
        }
        ResolvedRules resolved = readTableMetadata(rulesByCache, problems).rules();
        boolean hasInvalidRules = !resolved.errorsByCache().isEmpty();
        if (access == Access.OTHER_ACCOUNT) {
            setUp(problems).suggestTableGrants(connection(), rulesByCache, List.of());
        } else if (access == Access.OWN_LOGIN && problems.preventsStart() && hasInvalidRules) {
            setUp(problems).suggestGrantsOfHiddenTables(connection(), resources, rulesByCache);
        }
        boolean hasTestedPrivilege = checkBinlog(access == Access.OWN_LOGIN ? login : null, problems);
        if (!hasTestedPrivilege && access != Access.OTHER_ACCOUNT) {
            setUp(problems).checkReplicationGrant(connection());
        }
        problems.reportIfFatal(context.setUpContext());
        problems.warnings().forEach(warnings);
        warnIfHidesKeys("log_bin_compress", "ON", "OFF", warnings);
        warnIfHidesKeys("binlog_row_value_options", "PARTIAL_JSON", "an empty string", warnings);
        warnIfHidesKeys("binlog_row_image", "MINIMAL", "FULL", warnings);
        return new CheckResult(resolved, readGate().server());
    }

    private void warnIfHidesKeys(String setting, String harmful, String recommended, Consumer<String> warnings) {
        if (hasSetting(setting, harmful)) {
            warnings.accept(setting + " is " + harmful
                    + ", so Lockstep cannot read the key columns of some changed rows from the binlog."
                    + " Each such change clears the whole cache. To avoid this, set " + setting + " to " + recommended);
        }
    }

    /** Throws unless this is the primary. */
    private GateReply readGate() throws SQLException {
        return LogContext.parseGateRow(Row.queryOne(connection(), context.gateQuery()));
    }

    private MysqlSetUp setUp(SetUpProblems problems) {
        return new MysqlSetUp(settings, account, context, problems);
    }

    /** How a check reaches the server. If the follower's login is refused, the check borrows a connection of the application. */
    private enum Access {
        OWN_LOGIN,
        /** The application has the follower's account, so its connection shows the follower's privileges. */
        SAME_ACCOUNT,
        /** The application has another account, so the follower's privileges cannot be tested. */
        OTHER_ACCOUNT
    }

    private Access connectForCheck(Login login, SetUpProblems problems) throws SQLException {
        try {
            connect(login, problems);
            return Access.OWN_LOGIN;
        } catch (SQLInvalidAuthorizationSpecException refusal) {
            problems.add(SetUpProblems.describe(refusal) + ". " + SettingNames.LOGIN_HINT);
        }
        connection = resources.borrow(context.setUpContext());
        readAndCheckServer(problems);
        String user = MysqlTables.Table.quote(login.userName());
        if (account.startsWith(user + "@")) {
            readAndCheckFilters(problems);
            return Access.SAME_ACCOUNT;
        }
        account = user + "@`%`";
        setUp(problems).suggestAllGrants();
        return Access.OTHER_ACCOUNT;
    }

    private void checkGate(SetUpProblems problems) throws SQLException {
        try {
            Row.queryAll(connection(), context.gateQuery());
            // EXPLAIN tests the write privileges without writing.
            Row.executeUnprepared(connection(), "explain " + insertHeartbeatRowSql());
            Row.executeUnprepared(
                    connection(), "explain update " + context.gateSql().table() + " set version = 0 where id = 2");
        } catch (SQLException e) {
            if (SqlErrors.isLockTimeout(e)) {
                throw e;
            }
            problems.add(context.gateAccessMessage(e), setUp(problems).grantGateSql());
        }
    }

    /**
     * Opens the binlog as far as possible. Returns whether that has tested the privilege to read it.
     *
     * @param login null if the server refuses it
     */
    private boolean checkBinlog(@Nullable Login login, SetUpProblems problems) throws InterruptedException {
        boolean hasLog = hasSetting("log_bin", "ON");
        try {
            LogContext.requireBinlogLibrary();
            if (login == null) {
                return false;
            }
            openBinlog(login); // without a log, it still tests TLS and the login
        } catch (WrongSetUpException | SQLInvalidAuthorizationSpecException e) {
            problems.add(SetUpProblems.describe(e));
            return false;
        } catch (SQLException e) {
            if ("42000".equals(e.getSQLState()) || "28000".equals(e.getSQLState())) { // access denied
                setUp(problems).addMissingReplicationPrivilege(SetUpProblems.describe(e));
            } else if (hasLog) {
                problems.add(SetUpProblems.describe(e));
            }
        }
        return hasLog;
    }

    private void connect(Login login, SetUpProblems problems) throws SQLException {
        // Without privileges, selecting a default database would fail before the missing ones can be reported.
        connection = resources.open(login.withoutDatabase(), CONNECTION_PROPERTIES);
        Row.executeUnprepared(
                connection(),
                "set session sql_mode = '', sql_quote_show_create = 1, lock_wait_timeout = 5, innodb_lock_wait_timeout = 5");
        readAndCheckServer(problems);
        readAndCheckFilters(problems);
    }

    private void readAndCheckServer(SetUpProblems problems) throws SQLException {
        Row.executeUnprepared(connection(), SETTINGS_QUERY)
                .forEach(row -> settings.put(row.text(0).toLowerCase(Locale.ROOT), row.text(1)));
        String user = Row.queryOne(connection(), "select current_user()").text(0);
        int at = user.lastIndexOf('@');
        account =
                MysqlTables.Table.quote(user.substring(0, at)) + "@" + MysqlTables.Table.quote(user.substring(at + 1));
        setUp(problems).checkServer();
    }

    private void readAndCheckFilters(SetUpProblems problems) throws SQLException {
        boolean hasNewSyntax =
                !isMariaDb() && !settings.getOrDefault("version", "").matches("8\\.[0-3]\\..*");
        try {
            for (Row status : Row.executeUnprepared(
                    connection(), hasNewSyntax ? "show binary log status" : "show master status")) {
                // Columns 2 and 3 are Binlog_Do_DB and Binlog_Ignore_DB.
                List<String> included = List.of(status.text(2).split(",", -1));
                List<String> ignored = List.of(status.text(3).split(",", -1));
                isLogged = schema -> status.text(2).isEmpty() ? !ignored.contains(schema) : included.contains(schema);
            }
        } catch (SQLException e) {
            if (!"42000".equals(e.getSQLState())) { // access denied
                throw e;
            }
            setUp(problems).addMissingReplicationPrivilege(SetUpProblems.describe(e));
        }
        if (!isLogged.test(context.gateSql().schema())) {
            problems.add("binlog_do_db or binlog_ignore_db excludes the table "
                    + context.gateSql().table() + " from the binlog. Change that setting so that the table's"
                    + " database is logged");
        }
    }

    private MysqlTables readTableMetadata(Map<String, List<Rule>> rules, SetUpProblems problems) throws SQLException {
        return MysqlTables.read(connection(), context.schemas().get(0), account, isLogged, rules, problems);
    }

    private void openBinlog(Login login) throws SQLException, InterruptedException {
        MysqlTables.Table gateTable = new MysqlTables.Table(context.gateSql().schema(), "lockstep_gate");
        // A random ID in the upper half of the 32-bit range. Each binlog reader needs its own.
        long replicaServerId = (1L << 31) | (context.newToken() & Integer.MAX_VALUE);
        Map<TablePattern, String> cacheByPattern = new HashMap<>();
        rulesByCache.forEach((cache, rules) -> rules.stream()
                .filter(Rule::isPattern)
                .forEach(rule -> cacheByPattern.put(new TablePattern(rule, context.schemas()), cache)));
        new BinlogConnection(login, connection())
                .open(
                        replicaServerId,
                        new BinlogEventHandler(buffer, gateTable, isMariaDb(), cacheByPattern, tableMetadata::join),
                        buffer,
                        resources);
    }

    @Override
    public ResolvedRules resolve() throws SQLException {
        connectAndDiscover(context.logins().get());
        return readTableMetadata(rulesByCache, new SetUpProblems()).rules();
    }

    private List<Row> queryAll(String sql, String... parameters) throws SQLException {
        return Row.queryAll(connection(), sql, parameters);
    }

    private void connectAndDiscover(Login login) throws SQLException {
        SetUpProblems problems = new SetUpProblems();
        connect(login, problems);
        problems.throwIfFatal();
        String server = readGate().server();
        if (discovery != null) {
            rulesByCache = discovery.addRules(server, this::queryAll, rulesByCache);
        }
    }

    @Override
    public ResolvedRules open(Consumer<String> onWaiting) throws SQLException, InterruptedException {
        Login login = context.logins().get();
        connectAndDiscover(login);
        openBinlog(login);
        if (Row.queryAll(connection(), "select id from " + context.gateSql().table() + " where id = 2")
                .isEmpty()) {
            Row.executeUnprepared(connection(), insertHeartbeatRowSql());
        }
        // DDL that was logged before the binlog was opened must be visible before the metadata is read.
        awaitEarlierCommits();
        MysqlTables tables = readTableMetadata(rulesByCache, new SetUpProblems());
        catalogFingerprint = readFingerprint(tables);
        if (!readTableMetadata(rulesByCache, new SetUpProblems()).equals(tables)) {
            throw tableAltered(); // the fingerprint may be newer than the metadata
        }
        tableMetadata.complete(tables); // the reader thread has been waiting for it
        return tables.rules();
    }

    private String readFingerprint(MysqlTables tables) throws SQLException {
        return tables.readFingerprint(connection(), context.schemas().get(0), rulesByCache);
    }

    private static LogGapException tableAltered() {
        return new LogGapException(ClearCause.DDL, "a followed table was altered");
    }

    /** An administrator can write even to a replica, so each write checks the server's role itself. */
    private String insertHeartbeatRowSql() {
        return "insert ignore into " + context.gateSql().table()
                + " (id, version, state, changed) select 2, 0, '', utc_timestamp(6) from dual where not "
                + context.gateSql().refusesWritesExpression();
    }

    @Override
    public GateReply writeHeartbeat(long token) throws SQLException {
        MysqlTables tables = tableMetadata.join();
        if (haveErrorsChanged(tables.rules().errorsByCache())
                || !readFingerprint(tables).equals(catalogFingerprint)
                || (discovery != null && discovery.hasChanged(this::queryAll))) {
            throw tableAltered(); // clears the caches, and restarts the follower
        }
        writeToken(token);
        return readGate();
    }

    /** Resolves the invalid caches again, since a grant or a new table may have made their rules valid. */
    private boolean haveErrorsChanged(Map<String, String> errorsByCache) throws SQLException {
        Map<String, List<Rule>> invalid = new HashMap<>(rulesByCache);
        invalid.keySet().retainAll(errorsByCache.keySet());
        return !readTableMetadata(invalid, new SetUpProblems())
                .rules()
                .errorsByCache()
                .equals(errorsByCache);
    }

    /** Returns the next changes once queries can see them. A key that was deleted earlier could be refilled with the old value. */
    @Override
    public ChangeBuffer.Batch take(long timeoutNanos) throws SQLException, InterruptedException {
        TimeUnit.NANOSECONDS.sleep(
                lastBatchNanos + MIN_BATCH_INTERVAL_NANOS - context.nanoClock().getAsLong());
        ChangeBuffer.Batch batch = buffer.take(timeoutNanos);
        if (batch.hasChanges()) {
            awaitEarlierCommits();
        }
        return batch;
    }

    /**
     * Waits until all commits read from the binlog are visible to queries. Commits become visible in log order, so it is enough to complete
     * one more commit.
     */
    private void awaitEarlierCommits() throws SQLException {
        lastBatchNanos = context.nanoClock().getAsLong();
        writeToken(-context.newToken());
    }

    private void writeToken(long token) throws SQLException {
        String sql = "update " + context.gateSql().table() + " set version = " + token + " where id = 2 and not "
                + context.gateSql().refusesWritesExpression();
        try (Statement update = connection().createStatement()) {
            if (update.executeUpdate(sql) == 0) {
                throw new SQLException("The change log follower cannot update its heartbeat row in lockstep_gate: the"
                        + " server is read-only, or the row was deleted");
            }
        }
    }

    @Override
    public void close() {
        tableMetadata.cancel(false);
        resources.close();
    }
}
