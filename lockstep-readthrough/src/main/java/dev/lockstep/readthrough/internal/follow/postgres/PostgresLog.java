package dev.lockstep.readthrough.internal.follow.postgres;

import dev.lockstep.readthrough.internal.cache.jdbc.SqlErrors;
import dev.lockstep.readthrough.internal.follow.catalog.TableDiscovery;
import dev.lockstep.readthrough.internal.follow.log.ChangeBuffer;
import dev.lockstep.readthrough.internal.follow.log.ChangeLog;
import dev.lockstep.readthrough.internal.follow.log.ClearCause;
import dev.lockstep.readthrough.internal.follow.log.LogContext;
import dev.lockstep.readthrough.internal.follow.log.LogGapException;
import dev.lockstep.readthrough.internal.follow.log.LogResources;
import dev.lockstep.readthrough.internal.follow.log.OpenTransactionException;
import dev.lockstep.readthrough.internal.follow.log.Row;
import dev.lockstep.readthrough.internal.follow.log.SetUpProblems;
import dev.lockstep.readthrough.internal.follow.log.SettingNames;
import dev.lockstep.readthrough.internal.follow.log.WrongSetUpException;
import dev.lockstep.readthrough.internal.follow.login.Login;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import java.nio.ByteBuffer;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLInvalidAuthorizationSpecException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.postgresql.PGConnection;
import org.postgresql.replication.PGReplicationStream;
import org.postgresql.replication.fluent.logical.ChainedLogicalStreamBuilder;

/**
 * Reads cache invalidations from PostgreSQL 14 or later by logical replication: pgoutput from a temporary slot, for the publication {@code
 * lockstep}. A reader thread decodes the stream into a buffer, which {@code take} drains.
 *
 * <p>A second, ordinary connection reads the catalog, watches the slot, and commits heartbeats as logical messages.
 */
public final class PostgresLog implements ChangeLog {

    private static final String APPLICATION_NAME = "lockstep-follower";

    /** Without named prepared statements, which would stay on a pooler's server connection. */
    private static final Map<String, String> QUERY_PROPERTIES =
            Map.of("ApplicationName", APPLICATION_NAME, "loginTimeout", "10", "prepareThreshold", "0");

    private static final Map<String, String> REPLICATION_PROPERTIES = Map.of(
            "ApplicationName", APPLICATION_NAME,
            "loginTimeout", "10",
            "replication", "database",
            "assumeMinServerVersion", "14",
            "preferQueryMode", "simple");

    /** How long a follower waits for other transactions to end. */
    private static final long TRANSACTION_WAIT_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** A new slot may wait for several transactions in turn. */
    private static final long SLOT_TIMEOUT_NANOS = 3 * TRANSACTION_WAIT_NANOS;

    private static final long REPORT_WAIT_AFTER_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long INITIAL_BACKOFF_NANOS = TimeUnit.MICROSECONDS.toNanos(100);
    private static final long MAX_BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** A busy table would otherwise keep two queries running all the time. */
    private static final long MIN_BATCH_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    private static final Pattern COUNTS_AS_STANDBY = Pattern.compile("(?i)\\*|" + APPLICATION_NAME);

    private static final String IS_SLOT_OVER_LIMIT =
            "select coalesce(pg_current_wal_lsn() - restart_lsn > ?::numeric, false) from pg_replication_slots where slot_name = ?::name";

    private static final String OLDEST_WRITER = """
            select format('the transaction of pid %s in the database %s', pid, datname), age(backend_xid)
            from pg_stat_activity where backend_xid is not null
            union all select format('the prepared transaction %L in the database %s', gid, database), age(transaction)
            from pg_prepared_xacts order by 2 desc limit 1""";

    private final LogContext context;
    private Map<String, List<Rule>> rulesByCache;
    /** Adds rules for the tables of {@code follow=auto}; null if no cache has that. */
    private final @Nullable TableDiscovery discovery;

    private final String slotName;
    private final ChangeBuffer buffer = new ChangeBuffer();
    private final LogResources resources = new LogResources();
    private @Nullable PostgresQueries queries;
    /** Describes the tables and the publication when the log was opened. The stream omits DDL, so each heartbeat compares this instead. */
    private String catalogFingerprint = "";

    private long lastBatchNanos;
    private volatile boolean streaming;
    /** The server process of the replication connection; null until it is about to create the slot. */
    private volatile @Nullable String walSenderPid;

    public PostgresLog(LogContext context, Map<String, List<Rule>> rulesByCache, @Nullable TableDiscovery discovery) {
        this.discovery = discovery;
        this.context = context;
        this.rulesByCache = rulesByCache;
        this.slotName = "lockstep_" + context.newToken();
    }

    private PostgresQueries queries() {
        return Objects.requireNonNull(queries);
    }

