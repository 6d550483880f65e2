package dev.lockstep.readthrough.internal.cache.primary;

import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import java.sql.Connection;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/** Tracks which database server is the primary, and which ones were before, so that values read from other servers are not cached. */
public abstract sealed class PrimaryTracker permits GatePrimaryTracker, WritablePrimaryTracker {

    /** How long after a sign of a replica pooled connections may still lead there: twice HikariCP's default connection lifetime. */
    private static final long REPLICA_SUSPICION_NANOS = TimeUnit.HOURS.toNanos(1);

    final Dialect dialect;
    final LongSupplier nanoClock;
    final Set<String> formerPrimaries = ConcurrentHashMap.newKeySet();
    private final AtomicLong changeCount = new AtomicLong();
    private volatile long suspectUntilNanos;

    PrimaryTracker(Dialect dialect, LongSupplier nanoClock) {
        this.dialect = dialect;
        this.nanoClock = nanoClock;
        suspectUntilNanos = nanoClock.getAsLong();
    }

    /** Whether this server is the primary, provided that it takes writes. */
    abstract boolean isPrimary(String server);

    /** Records a server's reported status, and returns its role. */
    public abstract ReadOrigin classify(String server, boolean readOnly);

    /** Whether a primary is available now. May query the database. */
    public abstract boolean isPrimaryAvailable();

    /** Whether no transaction can have committed on a new primary that {@link #changeCount} does not reflect yet. */
    abstract boolean isCurrent();

    /** Whether a server may be demoted and promoted again without any {@linkplain #changeCount change}. */
    public abstract boolean mayMissChanges();

    /** Whether this process has ever known a primary. */
    public abstract boolean hasEverSeenPrimary();

    /** Waits briefly for an update if the tracker is not current. */
    void awaitCurrent() {}

    /** Checks whether another writable server has replaced the primary, and returns whether it has. */
    boolean tryAcceptSuccessor(Connection connection, String server) {
        return false;
    }

    /** Grows whenever a server becomes the primary, or stops being it. */
    public final long changeCount() {
        return changeCount.get();
    }

    final void onPrimaryChanged() {
        changeCount.incrementAndGet();
        if (dialect.isMysql()) {
            suspectReplicaConnections(); // a demoted MySQL server keeps its connections open
        }
    }

    /** Records a sign that some connections lead to another server. */
    final void suspectReplicaConnections() {
        suspectUntilNanos = nanoClock.getAsLong() + REPLICA_SUSPICION_NANOS;
    }

    final boolean areReplicaConnectionsSuspected() {
        return nanoClock.getAsLong() - suspectUntilNanos < 0;
    }

    final ReadOrigin classifyNonPrimary(String server) {
        return new ReadOrigin(
                formerPrimaries.contains(server) ? ReadOrigin.Kind.FORMER_PRIMARY : ReadOrigin.Kind.OTHER, server);
    }
}
