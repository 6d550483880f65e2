package dev.lockstep.readthrough;

import dev.lockstep.readthrough.DatabaseException.Reason;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * What the cache does on a writer's own connection: it takes the locks, checks that they are in the right place, and reads the gate.
 *
 * <p>A writer holds a connection of the application's pool, so it never waits for another one.
 */
final class Transactions {

    private final DatabaseGate gate;
    private final Database database;
    private final LongSupplier clock;
    private final LockBudget budget;
    private final String state;
    /** Gives null in a transaction with a snapshot, which may show an older gate. */
    private final String newestState;

    private final String hasRights;
    /** Whether a physical connection may read the gate. A refusal by PostgreSQL would end the writer's transaction. */
    private final Map<Connection, Boolean> mayRead = Sql.byConnection();

    private volatile boolean readsWithLocks;

    Transactions(DatabaseGate gate, LongSupplier clock) {
        this.gate = gate;
        this.clock = clock;
        database = gate.database();
        budget = new LockBudget(gate::free);
        readsWithLocks = database == Database.POSTGRESQL;
        state = "select state from " + database.table(gate.schema(), "lockstep_gate") + " where id = 1";
        newestState = "(" + state + " and " + Database.READ_COMMITTED + ")";
        hasRights = "(select 1 from pg_class c, pg_namespace n where n.oid = relnamespace and relname = 'lockstep_gate'"
                + " and nspname = '" + gate.schema().replace("'", "''") + "'"
                + " and has_table_privilege(c.oid, 'select') and has_schema_privilege(n.oid, 'usage'))";
    }

    DatabaseGate gate() {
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
     * @return what the gate said after that; null if it could not be read in the same round trip
     */
    @Nullable
    Belief hold(Connection transaction, Map<Integer, List<Cell>> changed, Runnable unwritten) throws SQLException {
        gate.mustBeOpen();
        BitSet locks = budget.choose(Sql.borrowed(transaction), changed);
        Connection physical = Sql.physical(transaction);
        Boolean reads = readsWithLocks ? mayRead.get(physical) : (Boolean) false;
        long asked = clock.getAsLong();
        Locks.Held held;
        try {
            held = gate.locks().hold(transaction, locks, reads == null ? hasRights : reads ? newestState : "null");
        } catch (DatabaseException e) {
            if (e.reason() == Reason.RIGHT_MISSING) {
                readsWithLocks = false; // this application changes the roles of its connections
            }
            throw e;
        }
        gate.mustBeAt(held.server());
        if (held.hasWrittenNothing()) {
            unwritten.run();
        }
        String answer = held.answer();
        if (reads == null) {
            mayRead.put(physical, answer != null);
            return null;
        }
        return answer == null ? null : gate.heard(answer, asked);
    }

    /** What the gate says now: by the cache's own connection, or by the writer's while that one is missing. */
    Belief read(Connection transaction) throws SQLException {
        try {
            return gate.fresh();
        } catch (SQLException lost) {
            gate.mustBeOpen();
            if (!mayRead.getOrDefault(Sql.physical(transaction), true)) {
                throw lost;
            }
            long asked = clock.getAsLong();
            String text = readWithin(transaction);
            if (text.isEmpty()) {
                throw lost;
            }
            return gate.heard(text, asked);
        }
    }

    private String readWithin(Connection transaction) throws SQLException {
        // Only a locking read looks past a snapshot. It keeps the gate from being changed until the commit.
        String lock = Snapshots.isNewest(transaction)
                ? ""
                : switch (database) {
                    case POSTGRESQL -> " for share";
                    case MYSQL, MARIADB -> " lock in share mode";
                    case H2 -> " for update";
                };
        try {
            return Sql.text(transaction, state + lock);
        } catch (SQLException e) {
            throw Refusals.explained(database, e);
        }
    }
}
