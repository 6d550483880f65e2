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
final class WriterTransactions {

    /**
     * What the first writer on a physical connection has found. Asking again would add a tenth to each write.
     *
     * @param mayRead whether it may read the gate: a refusal by PostgreSQL would end the writer's transaction
     */
    private record Known(String server, boolean mayRead) {}

    /** An expression in SQL for what {@link #heard} takes. */
    private static final String ROW = "concat(version, ' ', state)";

    private final DatabaseGate gate;
    private final Database database;
    private final LongSupplier clock;
    private final LockBudget budget;
    private final String state;
    /** Gives null in a transaction with a snapshot, which may show an older gate. */
    private final String newestState;

    private final String hasRights;
    private final Map<Connection, Known> connections = Sql.byConnection();

    private volatile boolean readsWithLocks;

    WriterTransactions(DatabaseGate gate, LongSupplier clock) {
        this.gate = gate;
        this.clock = clock;
        database = gate.database();
        budget = new LockBudget(gate::free);
        readsWithLocks = database == Database.POSTGRESQL;
        String from = " from " + database.table(gate.schema(), "lockstep_gate") + " where id = 1";
        state = "select " + ROW + from + " and state <> ''";
        newestState = "'', case when " + Database.READ_COMMITTED + " then " + ROW + " end" + from;
        hasRights = database.server()
                + ", (select 1 from pg_class c, pg_namespace n where n.oid = relnamespace and relname = 'lockstep_gate'"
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
    KnownGate hold(Connection transaction, Map<Integer, List<Cell>> changed, Runnable unwritten) throws SQLException {
        gate.mustBeOpen();
        BitSet locks = budget.choose(Sql.borrowed(transaction), changed);
        Connection physical = Sql.physical(transaction);
        Known known = connections.get(physical);
        boolean first = readsWithLocks
                && (known == null || !known.server.equals(gate.primary().server()));
        boolean reads = readsWithLocks && !first && known != null && known.mayRead;
        long asked = clock.getAsLong();
        Locks.Held held;
        try {
            held = first || reads
                    ? gate.locks().hold(transaction, locks, first ? hasRights : newestState)
                    : gate.locks().hold(transaction, locks);
        } catch (DatabaseException e) {
            if (e.reason() == Reason.RIGHT_MISSING) {
                readsWithLocks = false; // this application changes the roles of its connections
            }
            throw e;
        }
        if (!reads) {
            gate.mustBeAt(held.server());
        }
        if (held.hasWrittenNothing()) {
            unwritten.run();
        }
        String answer = held.answer();
        if (first) {
            connections.put(physical, new Known(held.server(), answer != null));
        }
        return reads && answer != null ? heard(answer, asked) : null;
    }

    /** What the gate says now: by the cache's own connection, or by the writer's while that one is missing. */
    KnownGate read(Connection transaction) throws SQLException {
        try {
            return gate.fresh();
        } catch (SQLException lost) {
            gate.mustBeOpen();
            Known known = connections.get(Sql.physical(transaction));
            if (known != null && !known.mayRead) {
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
