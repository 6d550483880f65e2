package dev.lockstep.readthrough.internal.primary;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.DatabaseException.Reason;
import dev.lockstep.readthrough.internal.jdbc.Database;
import dev.lockstep.readthrough.internal.jdbc.GateRow;
import dev.lockstep.readthrough.internal.jdbc.GateTable;
import dev.lockstep.readthrough.internal.protocol.KnownGate;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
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
 * The primary of caches that are never older: the server on which the cache's own connection reads the gate.
 *
 * <p>A former primary may still take writes, and the own connection may still lead there. The gate's row gives it away, in one of two
 * ways. The row carries the mark of another server, so it came by replication. Or another server has a later row. The own connection
 * is then replaced, until it leads elsewhere or new connections lead to that server, too: then it has become the primary again.
 */
public final class GatedPrimary extends KnownPrimary {

    private static final Logger log = LoggerFactory.getLogger(GatedPrimary.class);

    private static final long PAUSE = TimeUnit.MILLISECONDS.toNanos(5);

    private record Row(String server, long version) {}

    private final GateTable table;
    private final String schema;
    private final BooleanSupplier readsGate;

    /** The marks of the servers that have been the primary, and have not been seen to refuse writes since. */
    private final Map<String, String> marks = new ConcurrentHashMap<>();

    /** Each may depose the primary only once: it may be an unrelated database with a gate of its own. */
    private final Set<String> rivals = ConcurrentHashMap.newKeySet();

    private volatile String server = "";
    private volatile Row latest = new Row("", -1);
    private volatile long readAt;

    /** Since when readers have found the own connection missing. */
    private volatile @Nullable Long missedSince;

    /** Guarded by the own connection. */
    private NewConnections replaced;

    /** @param readsGate reads the gate by the own connection, and says whether it could */
    public GatedPrimary(
            Database database, GateTable table, String schema, BooleanSupplier readsGate, LongSupplier clock) {
        super(database, clock);
        this.table = table;
        this.schema = schema;
        this.readsGate = readsGate;
        replaced = new NewConnections(database);
    }

    /** Empty between a primary that was deposed and the next one. */
    public String server() {
        return server;
    }

    /**
     * Takes the row that the own connection has just read.
     *
     * @throws DatabaseException if that connection leads to a former primary
     */
    public void heard(Connection own, GateRow row, long asked) throws DatabaseException {
        String at = table.server();
        Row known = latest;
        boolean overtaken = !known.server.equals(at) && known.version >= row.version();
        if (table.mark().equals(marks.get(at)) && (overtaken || table.wasWrittenElsewhere())) {
            if (!replaced.allLeadTo(at, own)) {
                if (at.equals(server)) {
                    replaceBy("");
                }
                throw new DatabaseException(
                        Reason.REPLICA,
                        "This connection leads to a former primary (" + at + ") that still takes writes.");
            }
            marks.remove(at);
        }
        replaced = new NewConnections(database);
        if (row.counts()) {
            marks.put(at, table.mark());
        }
        replaceBy(at);
        synchronized (this) {
            if (latest.equals(known)) {
                latest = new Row(at, row.version());
            }
        }
        readAt = asked;
        missedSince = null;
    }

    private void replaceBy(String next) {
        String before = server;
        if (!next.equals(before)) {
            if (!before.isEmpty()) {
                former.add(before);
            }
            if (!former.isEmpty()) {
                changed();
            }
            former.remove(next);
            server = next;
            log.debug("The database's primary is now {}", next.isEmpty() ? "unknown" : next);
        }
    }

    /** Records a server that refuses writes. If it takes them again, somebody has promoted it. */
    public void onlyReads(String replica) {
        marks.remove(replica);
    }

    @Override
    boolean is(String other) {
        if (!isCurrent()) {
            isThere(); // which finds out where it is
        }
        return other.equals(server);
    }

    @Override
    public Origin judge(String other, boolean onlyReads) {
        if (onlyReads) {
            onlyReads(other);
            return other.equals(server) ? new Origin(Origin.Kind.FORMER, other) : notPrimary(other);
        }
        boolean isThere = other.equals(server) || isThere();
        if (other.equals(server)) {
            return new Origin(Origin.Kind.PRIMARY, other);
        }
        // Without the own connection, the primary is changing, and this connection has found the new one first.
        return isThere || former.contains(other) ? notPrimary(other) : new Origin(Origin.Kind.SUCCESSOR, other);
    }

    @Override
    boolean yieldsTo(Connection rival, String other) {
        try {
            long version = rivals.contains(other) ? -1 : table.ownVersion(rival, schema, other);
            synchronized (this) {
                if (version < 0 || version < latest.version) {
                    return false;
                }
                latest = new Row(other, version);
            }
        } catch (SQLException e) {
            return false;
        }
        isThere(); // which deposes the primary
        rivals.add(other);
        return true;
    }

    @Override
    public boolean isThere() {
        return readsGate.getAsBoolean();
    }

    @Override
    public boolean wasEverThere() {
        return true;
    }

    /** Writers on a new primary wait for this long before their first commit. */
    @Override
    boolean isCurrent() {
        return !server.isEmpty() && clock.getAsLong() - readAt < KnownGate.LASTS;
    }

    @Override
    public boolean mayMissChanges() {
        return false;
    }

    /** A process that wakes from a pause may have lost its own connection, and must not trust the others before it has a new one. */
    @Override
    void await() {
        while (!server.isEmpty()
                && !isCurrent()
                && !isThere()
                && !Thread.currentThread().isInterrupted()) {
            Long since = missedSince;
            if (since == null) {
                missedSince = clock.getAsLong();
            } else if (clock.getAsLong() - since >= KnownGate.LASTS) {
                return;
            }
            LockSupport.parkNanos(PAUSE);
        }
    }
}
