package dev.lockstep.readthrough.internal.follow.follower;

import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.config.Warnings;
import dev.lockstep.readthrough.internal.cache.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import dev.lockstep.readthrough.internal.follow.log.GateSql;
import dev.lockstep.readthrough.internal.follow.log.LogContext;
import dev.lockstep.readthrough.internal.follow.log.SetUpContext;
import dev.lockstep.readthrough.internal.follow.login.FollowerTls;
import dev.lockstep.readthrough.internal.follow.login.Login;
import dev.lockstep.readthrough.internal.follow.login.MysqlTlsSettings;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** The settings for reading a database's change log. URL and credentials default to those of the application's DataSource. Thread-safe. */
public final class ChangeLogSettings {

    private record LoginOverride(
            @Nullable String url,
            @Nullable String user,
            @Nullable String password) {
        @Override
        public String toString() {
            return "Chosen[" + user + "]"; // without the password, which the URL may hold too
        }
    }

    /** One WAL segment of the default size. */
    private static final long MIN_SLOT_WAL_BYTES = 16L << 20;

    private final DataSource dataSource;
    private final Set<Rule> refusedRules = ConcurrentHashMap.newKeySet();
    private final Warnings warnings = new Warnings();
    private volatile LoginOverride loginOverride = new LoginOverride(null, null, null);
    private volatile long maxSlotWalBytes = 1L << 30;

    private volatile List<Rule> tables = List.of();
    private volatile boolean areTablesInUse;

    public ChangeLogSettings(DataSource dataSource) {
        this.dataSource = dataSource;
    }

    public void overrideLogin(@Nullable String url, @Nullable String user, @Nullable String password) {
        loginOverride = new LoginOverride(
                url == null || url.isBlank() ? null : url.strip(),
                user == null || user.isBlank() ? null : user,
                password);
    }

    public void maxSlotWalBytes(long bytes) {
        if (bytes < MIN_SLOT_WAL_BYTES) {
            throw new IllegalArgumentException("The WAL limit of a replication slot must be at least 16 MB, but was "
                    + bytes + " bytes. Raise lockstep.follow.max-slot-wal-size or CachedDatabase.maxSlotWalBytes");
        }
        maxSlotWalBytes = bytes;
    }

    public void selectTables(String text) {
        List<Rule> selected = Rule.parseTables(text);
        if (areTablesInUse && !selected.equals(tables)) {
            throw new IllegalStateException(
                    "Cannot change the followed tables: a cache with follow=auto already exists. Call followTables"
                            + " before creating the first such cache");
        }
        tables = selected;
    }

    /** The tables of caches with {@code follow=auto}, which cannot be changed afterwards. Empty for the default. */
    public List<Rule> useTables() {
        areTablesInUse = true;
        return tables;
    }

    public LogContext createLogContext(DatabaseGate gate, TimeAndRandom timeAndRandom) throws SQLException {
        return createLogContext(gate.dialect(), gate.schema(), timeAndRandom);
    }

    DataSource dataSource() {
        return dataSource;
    }

    /** Also checks the follower's TLS settings against the pool's. The schema is that of Lockstep's tables. */
    LogContext createLogContext(Dialect dialect, String schema, TimeAndRandom timeAndRandom) throws SQLException {
        try (Connection connection = dataSource.getConnection()) {
            Login defaultLogin = Login.fromMetaData(connection, dialect.isMysql());
            Supplier<Login> logins = () ->
                    Login.of(dataSource, defaultLogin, loginOverride.url, loginOverride.user, loginOverride.password);
            Login ofPool = Login.ofPool(dataSource, defaultLogin);
            FollowerTls.requireAsStrictAsPool(connection, dialect.isMysql(), ofPool, logins.get());
            String ignoredOption = dialect.isMysql() ? MysqlTlsSettings.describeIgnoredOption(logins.get()) : null;
            if (ignoredOption != null) {
                warnings.warnOnce("{}", ignoredOption);
            }
            return new LogContext(
                    dialect.isMysql(),
                    logins,
                    LogContext.schemasOf(connection, dialect.isMysql()),
                    new SetUpContext(dataSource, ofPool.toString(), refusedRules),
                    new GateSql(
                            schema,
                            dialect.qualifiedTable(schema, "lockstep_gate"),
                            dialect.serverIdExpression(),
                            dialect.refusesWritesExpression()),
                    () -> maxSlotWalBytes,
                    timeAndRandom.nanoClock(),
                    timeAndRandom.random());
        }
    }
}
