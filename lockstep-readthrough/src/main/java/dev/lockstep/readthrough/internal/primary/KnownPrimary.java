package dev.lockstep.readthrough.internal.primary;

import dev.lockstep.readthrough.internal.jdbc.Database;
import java.sql.Connection;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/** Which server of the database this process takes for the primary, and which ones it took for it before. */
public abstract sealed class KnownPrimary permits GatedPrimary, WritablePrimary {

    /** Twice as long as HikariCP keeps a connection by default. */
    private static final long DOUBT = TimeUnit.HOURS.toNanos(1);

    final Database database;
    final LongSupplier clock;
    final Set<String> former = ConcurrentHashMap.newKeySet();
    private final AtomicLong changes = new AtomicLong();
    private volatile long doubtUntil;

    KnownPrimary(Database database, LongSupplier clock) {
        this.database = database;
        this.clock = clock;
        doubtUntil = clock.getAsLong();
    }

    /** Whether this server is the primary, provided that it takes writes. */
    abstract boolean is(String server);

    /** Takes what a server has said of itself. */
    public abstract Origin judge(String server, boolean onlyReads);

    /** Whether a primary can be had now. */
    public abstract boolean isThere();

    /** Whether {@link #changes} would show a switchover after which anybody has committed. */
    abstract boolean isCurrent();

    /** Whether a server may be demoted and promoted again without any {@linkplain #changes change}. */
    public abstract boolean mayMissChanges();

    /** Whether this process has ever known a primary. */
    public abstract boolean wasEverThere();

    /** Waits a moment for news of the primary, if there have been none for a while. */
    void await() {}

    /** Asks another server that takes writes whether it has replaced the primary, and returns whether it has. */
    boolean yieldsTo(Connection rival, String server) {
        return false;
    }

    /** Grows whenever a server becomes the primary, or stops being it. */
    public final long changes() {
        return changes.get();
    }

    final void changed() {
        changes.incrementAndGet();
        if (database.isMysql()) {
            doubt(); // its former primary keeps its connections
        }
    }

    /** Records a sign that some connections lead to another server. */
    final void doubt() {
        doubtUntil = clock.getAsLong() + DOUBT;
    }

    final boolean isDoubted() {
        return clock.getAsLong() - doubtUntil < 0;
    }

    final Origin notPrimary(String server) {
        return new Origin(former.contains(server) ? Origin.Kind.FORMER : Origin.Kind.OTHER, server);
    }
}