    /** Checks the server's settings, the privileges and the rules. Reports all problems at once, with the SQL that fixes them. */
    @Override
    public CheckResult check(Consumer<String> warnings) throws SQLException {
        Login login = context.logins().get();
        SetUpProblems problems = new SetUpProblems();
        checkLogin(login, problems);
        // The suggested SQL must also suit the caches that have failed before, since a table has only one identity.
        Set<Rule> refusedRules = context.setUpContext().refusedRules();
        ResolvedRules resolved = PostgresTables.read(queries(), context.schemas(), rulesByCache, refusedRules, problems)
                .rules();
        if (problems.preventsStart()) {
            rulesByCache.values().forEach(refusedRules::addAll);
            new PostgresSetUp(queries(), context, problems).addOwnerNote();
        }
        problems.reportIfFatal(context.setUpContext());
        problems.warnings().forEach(warnings);
        return new CheckResult(resolved, readGate().server());
    }

    /** Throws unless this is the primary. */
    private GateReply readGate() throws SQLException {
        return LogContext.parseGateRow(queries().queryOne(context.gateQuery()));
    }

    /** If the server refuses the follower's login, the check goes on with a connection of the application. */
    private void checkLogin(Login login, SetUpProblems problems) throws SQLException {
        try {
            connect(login, problems);
        } catch (SQLInvalidAuthorizationSpecException refusal) {
            useAndCheckServer(resources.borrow(context.setUpContext()), problems);
            new PostgresSetUp(queries(), context, problems).addRefusedLogin(login, refusal);
            return;
        }
        PostgresSetUp setUp = new PostgresSetUp(queries(), context, problems);
        setUp.checkGate();
        try {
            resources.open(login, REPLICATION_PROPERTIES);
        } catch (SQLException e) {
            setUp.addReplicationFailure(e);
        }
    }

    private void connect(Login login, SetUpProblems problems) throws SQLException {
        useAndCheckServer(resources.open(login, QUERY_PROPERTIES), problems);
    }

    private void useAndCheckServer(Connection connection, SetUpProblems problems) throws SQLException {
        queries = new PostgresQueries(connection);
        if (queries().connection().getMetaData().getDatabaseMajorVersion() < 14) {
            throw new WrongSetUpException("Unsupported PostgreSQL version "
                    + queries().connection().getMetaData().getDatabaseProductVersion()
                    + ": following the change log requires 14 or later, for logical decoding messages.");
        }
        new PostgresSetUp(queries(), context, problems).checkServer();
        checkStandbys(problems);
    }

    private void checkStandbys(SetUpProblems problems) throws SQLException {
        String names = queries()
                .queryOne("select current_setting('synchronous_standby_names')")
                .text(0);
        if (COUNTS_AS_STANDBY.matcher(names).find()) {
            problems.add("synchronous_standby_names is '" + names
                    + "', so PostgreSQL could treat the change log follower as a synchronous standby. Change that setting to"
                    + " list only your real standbys, by application_name");
        }
    }

    @Override
    public ResolvedRules resolve() throws SQLException {
        return connectAndResolve(context.logins().get()).rules();
    }

    private PostgresTables connectAndResolve(Login login) throws SQLException {
        SetUpProblems problems = new SetUpProblems();
        connect(login, problems);
        problems.throwIfFatal();
        String server = readGate().server();
        if (discovery != null) {
            rulesByCache = discovery.addRules(server, queries()::queryAll, rulesByCache);
        }
        return readTables();
    }

    private PostgresTables readTables() throws SQLException {
        return PostgresTables.read(queries(), context.schemas(), rulesByCache, List.of(), new SetUpProblems());
    }

    @Override
    public ResolvedRules open(Consumer<String> onWaiting) throws SQLException, InterruptedException {
        Login login = context.logins().get();
        PostgresTables tables = connectAndResolve(login);
        catalogFingerprint = tables.fingerprint();
        // If no cache has valid rules, there is nothing to stream.
        if (tables.rules().keysByCache().isEmpty() && discovery == null) {
            return tables.rules();
        }
        Connection replication = resources.open(login, REPLICATION_PROPERTIES);
        // Creating a slot blocks on open transactions, and retains WAL meanwhile. The reader thread creates it, so
        // that this thread can enforce the WAL limit.
        LogResources.startReader(() -> readLoop(replication, new PgOutputDecoder(tables.dependenciesByOid(), buffer)));
        awaitSlot(onWaiting);
        awaitOlderTransactions();
        lastBatchNanos = context.nanoClock().getAsLong();
        return tables.rules();
    }

    private void awaitSlot(Consumer<String> onWaiting) throws SQLException, InterruptedException {
        long startNanos = context.nanoClock().getAsLong();
        await(() -> streaming || context.nanoClock().getAsLong() - startNanos > REPORT_WAIT_AFTER_NANOS);
        if (!streaming) {
            onWaiting.accept("Cannot read the change log yet: to create the replication slot, PostgreSQL is waiting for"
                    + " open write transactions to end" + describeOldestWriter());
        }
        await(() -> streaming, SLOT_TIMEOUT_NANOS);
    }

