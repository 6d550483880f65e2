package dev.lockstep.readthrough.internal.follow.postgres;

import dev.lockstep.readthrough.internal.cache.jdbc.SqlErrors;
import dev.lockstep.readthrough.internal.follow.log.Hosting;
import dev.lockstep.readthrough.internal.follow.log.LogContext;
import dev.lockstep.readthrough.internal.follow.log.Row;
import dev.lockstep.readthrough.internal.follow.log.SetUpProblems;
import dev.lockstep.readthrough.internal.follow.log.SettingNames;
import dev.lockstep.readthrough.internal.follow.login.Login;
import java.sql.SQLException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Checks a PostgreSQL server's settings and the follower's role, and adds to the problems what to change. Amazon RDS needs other steps. */
record PostgresSetUp(PostgresQueries queries, LogContext context, SetUpProblems problems) {

    private static final String TOO_MANY_CONNECTIONS = "53300";
    private static final String INSUFFICIENT_PRIVILEGE = "42501";

    /** The client's IP address in a refusal, whatever the server's language is. */
    private static final Pattern CLIENT_ADDRESS = Pattern.compile("\\d+(?:\\.\\d+){3}|[0-9a-f]*(?::[0-9a-f]*){2,7}");

    /** A row of {@link #ROLE_QUERY}. The names of the role and of the current database are quoted. */
    private record Role(
            String name,
            boolean exists,
            boolean mayReplicate,
            boolean mayConnect,
            boolean mayReadGate,
            String database) {}

    private static final String ROLE_QUERY = """
        select quote_ident(name), r.oid is not null,
          rolreplication or rolsuper
            or exists (select from pg_roles g where g.rolname = 'rds_replication' and pg_has_role(r.oid, g.oid, 'member')),
          has_database_privilege(r.oid, current_database(), 'connect'),
          exists (select from pg_class c join pg_namespace n on n.oid = relnamespace where nspname = ? and relname = 'lockstep_gate'
            and has_schema_privilege(r.oid, n.oid, 'usage') and has_table_privilege(r.oid, c.oid, 'select')),
          quote_ident(current_database())
        from (select coalesce(nullif(?, ''), current_user::text) as name) wanted left join pg_roles r on r.rolname = name""";

    void checkServer() throws SQLException {
        Row settings = queries.queryOne("""
            select setting, source = 'command line',
              '0' in (current_setting('max_replication_slots'), current_setting('max_wal_senders'))
            from pg_settings where name = 'wal_level'""");
        String walLevel = settings.text(0);
        boolean isFromCommandLine = settings.isTrue(1);
        boolean lacksSlotsOrSenders = settings.isTrue(2);
        if (!walLevel.equals("logical")) {
            problems.add("wal_level is " + walLevel
                    + "; expected logical. Changing it requires a restart of PostgreSQL"
                    + (isFromCommandLine
                            ? ". The current value comes from the server's command line, so change it there; ALTER"
                                    + " SYSTEM has no effect"
                            : ""));
            suggestSetting("wal_level = logical", "rds.logical_replication = 1");
        }
        if (lacksSlotsOrSenders) {
            problems.add("max_replication_slots or max_wal_senders is 0, but the change log follower needs up to 2"
                    + " replication slots and 2 WAL senders. Raise both settings, and restart PostgreSQL");
            suggestSetting("max_replication_slots = 10", "max_replication_slots = 10");
            suggestSetting("max_wal_senders = 10", "max_wal_senders = 10");
        }
    }

    private void suggestSetting(String setting, String onAmazon) throws SQLException {
        Hosting hosting = hosting();
        if (hosting.isAmazon()) {
            problems.addSettings(hosting.settingsHeading, onAmazon);
        } else {
            problems.addSql("alter system set " + setting);
        }
    }

    /** Checks that the connection's role may read the gate. */
    void checkGate() throws SQLException {
        try {
            queries.queryAll(context.gateQuery());
        } catch (SQLException e) {
            if (SqlErrors.isLockTimeout(e)) {
                throw e;
            }
            problems.add(context.gateAccessMessage(e));
            suggestGateGrants(role(""));
        }
    }

