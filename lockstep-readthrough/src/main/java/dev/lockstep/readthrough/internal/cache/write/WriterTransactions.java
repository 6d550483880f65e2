package dev.lockstep.readthrough.internal.cache.write;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.cache.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import dev.lockstep.readthrough.internal.cache.jdbc.GateTable;
import dev.lockstep.readthrough.internal.cache.jdbc.IsolationChecks;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import dev.lockstep.readthrough.internal.cache.jdbc.SqlErrors;
import dev.lockstep.readthrough.internal.cache.jdbc.WriterLocks;
import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * The statements that the cache runs inside an application's write transaction. It takes the locks that stop readers from caching the
 * changed keys, verifies that they are on the primary, and reads the gate.
 *
 * <p>A writer already holds a connection of the application's pool. Waiting for a second one could deadlock, so nothing here does that.
 */
public final class WriterTransactions {

    private final DatabaseGate gate;
    private final Dialect dialect;
    private final LongSupplier nanoClock;
    /** Chooses the locks to take: one per key, or the single lock of the whole cache if there are many keys. */
    private final LockBudget lockBudget;

    private final EvictionLoopDetector loopDetector = new EvictionLoopDetector();

    /** Returns one text, {@code VERSION STATE}. */
    private final String gateQuery;
    /** For PostgreSQL, where a permission error would abort the writer's transaction. A locking read needs the privilege to update. */
    private final String canReadGateExpression;

    public WriterTransactions(DatabaseGate gate, LongSupplier nanoClock) {
        this.gate = gate;
        this.nanoClock = nanoClock;
        dialect = gate.dialect();
        lockBudget = new LockBudget(gate::findFreeLocks);
        gateQuery = "select concat(version, ' ', state) from " + dialect.qualifiedTable(gate.schema(), "lockstep_gate")
                + " where id = 1 and state <> ''";
        canReadGateExpression =
                "exists (select 1 from pg_class c, pg_namespace n where n.oid = relnamespace and relname = 'lockstep_gate'"
                        + " and nspname = '" + gate.schema().replace("'", "''") + "'"
                        + " and has_table_privilege(c.oid, 'select') and has_schema_privilege(n.oid, 'usage')"
                        + " and (" + Dialect.READ_COMMITTED + " or has_table_privilege(c.oid, 'update')))";
    }

    public DatabaseGate gate() {
        return gate;
    }

    LockBudget lockBudget() {
        return lockBudget;
    }

    EvictionLoopDetector loopDetector() {
        return loopDetector;
    }

    /**
     * Takes the locks of these keys until the transaction ends.
     *
     * @param onNoWrites runs if the transaction has written nothing so far
     */
    void acquireLocks(Connection transaction, Map<Integer, List<RedisKey>> keysByCacheLock, Runnable onNoWrites)
            throws SQLException {
        gate.requireNotShutDown();
        WriterLocks.Acquisition acquisition = gate.locks()
                .acquire(transaction, lockBudget.chooseLocks(Sql.pooledConnection(transaction), keysByCacheLock));
        gate.requirePrimary(acquisition.server());
        if (acquisition.hasWrittenNothing()) {
            onNoWrites.run();
        }
    }

    /**
     * Reads the gate on the cache's dedicated connection. If that fails, reads it in the writer's transaction. That is only the fallback,
     * since the transaction's role may lack privileges on the table.
     */
    GateSnapshot readGate(Connection transaction) throws SQLException {
        try {
            return gate.readFresh();
        } catch (SQLException failure) {
            gate.requireNotShutDown();
            if (dialect == Dialect.POSTGRESQL && !Sql.queryBoolean(transaction, canReadGateExpression)) {
                throw failure;
            }
            long queriedAtNanos = nanoClock.getAsLong();
            String row = readGateInTransaction(transaction);
            if (row.isEmpty()) {
                throw failure;
            }
            return recordSnapshot(row, queriedAtNanos);
        }
    }

    private GateSnapshot recordSnapshot(String row, long queriedAtNanos) throws DatabaseException {
        int space = row.indexOf(' ');
        return gate.snapshots()
                .updateForWriter(
                        Long.parseLong(row.substring(0, space)),
                        GateTable.parse(row.substring(space + 1)),
                        queriedAtNanos);
    }

    private String readGateInTransaction(Connection transaction) throws SQLException {
        // Above READ COMMITTED only a locking read sees the latest row. It blocks the gate's updates until the commit.
        String lockClause = IsolationChecks.readsLatestCommitted(transaction)
                ? ""
                : switch (dialect) {
                    case POSTGRESQL -> " for share";
                    case MYSQL, MARIADB -> " lock in share mode";
                    case H2 -> " for update";
                };
        try {
            return Sql.queryString(transaction, gateQuery + lockClause);
        } catch (SQLException e) {
            throw SqlErrors.translate(dialect, e);
        }
    }
}