    /** A commit from before the slot is not in the stream, and may still be invisible. */
    private void awaitOlderTransactions() throws SQLException, InterruptedException {
        String ownXid = queries().queryOne("select pg_current_xact_id()::text").text(0);
        await(() -> queries()
                .queryOne("select pg_snapshot_xmin(pg_current_snapshot()) > ?::xid8", ownXid)
                .isTrue(0));
    }

    /**
     * Checks that this is a real replication connection. A pooler may ignore the parameter {@code replication} and hand out a shared
     * session, whose settings must not be changed.
     */
    private static void requireWalSender(Connection replication) throws SQLException {
        try {
            Row.executeUnprepared(replication, "IDENTIFY_SYSTEM");
        } catch (SQLException e) {
            if (!"42601".equals(e.getSQLState())) { // syntax error
                throw e;
            }
            throw new SQLException(
                    "The change log follower's connection does not accept replication commands. Connect directly to"
                            + " PostgreSQL, without a pooler: " + SettingNames.URL_HINT,
                    e);
        }
    }

    private PGReplicationStream openStream(Connection replication) throws SQLException {
        requireWalSender(replication);
        // So that the server drops the slot if this process freezes, or dies while the slot is being created.
        for (String setting : List.of(
                "wal_sender_timeout = '10s'",
                "idle_session_timeout = '10s'",
                "lock_timeout = '30s'",
                "statement_timeout = 0")) {
            Row.executeUnprepared(replication, "set " + setting);
        }
        // Not the driver's getBackendPID(), which a pooler makes up.
        walSenderPid = Row.executeUnprepared(replication, "select pg_backend_pid()")
                .get(0)
                .text(0);
        PGConnection postgres = replication.unwrap(PGConnection.class);
        // Let close() cancel the creation of the slot while it blocks.
        AtomicBoolean isWaiting = new AtomicBoolean(true);
        resources.add(() -> {
            if (isWaiting.get()) {
                postgres.cancelQuery();
            }
        });
        replication.setNetworkTimeout(Runnable::run, (int) TimeUnit.NANOSECONDS.toMillis(SLOT_TIMEOUT_NANOS));
        try {
            Row.executeUnprepared(
                    replication,
                    "CREATE_REPLICATION_SLOT " + slotName + " TEMPORARY LOGICAL pgoutput NOEXPORT_SNAPSHOT");
        } catch (SQLException e) {
            throw SqlErrors.isLockTimeout(e) ? transactionTimeoutError() : e;
        } finally {
            isWaiting.set(false);
        }
        ChainedLogicalStreamBuilder builder = postgres.getReplicationAPI()
                .replicationStream()
                .logical()
                .withSlotName(slotName)
                .withSlotOption("proto_version", 1)
                .withSlotOption("publication_names", PostgresTables.PUBLICATION)
                .withSlotOption("messages", true)
                // Other intervals use socket timeouts, which can break the stream.
                .withStatusInterval(0, TimeUnit.SECONDS);
        try {
            builder.withAutomaticFlush(false);
        } catch (NoSuchMethodError e) {
            // An older driver.
        }
        PGReplicationStream stream = builder.start();
        replication.setNetworkTimeout(Runnable::run, 0); // checkSlot() reveals a dead connection
        return stream;
    }

    private void readLoop(Connection replication, PgOutputDecoder decoder) {
        try {
            PGReplicationStream stream = openStream(replication);
            streaming = true;
            for (ByteBuffer message = stream.read(); message != null; message = stream.read()) {
                boolean isHeartbeat = decoder.decode(message);
                // Confirming the LSN frees WAL. From a synchronous standby it would also release waiting commits. So
                // confirm only heartbeats, each of which follows a check that this follower is no such standby.
                if (isHeartbeat) {
                    stream.setFlushedLSN(stream.getLastReceiveLSN());
                    stream.forceUpdateStatus();
                }
            }
            buffer.fail(new SQLException("PostgreSQL ended the logical replication stream"));
        } catch (SQLException | RuntimeException | Error e) {
            buffer.fail(e);
        }
    }

