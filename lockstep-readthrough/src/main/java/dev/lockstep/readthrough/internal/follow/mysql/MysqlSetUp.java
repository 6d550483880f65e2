package dev.lockstep.readthrough.internal.follow.mysql;

import dev.lockstep.readthrough.internal.follow.log.Hosting;
import dev.lockstep.readthrough.internal.follow.log.LogContext;
import dev.lockstep.readthrough.internal.follow.log.LogResources;
import dev.lockstep.readthrough.internal.follow.log.Row;
import dev.lockstep.readthrough.internal.follow.log.SetUpProblems;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Checks a MySQL or MariaDB server and the follower's account, and adds to the problems what to change. Amazon RDS needs other steps.
 *
 * @param variables the server's global variables
 * @param account the follower's, quoted for GRANT
 */
record MysqlSetUp(Map<String, String> variables, String account, LogContext context, SetUpProblems problems) {

    private static final Pattern REPLICATION_GRANT =
            Pattern.compile("GRANT .*(ALL PRIVILEGES|REPLICATION (SLAVE|REPLICA)(,| ON)).*\\*\\.\\* TO ");

    private boolean has(String variable, String value) {
        return value.equalsIgnoreCase(variables.get(variable));
    }

    void checkServer() {
        Hosting hosting = Hosting.ofMysql(variables);
        if (!has("log_bin", "ON")) {
            problems.add("Binary logging is disabled on the server"
                    + (hosting == Hosting.RDS
                            ? ". On Amazon RDS, turn on automated backups: set the backup retention period to 1 day or more"
                            : ""));
            if (hosting == Hosting.SELF_MANAGED) {
                problems.addSettings(hosting.settingsHeading, "log_bin");
            } else if (hosting == Hosting.AURORA) { // where this parameter turns the log on
                problems.addSettings(hosting.settingsHeading, "binlog_format = ROW");
            }
        }
        if (!has("binlog_format", "ROW")) {
            problems.add("binlog_format is " + variables.get("binlog_format") + "; expected ROW");
            problems.addSettings(hosting.settingsHeading, "binlog_format = ROW");
            if (hosting == Hosting.SELF_MANAGED && has("log_bin", "ON")) {
                problems.add(
                        "The SQL below changes binlog_format without a restart, but open connections keep the old format",
                        "set global binlog_format = 'ROW'");
            }
        }
        if (has("binlog_order_commits", "OFF")) {
            problems.add("binlog_order_commits is OFF; expected ON, so that commits become visible in binlog order");
            if (hosting.isAmazon()) {
                problems.addSettings(hosting.settingsHeading, "binlog_order_commits = 1");
            } else {
                problems.addSql("set persist binlog_order_commits = ON");
            }
        }
        if (has("wsrep_on", "ON") && !has("log_slave_updates", "ON")) {
            problems.add("log_slave_updates is OFF, so the binlog does not include changes from the other Galera"
                    + " nodes");
            problems.addSettings(hosting.settingsHeading, "log_slave_updates");
        }
    }

    /** @param detail the server's error, or what else shows it */
    void addMissingReplicationPrivilege(String detail) {
        if (!problems.hasSql(grantReplicationSql())) {
            problems.add(
                    "The user " + account + " is not allowed to read the binlog (" + detail + ")",
                    grantReplicationSql());
        }
    }

    /** For when the log cannot be opened to try it. */
    void checkReplicationGrant(Connection connection) throws SQLException {
        if (Row.executeUnprepared(connection, "show grants").stream()
                .noneMatch(grant -> REPLICATION_GRANT.matcher(grant.text(0)).lookingAt())) {
            addMissingReplicationPrivilege("SHOW GRANTS lacks REPLICATION SLAVE");
        }
    }

    /** For an account that cannot log in, and whose privileges the application's account cannot see. */
    void suggestAllGrants() {
        problems.add(
                "The SQL below grants all privileges that the change log follower needs. It assumes that the"
                        + " account " + account + " exists",
                grantReplicationSql(),
                grantGateSql());
    }

    String grantGateSql() {
        return "grant select, insert, update on " + context.gateSql().table() + " to " + account;
    }

    private String grantReplicationSql() {
        return "grant replication slave, replication client on *.* to " + account;
    }

    /** Finds them through the application's connection. The follower would see a table's cascading parents only after its grant. */
    void suggestGrantsOfHiddenTables(
            Connection ofFollower, LogResources resources, Map<String, List<Rule>> rulesByCache) {
        try {
            List<MysqlTables.Table> visible =
                    Row.queryAll(ofFollower, "select table_schema, table_name from information_schema.tables").stream()
                            .map(row -> new MysqlTables.Table(row.text(0), row.text(1)))
                            .toList();
            suggestTableGrants(resources.borrow(context.setUpContext()), rulesByCache, visible);
        } catch (SQLException e) {
            // The report still has the grants for the tables that the rules name themselves.
        }
    }

    /** For the tables that these rules need, as the application's account finds them, except those that are visible already. */
    void suggestTableGrants(
            Connection ofApplication, Map<String, List<Rule>> rulesByCache, List<MysqlTables.Table> visible)
            throws SQLException {
        String defaultSchema = context.schemas().getFirst();
        MysqlTables tables = MysqlTables.read(
                ofApplication, defaultSchema, account, schema -> true, rulesByCache, new SetUpProblems());
        tables.dependenciesByTable().keySet().stream()
                .filter(table -> !visible.contains(table))
                .map(table -> table.grantSelectSql(account))
                .sorted()
                .forEach(problems::addSql);
    }
}
