package dev.lockstep.readthrough.internal.cache.primary;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import dev.lockstep.readthrough.internal.cache.jdbc.IsolationChecks;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a value that was read on an application's connection may be cached. It must be committed, and must have been read on the
 * primary after the cache lookup checked for concurrent writers. This class checks the connection's isolation, and provides the {@link
 * PrimaryVerifier} that checks its server.
 *
 * <p>There are two verifiers. For that of the gate, the primary is the server that returns the gate's row. Soon-equal caches have no gate,
 * so for the <em>gateless</em> one any writable server is a primary.
 */
public final class ConnectionChecks {

    /**
     * The result of the last check of which server a connection reads from.
     *
     * @param verifier ran the check. It queries a connection's server, and compares it with the primary known to its tracker
     * @param primaryChangeCount how often the primary had changed by then; -1 forces a new check
     * @param origin the server that answered, and its role
     */
    public record LastCheck(PrimaryVerifier verifier, long primaryChangeCount, ReadOrigin origin) {

        public boolean wasPrimary() {
            return origin.hasAllCommits();
        }

        /** Whether this result still applies: the tracker is up to date, and the primary has not changed since the check. */
        public boolean isCurrent(PrimaryVerifier currentVerifier) {
            return currentVerifier == verifier
                    && currentVerifier.tracker.isCurrent()
                    && currentVerifier.tracker.changeCount() == primaryChangeCount;
        }

        public LastCheck outdated() {
            return new LastCheck(verifier, -1, origin);
        }
    }

    private final Supplier<@Nullable PrimaryVerifier> gateVerifier;
    private final LongSupplier nanoClock;
    private volatile @Nullable PrimaryVerifier gatelessVerifier;
    private volatile @Nullable Dialect dialect;
    private volatile boolean unsupportedDatabase;

    /** Physical connections whose isolation was checked. */
    private final Map<Connection, Boolean> isolationChecked = Sql.newWeakConnectionMap();

    /** By physical connection. Callers keep their results here, to skip the next check while the primary is unchanged. */
    public final Map<Connection, LastCheck> lastChecks = Sql.newWeakConnectionMap();

    /** @param gateVerifier supplies null while this database has no never-older cache */
    public ConnectionChecks(Supplier<@Nullable PrimaryVerifier> gateVerifier, LongSupplier nanoClock) {
        this.gateVerifier = gateVerifier;
        this.nanoClock = nanoClock;
    }

    public boolean hasGate() {
        return gateVerifier.get() != null;
    }

    /** Waits a moment if this process has to find out again which server is the primary. Call it before taking a connection. */
    public void awaitPrimary() {
        PrimaryVerifier gated = gateVerifier.get();
        if (gated != null) {
            gated.tracker.awaitCurrent();
        }
    }

    /** The verifier for a loader; null if the database is not supported. For a never-older cache, also checks the isolation level. */
    public @Nullable PrimaryVerifier verifierForLoad(Connection connection, Agreement agreement) throws SQLException {
        if (agreement == Agreement.NEVER_OLDER) {
            checkIsolationOnce(connection);
            return verifierFor(connection);
        }
        try {
            return unsupportedDatabase ? null : getOrCreateGatelessVerifier(connection);
        } catch (DatabaseException e) {
            unsupportedDatabase = true; // soon-equal caches work with any database
            return null;
        }
    }

    private void checkIsolationOnce(Connection connection) throws SQLException {
        Connection physical = Sql.physicalConnection(connection);
        if (!isolationChecked.containsKey(physical)) {
            IsolationChecks.requireLatestCommitted(connection);
            isolationChecked.put(physical, true);
        }
    }

    /** Grows whenever this process learns of another primary. A load during which it grows may have been answered by a replica. */
    public long primaryChangeCount() {
        PrimaryVerifier verifier = currentVerifier();
        return verifier == null ? 0 : verifier.tracker.changeCount();
    }

    /** Whether there is no sign that any connection reads from a replica. */
    public boolean allReadsReachPrimary() {
        PrimaryVerifier verifier = currentVerifier();
        return verifier == null || verifier.allReadsReachPrimary();
    }

    /** The gate's verifier if there is one, else the gateless one; null if no connection has been checked yet. */
    public @Nullable PrimaryVerifier currentVerifier() {
        PrimaryVerifier gated = gateVerifier.get();
        return gated == null ? gatelessVerifier : gated;
    }

    /**
     * Whether this connection has read only the latest committed data. Call it after the load, since a transaction may write at any time.
     *
     * @param predatesLookup whether the connection was in use before the cache lookup
     * @param forbidsDirtyReads true if the isolation level is already known to be above READ UNCOMMITTED, which saves a query
     */
    public boolean readsLatestCommitted(Connection connection, boolean predatesLookup, boolean forbidsDirtyReads)
            throws SQLException {
        if (!predatesLookup || connection.getAutoCommit()) {
            return forbidsDirtyReads || connection.getTransactionIsolation() != Connection.TRANSACTION_READ_UNCOMMITTED;
        }
        // An older transaction may see an old snapshot, or its own writes. Accept it only if the database confirms
        // that it runs at READ COMMITTED and has written nothing.
        String condition = dialectOf(connection).readsLatestCommittedExpression(connection.getMetaData());
        return condition != null && Sql.queryBoolean(connection, condition);
    }

    private Dialect dialectOf(Connection connection) throws SQLException {
        Dialect detected = dialect;
        if (detected == null) {
            detected = Dialect.of(connection);
            dialect = detected;
        }
        return detected;
    }

    /** As {@link #currentVerifier}, but creates the gateless one if necessary. */
    public PrimaryVerifier verifierFor(Connection connection) throws SQLException {
        PrimaryVerifier gated = gateVerifier.get();
        return gated == null ? getOrCreateGatelessVerifier(connection) : gated;
    }

    private PrimaryVerifier getOrCreateGatelessVerifier(Connection connection) throws SQLException {
        Dialect detectedDialect = dialectOf(connection);
        synchronized (this) {
            PrimaryVerifier verifier = gatelessVerifier;
            if (verifier == null) {
                verifier = new PrimaryVerifier(new WritablePrimaryTracker(detectedDialect, nanoClock));
                gatelessVerifier = verifier;
            }
            return verifier;
        }
    }
}
