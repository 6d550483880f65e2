package dev.lockstep.readthrough.internal.follow;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.jdbc.Database;
import dev.lockstep.readthrough.internal.log.GateNames;
import dev.lockstep.readthrough.internal.log.LogSource;
import dev.lockstep.readthrough.internal.log.Login;
import dev.lockstep.readthrough.internal.support.TimeAndRandom;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.SQLException;
import java.util.Properties;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** How the followers of a database reach its log: as the application's DataSource does, unless the user has chosen otherwise. Thread-safe. */
public final class LogAccess {

    private record Chosen(
            @Nullable String url,
            @Nullable String user,
            @Nullable String password) {
        @Override
        public String toString() {
            return "Chosen[" + user + "]";
        }
    }

    /** One WAL segment of the default size. */
    private static final long MIN_SLOT_WAL_BYTES = 16L << 20;

    private final DataSource application;
    private volatile Chosen chosen = new Chosen(null, null, null);
    private volatile long maxSlotWalBytes = 1L << 30;

    public LogAccess(DataSource application) {
        this.application = application;
    }

    public void choose(@Nullable String url, @Nullable String user, @Nullable String password) {
        chosen = new Chosen(
                url == null || url.isBlank() ? null : url.strip(),
                user == null || user.isBlank() ? null : user,
                password);
    }

    public void maxSlotWalBytes(long bytes) {
        if (bytes < MIN_SLOT_WAL_BYTES) {
            throw new IllegalArgumentException(
                    "The WAL limit of a replication slot is " + bytes
                            + " bytes. Expected at least 16 MB. Raise lockstep.follow.max-slot-wal-size or CachedDatabase.maxSlotWalBytes");
        }
        maxSlotWalBytes = bytes;
    }

    /** @throws DatabaseException if the database has no log that can be followed */
    public LogSource logs(DatabaseGate gate, TimeAndRandom sources) throws SQLException {
        Database database = gate.database();
        if (database == Database.H2) {
            throw new DatabaseException(
                    "H2 has no log that a cache can follow. Expected PostgreSQL 14 or later, MySQL or MariaDB."
                            + " For tests, lockstep-local-database starts a PostgreSQL.");
        }
        try (Connection any = application.getConnection()) {
            DatabaseMetaData told = any.getMetaData();
            // MySQL's driver adds the client's host.
            String user = database.isMysql() ? told.getUserName().replaceFirst("@[^@]*$", "") : told.getUserName();
            Login usual = new Login(told.getURL(), user, null, new Properties());
            return new LogSource(
                    database.isMysql(),
                    () -> Login.of(application, usual, chosen.url, chosen.user, chosen.password),
                    LogSource.schemasOf(any, database.isMysql()),
                    new GateNames(
                            gate.schema(),
                            database.table(gate.schema(), "lockstep_gate"),
                            database.server(),
                            database.refusesWrites()),
                    () -> maxSlotWalBytes,
                    sources.clock(),
                    sources.random());
        }
    }
}