    /**
     * Throws if following harms the server: the follower counts as a standby, or its slot retains too much WAL. Also throws if the slot or
     * its session is gone, since the server's close may never arrive.
     */
    private void checkSlot() throws SQLException {
        SetUpProblems problems = new SetUpProblems();
        checkStandbys(problems);
        problems.throwIfFatal();
        long maxBytes = context.maxSlotWalBytes().getAsLong();
        boolean hadSlot = streaming;
        List<Row> slot = queries().queryAll(IS_SLOT_OVER_LIMIT, Long.toString(maxBytes), slotName);
        if (slot.isEmpty() && (hadSlot || hasWalSenderEnded())) {
            throw new SQLException("PostgreSQL closed the replication connection that Lockstep uses to read row"
                    + " changes. Lockstep reconnects automatically");
        }
        if (!slot.isEmpty() && slot.get(0).isTrue(0)) {
            throw new OpenTransactionException(
                    "The change log follower dropped its replication slot because the slot retained more than "
                            + (maxBytes >> 20) + " MB of WAL. A slot cannot advance past an open write transaction"
                            + describeOldestWriter()
                            + ". End long transactions, or raise lockstep.follow.max-slot-wal-size or"
                            + " CachedDatabase.maxSlotWalBytes");
        }
    }

    private boolean hasWalSenderEnded() throws SQLException {
        String pid = walSenderPid;
        return pid != null
                && queries()
                        .queryAll("select 1 from pg_stat_activity where pid = ?::int", pid)
                        .isEmpty();
    }

    private String describeOldestWriter() throws SQLException {
        List<Row> oldest = queries().queryAll(OLDEST_WRITER);
        return oldest.isEmpty() ? "" : "; the oldest is " + oldest.get(0).text(0);
    }

    /** Also checks the slot, and reports a gap if the catalog has changed. */
    @Override
    public GateReply writeHeartbeat(long token) throws SQLException {
        checkSlot();
        if (!readTables().fingerprint().equals(catalogFingerprint)
                || (discovery != null && discovery.hasChanged(queries()::queryAll))) {
            throw new LogGapException(
                    ClearCause.DDL,
                    "the publication 'lockstep' or the definition of a followed table (or of a related view, policy"
                            + " or type) was altered");
        }
        GateReply gate = readGate();
        queries()
                .queryAll(
                        "select pg_logical_emit_message(true, ?::text, ?::text)",
                        PgOutputDecoder.HEARTBEAT_PREFIX,
                        Long.toString(token));
        return gate;
    }

    /**
     * Returns the next changes once queries can see them. A commit appears in the log before it is visible, and a key that was deleted in
     * between could be refilled with the old value.
     */
    @Override
    public ChangeBuffer.Batch take(long timeoutNanos) throws SQLException, InterruptedException {
        LockSupport.parkNanos(
                lastBatchNanos + MIN_BATCH_INTERVAL_NANOS - context.nanoClock().getAsLong());
        ChangeBuffer.Batch batch = buffer.take(timeoutNanos);
        if (batch.hasChanges()) {
            lastBatchNanos = context.nanoClock().getAsLong();
            await(() -> areVisible(batch.transactionIds()));
        }
        return batch;
    }

    private boolean areVisible(Set<Integer> transactions) throws SQLException {
        // A snapshot has the form xmin:xmax:activeXid,activeXid,...
        String[] snapshot =
                queries().queryOne("select pg_current_snapshot()::text").text(0).split("[:,]", 0);
        int xmax = (int) Long.parseLong(snapshot[1]); // the log has only the lower 32 bits
        Stream<Integer> activeIds = Arrays.stream(snapshot).skip(2).map(xid -> (int) Long.parseLong(xid));
        return transactions.stream().allMatch(id -> id - xmax < 0) && activeIds.noneMatch(transactions::contains);
    }

    private interface Condition {
        boolean isMet() throws SQLException;
    }

    private void await(Condition condition) throws SQLException, InterruptedException {
        await(condition, TRANSACTION_WAIT_NANOS);
    }

    private void await(Condition condition, long timeoutNanos) throws SQLException, InterruptedException {
        long startNanos = context.nanoClock().getAsLong();
        long checkedAtNanos = startNanos;
        for (long backoffNanos = INITIAL_BACKOFF_NANOS;
                !condition.isMet();
                backoffNanos = Math.min(2 * backoffNanos, MAX_BACKOFF_NANOS)) {
            buffer.throwIfFailed();
            long nowNanos = context.nanoClock().getAsLong();
            if (nowNanos - startNanos > timeoutNanos) {
                throw transactionTimeoutError();
            }
            // If this follower has come to count as a standby, the awaited commit is waiting for it.
            if (nowNanos - checkedAtNanos > 10 * MAX_BACKOFF_NANOS) {
                checkedAtNanos = nowNanos;
                checkSlot();
            }
            LockSupport.parkNanos(backoffNanos);
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
        }
    }

    private static SQLException transactionTimeoutError() {
        return new OpenTransactionException(
                "The change log follower has waited at least 30 s for a write transaction that is still open or"
                        + " waiting for a standby. Find the transaction in pg_stat_activity or pg_prepared_xacts,"
                        + " and end it or check the standby");
    }

    @Override
    public void close() {
        resources.close();
    }
}
