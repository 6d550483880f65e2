package dev.lockstep.readthrough.internal.cache.primary;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.DatabaseException.Reason;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import dev.lockstep.readthrough.internal.cache.jdbc.GateRow;
import dev.lockstep.readthrough.internal.cache.jdbc.GateTable;
import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the database primary for never-older caches. The primary is the server on which the cache's dedicated connection reads the gate.
 * The row carries the <em>tag</em> (a hash of identity and start time) of the server on which it was written.
 *
 * <p>After a switchover from server A to its <em>successor</em> B, that connection may still lead to A, which may still accept writes.
 * There are two signs of this: A's row has B's tag, so it arrived by replication; or B has written a version at least as high as A's. The
 * connection is then replaced until it leads elsewhere. If new connections keep leading to A, then A is accepted as the primary again.
 */
public final class GatePrimaryTracker extends PrimaryTracker {

    private static final Logger log = LoggerFactory.getLogger(GatePrimaryTracker.class);

    private static final long RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private record RowVersion(String server, long version) {}

    private final GateTable table;
    private final String schema;
    private final BooleanSupplier tryReadGate;

    /** The tags of servers that have been the primary, and have not been seen to refuse writes since. */
    private final Map<String, String> tagByServer = new ConcurrentHashMap<>();

    /**
     * The servers that {@link #tryAcceptSuccessor} has accepted. A server is accepted only once, since it may be an unrelated database with
     * its own gate.
     */
    private final Set<String> acceptedSuccessors = ConcurrentHashMap.newKeySet();

    private volatile String primaryServer = "";
    private volatile RowVersion latestRow = new RowVersion("", -1);
    private volatile long lastReadNanos;

    /** When readers first found the dedicated connection missing; null while it works. */
    private volatile @Nullable Long disconnectedSinceNanos;

    /** Limits how often the dedicated connection is replaced. Guarded by that connection's lock. */
    private DiscardBudget discardBudget;

    public GatePrimaryTracker(
            Dialect dialect, GateTable table, String schema, BooleanSupplier tryReadGate, LongSupplier nanoClock) {
        super(dialect, nanoClock);
        this.table = table;
        this.schema = schema;
        this.tryReadGate = tryReadGate;
        discardBudget = new DiscardBudget(dialect);
    }

    /** Empty between a primary that was deposed and the next one. */
    public String primaryServer() {
        return primaryServer;
    }

    /**
     * Processes the row that the dedicated connection has just read.
     *
     * @throws DatabaseException if that connection leads to a former primary
     */
    public void onGateRead(Connection connection, GateRow row, long queriedAtNanos) throws DatabaseException {
        String rowServer = table.server();
        RowVersion previousRow = latestRow;
        boolean wasPrimarySinceStart = table.serverTag().equals(tagByServer.get(rowServer));
        boolean otherHasNewerRow = !previousRow.server.equals(rowServer) && previousRow.version >= row.version();
        // The two signs of a switchover. Reject the connection, until the budget for reconnects is exhausted.
        if (wasPrimarySinceStart && (otherHasNewerRow || table.wasWrittenElsewhere())) {
            if (!discardBudget.countAndCheckExhausted(rowServer, connection)) {
                if (rowServer.equals(primaryServer)) {
                    setPrimary(""); // deposed, and the next one is not known yet
                }
                throw new DatabaseException(
                        Reason.REPLICA,
                        "This connection points to a former primary (" + rowServer
                                + ") that still accepts writes. Reconnect to the current primary.");
            }
            tagByServer.remove(rowServer);
        }
        discardBudget = new DiscardBudget(dialect);
        if (row.isValid()) { // it then has this server's own tag
            tagByServer.put(rowServer, table.serverTag());
        }
        setPrimary(rowServer);
        synchronized (this) {
            if (latestRow.equals(previousRow)) { // unless tryAcceptSuccessor() has found a later one meanwhile
                latestRow = new RowVersion(rowServer, row.version());
            }
        }
        lastReadNanos = queriedAtNanos;
        disconnectedSinceNanos = null;
    }