    /** Reports why the connection's role got no connection for replication. */
    void addReplicationFailure(SQLException failure) throws SQLException {
        Role role = role("");
        String state = failure.getSQLState();
        boolean isTransient = TOO_MANY_CONNECTIONS.equals(state); // as when many pods start at once
        boolean isDueToRole = INSUFFICIENT_PRIVILEGE.equals(state) && !role.mayReplicate();
        if (!isTransient && !isDueToRole) {
            problems.add(SetUpProblems.describe(failure)
                    + ". Use an address that accepts replication connections, without a pooler: "
                    + SettingNames.URL_HINT);
        } else if (!role.mayReplicate()) {
            problems.add(
                    "The user " + role.name() + " is not allowed to read the change log ("
                            + SetUpProblems.describe(failure.getCause() instanceof SQLException reply ? reply : failure)
                            + ")",
                    grantReplicationSql(role));
        }
    }

    /** Reports a refused login, and what its role will lack once it can log in. The queries run as the application's role. */
    void addRefusedLogin(Login login, SQLException refusal) throws SQLException {
        Role role = role(login.userName());
        String name = role.name();
        if (String.valueOf(refusal.getMessage()).contains("pg_hba.conf")) {
            addHostRule(role, refusal);
        } else {
            problems.add(SetUpProblems.describe(refusal) + ". " + SettingNames.LOGIN_HINT);
        }
        if (!role.exists()) {
            problems.add("The role " + name
                    + " does not exist. Create it with LOGIN and a password before you run the SQL below");
        } else if (!role.mayConnect()) {
            problems.addSql("grant connect on database " + role.database() + " to " + name);
        }
        if (!role.mayReplicate()) {
            problems.add("The user " + name + " is not allowed to read the change log", grantReplicationSql(role));
        }
        if (!role.mayReadGate()) {
            suggestGateGrants(role);
        }
    }

    /** Logical replication is matched by the database's name in pg_hba.conf, so one line serves both of a follower's connections. */
    private void addHostRule(Role role, SQLException refusal) throws SQLException {
        if (hosting().isAmazon()) {
            problems.add(SetUpProblems.describe(refusal)
                    + ". Amazon RDS returns this error if rds.force_ssl is on and the connection has no TLS. To add"
                    + " sslmode=require, " + SettingNames.URL_HINT);
            return;
        }
        boolean usesTls = queries.queryOne("select ssl from pg_stat_ssl where pid = pg_backend_pid()")
                .isTrue(0);
        String text = String.valueOf(refusal.getMessage());
        Matcher address = CLIENT_ADDRESS.matcher(text.substring(text.indexOf("pg_hba.conf")));
        String clients =
                address.find() ? address.group() + (address.group().contains(":") ? "/128" : "/32") : "samenet";
        problems.add(SetUpProblems.describe(refusal), "select pg_reload_conf()");
        problems.addSettings(
                "Add this to pg_hba.conf, above any matching reject line, and widen the address to cover all"
                        + " application hosts:",
                String.join(" ", usesTls ? "hostssl" : "host", role.database(), role.name(), clients, "scram-sha-256"));
    }

    /** Amazon's master user is no superuser. */
    void addOwnerNote() throws SQLException {
        if (problems.publishesTables() && hosting().isAmazon()) {
            problems.add(
                    "On Amazon RDS, run the SQL as the master user. That user must own the tables, or be a member of"
                            + " the role that owns them");
        }
    }

    /** @param name empty for that of the connection */
    private Role role(String name) throws SQLException {
        Row row = queries.queryOne(ROLE_QUERY, context.gateSql().schema(), name);
        return new Role(row.text(0), row.isTrue(1), row.isTrue(2), row.isTrue(3), row.isTrue(4), row.text(5));
    }

    private String grantReplicationSql(Role role) throws SQLException {
        return hosting().isAmazon()
                ? "grant rds_replication to " + role.name()
                : "alter role " + role.name() + " replication";
    }

    private void suggestGateGrants(Role role) {
        String gate = context.gateSql().table();
        problems.addSql(
                "grant usage on schema " + gate.substring(0, gate.lastIndexOf('.')) + " to " + role.name(),
                "grant select on " + gate + " to " + role.name());
    }

    private Hosting hosting() throws SQLException {
        if (!queries.queryOne("select count(*) = 2 from pg_roles where rolname in ('rds_superuser', 'rds_replication')")
                .isTrue(0)) {
            return Hosting.SELF_MANAGED;
        }
        try {
            queries.queryAll("select aurora_version()"); // not every release lists it in pg_proc
            return Hosting.AURORA;
        } catch (SQLException e) {
            return Hosting.RDS;
        }
    }
}
