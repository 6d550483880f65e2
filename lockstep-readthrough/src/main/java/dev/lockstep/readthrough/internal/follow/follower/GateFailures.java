package dev.lockstep.readthrough.internal.follow.follower;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.DatabaseException.Reason;
import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import dev.lockstep.readthrough.internal.cache.jdbc.OwnTables;
import dev.lockstep.readthrough.internal.follow.log.ChangeLog;
import dev.lockstep.readthrough.internal.follow.log.LogContext;
import dev.lockstep.readthrough.internal.follow.log.SetUpProblems;
import dev.lockstep.readthrough.internal.follow.log.WrongSetUpException;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import javax.sql.DataSource;

/**
 * Extends the error of a followed cache whose gate cannot be opened, because a table or privilege is missing, by all other problems of the
 * set-up. Otherwise the user would fix the gate, and learn of the log's problems only from a second failed start.
 *
 * @param gateSource the DataSource on which the gate has failed
 */
public record GateFailures(DataSource gateSource, ChangeLogSettings settings, TimeAndRandom timeAndRandom) {

    /** Returns an exception with the same reason, whose message has all that the database lacks for this cache. */
    public DatabaseException complete(DatabaseException failure, String cache, List<Rule> rules) {
        if (failure.reason() != Reason.TABLE_MISSING && failure.reason() != Reason.RIGHT_MISSING) {
            return failure;
        }
        try {
            OwnTables tables;
            List<String> sql = new ArrayList<>();
            try (Connection connection = gateSource.getConnection()) {
                tables = OwnTables.of(connection);
                if (tables.dialect() == Dialect.H2 || tables.schema().isEmpty()) {
                    return failure;
                }
                sql.addAll(tables.createSql()); // a user without privileges cannot tell whether they exist
                sql.addAll(tables.grantSql(connection));
            }
            try (Connection ofWriters = settings.dataSource().getConnection()) {
                sql.addAll(tables.grantSql(ofWriters));
            }
            LogContext logs = settings.createLogContext(tables.dialect(), tables.schema(), timeAndRandom);
            String report = report(failure, sql, logs, Map.of(cache, rules));
            return new DatabaseException(
                    failure.reason(),
                    "The cache '" + cache + "' cannot follow the database change log. " + report,
                    failure);
        } catch (SQLException e) {
            failure.addSuppressed(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return failure;
    }

    /**
     * Checks the log, and describes its problems together with that of Lockstep's own tables.
     *
     * @param tablesSql creates those tables and grants access to them. It is printed first, since the follower's grants need them
     */
    private static String report(
            SQLException tablesError, List<String> tablesSql, LogContext logs, Map<String, List<Rule>> rulesByCache)
            throws InterruptedException {
        SetUpProblems problems = new SetUpProblems();
        problems.add(SetUpProblems.describe(tablesError), tablesSql.toArray(String[]::new));
        try (ChangeLog log = ChangeLogs.create(logs, rulesByCache, null)) {
            log.check(warning -> {}); // a later start that succeeds logs the warnings
        } catch (SQLException e) {
            if (e instanceof WrongSetUpException refusal && refusal.problems != null) {
                problems.addAll(refusal.problems);
            } else {
                problems.add(SetUpProblems.describe(e));
            }
        }
        problems.removeMessagesStartingWith(LogContext.GATE_ACCESS_PREFIX); // it would repeat tablesError
        return problems.toReport(logs.setUpContext());
    }
}