    private void setPrimary(String next) {
        String before = primaryServer;
        if (!next.equals(before)) {
            if (!before.isEmpty()) {
                formerPrimaries.add(before);
            }
            // Count a change of primary, unless this is the first primary that the process sees.
            if (!formerPrimaries.isEmpty()) {
                onPrimaryChanged();
            }
            formerPrimaries.remove(next);
            primaryServer = next;
            log.debug("The database's primary is now {}", next.isEmpty() ? "unknown" : next);
        }
    }

    /** Records a server that refuses writes. If it takes them again, somebody has promoted it. */
    public void onReadOnlyServer(String replica) {
        tagByServer.remove(replica);
    }

    @Override
    boolean isPrimary(String server) {
        if (!isCurrent()) {
            rereadGate();
        }
        return server.equals(primaryServer);
    }

    @Override
    public ReadOrigin classify(String server, boolean readOnly) {
        if (readOnly) {
            onReadOnlyServer(server);
            return server.equals(primaryServer)
                    ? new ReadOrigin(ReadOrigin.Kind.FORMER_PRIMARY, server)
                    : classifyNonPrimary(server);
        }
        boolean primaryAvailable = server.equals(primaryServer) || rereadGate();
        if (server.equals(primaryServer)) { // perhaps only since that read
            return new ReadOrigin(ReadOrigin.Kind.PRIMARY, server);
        }
        // Without a primary, one is being replaced, and this connection has found the new one first.
        return primaryAvailable || formerPrimaries.contains(server)
                ? classifyNonPrimary(server)
                : new ReadOrigin(ReadOrigin.Kind.SUCCESSOR, server);
    }

    /** Accepts a server as the new primary if it wrote its gate row itself, with at least the latest known version. */
    @Override
    boolean tryAcceptSuccessor(Connection connection, String server) {
        if (acceptedSuccessors.contains(server)) {
            return false;
        }
        try {
            OptionalLong version = table.versionIfWrittenBy(connection, schema, server);
            synchronized (this) {
                if (version.isEmpty() || version.getAsLong() < latestRow.version) {
                    return false;
                }
                latestRow = new RowVersion(server, version.getAsLong());
            }
        } catch (SQLException e) {
            return false;
        }
        rereadGate(); // finds its row outdated, which deposes the current primary
        acceptedSuccessors.add(server);
        return true;
    }

    @Override
    public boolean isPrimaryAvailable() {
        return rereadGate();
    }

    /** Updates {@link #primaryServer} through {@link #onGateRead}. Returns whether the read has succeeded. */
    private boolean rereadGate() {
        return tryReadGate.getAsBoolean();
    }

    @Override
    public boolean hasEverSeenPrimary() {
        return true;
    }

    /**
     * Whether the gate was read within VALIDITY_NANOS. Writers on a new primary wait that long before their first commit, so no commit can
     * have been missed.
     */
    @Override
    boolean isCurrent() {
        return !primaryServer.isEmpty() && nanoClock.getAsLong() - lastReadNanos < GateSnapshot.VALIDITY_NANOS;
    }

    /** False: a server cannot be demoted and promoted again without this tracker counting a change. */
    @Override
    public boolean mayMissChanges() {
        return false;
    }

    /**
     * Waits up to a second for a fresh read of the gate. A process that resumes after a pause may have lost its dedicated connection, and
     * cannot identify the primary until it has reconnected.
     */
    @Override
    void awaitCurrent() {
        while (!primaryServer.isEmpty()
                && !isCurrent()
                && !rereadGate()
                && !Thread.currentThread().isInterrupted()) {
            Long sinceNanos = disconnectedSinceNanos;
            if (sinceNanos == null) {
                disconnectedSinceNanos = nanoClock.getAsLong();
            } else if (nanoClock.getAsLong() - sinceNanos >= GateSnapshot.VALIDITY_NANOS) {
                return;
            }
            LockSupport.parkNanos(RETRY_DELAY_NANOS);
        }
    }
}
