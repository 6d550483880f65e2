package dev.lockstep.readthrough.internal.write;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.jdbc.Database;
import dev.lockstep.readthrough.internal.jdbc.IsolationChecks;
import dev.lockstep.readthrough.internal.jdbc.Locks;
import dev.lockstep.readthrough.internal.jdbc.Sql;
import dev.lockstep.readthrough.internal.jdbc.SqlErrors;
import dev.lockstep.readthrough.internal.protocol.KnownGate;
import dev.lockstep.readthrough.internal.redis.Cell;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * What the cache does on a writer's own connection: it takes the locks, checks that they are in the right place, and reads the gate.
 *
 * <p>A writer holds a connection of the application's pool, so it never waits for another one.
 */
public final class WriterTransactions {

    private final DatabaseGate gate;
    private final Database database;
    private final LongSupplier clock;
    private final LockBudget budget;
    private final String state;
    /** In PostgreSQL: whether the current role may run {@link #readWithin}. A refusal would end the writer's transaction. */
    private final String mayRead;

    public WriterTransactions(DatabaseGate gate, LongSupplier clock) {
        this.gate = gate;
        this.clock = clock;
        database = gate.database();
        budget = new LockBudget(gate::free);
        state = "select concat(version, ' ', state) from " + database.table(gate.schema(), "lockstep_gate")
                + " where id = 1 and state <> ''";
        mayRead =
                "exists (select 1 from pg_class c, pg_namespace n where n.oid = relnamespace and relname = 'lockstep_gate'"
                        + " and nspname = '" + gate.schema().replace("'", "''") + "'"
                        + " and has_table_privilege(c.oid, 'select') and has_schema_privilege(n.oid, 'usage')"
                        + " and (" + Database.READ_COMMITTED + " or has_table_privilege(c.oid, 'update')))";
    }

    public DatabaseGate gate() {
        return gate;
    }

    LockBudget budget() {
        return budget;
    }

    /**
     * Takes the locks.
     *
     * @param changed by the locks of their caches
     * @param unwritten runs if the transaction has written nothing so far
     */
    void hold(Connection transaction, Map<Integer, List<Cell>> changed, Runnable unwritten) throws SQLException {
        gate.mustBeOpen();
        Locks.Held held = gate.locks().hold(transaction, budget.choose(Sql.borrowed(transaction), changed));
        gate.mustBeAt(held.server());
        if (held.hasWrittenNothing()) {
            unwritten.run();
        }
    }

    /**
     * What the gate says now: by the cache's own connection, or by the writer's while that one is missing. The writer's comes second,
     * since each of its transactions may have another role, with no right on the gate.
     */
    KnownGate read(Connection transaction) throws SQLException {
        try {
            return gate.fresh();
        } catch (SQLException lost) {
            gate.mustBeOpen();
            if (database == Database.POSTGRESQL && !Sql.is(transaction, mayRead)) {
                throw lost;
            }
            long asked = clock.getAsLong();
            String text = readWithin(transaction);
            if (text.isEmpty()) {
                throw lost;
            }
            return heard(text, asked);
        }
    }

    private KnownGate heard(String row, long asked) throws DatabaseException {
        int space = row.indexOf(' ');
        return gate.heard(Long.parseLong(row.substring(0, space)), row.substring(space + 1), asked);
    }

    private String readWithin(Connection transaction) throws SQLException {
        // Only a locking read looks past a snapshot. It keeps the gate from being changed until the commit.
        String lock = IsolationChecks.isNewest(transaction)
                ? ""
                : switch (database) {
                    case POSTGRESQL -> " for share";
                    case MYSQL, MARIADB -> " lock in share mode";
                    case H2 -> " for update";
                };
        try {
            return Sql.text(transaction, state + lock);
        } catch (SQLException e) {
            throw SqlErrors.explained(database, e);
        }
    }
}
