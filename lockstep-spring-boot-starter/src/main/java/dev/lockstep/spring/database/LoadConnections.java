package dev.lockstep.spring.database;

import dev.lockstep.readthrough.PrimaryCheck;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * The connections of one load, and whether its caller may have what they answered. At the level never-older that must be the primary's
 * answer, unless the application insists on a replica. Belongs to one thread at a time.
 */
final class LoadConnections {

    final PrimaryCheck check;
    private final DatabaseCache cache;
    private final boolean apart;

    /** Whether the caller must get the primary's answer. */
    final boolean strict;

    /** Whether the application chooses a server for each transaction. */
    private final boolean routed;

    /** The caller's own transaction cannot move to another connection. */
    private final boolean inCallersTransaction;

    /** Those on which the check has begun a transaction. */
    private final Set<Connection> begun = Collections.newSetFromMap(new IdentityHashMap<>(2));

    private boolean discarded;
    private boolean wasUnsure;

    /** @param apart whether the load has a transaction of its own within the caller's */
    LoadConnections(DatabaseCache cache, ValueSource source, boolean apart) {
        this.cache = cache;
        this.apart = apart;
        strict = cache.isNeverOlder();
        routed = source.hasOtherServers();
        inCallersTransaction = !apart && TransactionSynchronizationManager.isActualTransactionActive();
        check = source.caches().checkConnections(routed || !strict);
        if (strict) {
            check.awaitPrimary();
        }
    }

    /** Call this before each statement. */
    void prepare(Connection connection) {
        if (check.prepare(connection)) {
            begun.add(connection);
        }
    }

    /** Gives a connection its autocommit back, if the check has turned that off. */
    void release(Connection connection) {
        if (begun.remove(connection)) {
            try {
                connection.setAutoCommit(true); // which commits
            } catch (SQLException e) {
                // It is broken, and its user will be told.
            }
        }
    }

    void releaseAll() {
        List.copyOf(begun).forEach(this::release);
    }

    /** Asks a connection from before the load only if it may lead elsewhere than the primary by mistake. */
    void askIfDoubtful(Connection held) {
        if (strict && !routed && !check.isKnownAtPrimary(held)) {
            check.mayKeep(held, false);
        }
    }

    /** Records that a connection was ended after the load had used it, since it led to the wrong server. */
    void wasDiscarded() {
        discarded = true;
    }

    /**
     * Whether the method has to run again, after it has ended and its connections were asked.
     *
     * @param failed whether it threw, which a replica that lacks a row may cause, too
     * @throws DataAccessResourceFailureException if its answer may be old, and no better one can be had
     */
    boolean needAnotherRun(boolean failed) {
        PrimaryCheck.Outcome outcome = check.outcome();
        boolean unsure = outcome == PrimaryCheck.Outcome.UNSURE;
        if (!strict) {
            if (!unsure && outcome != PrimaryCheck.Outcome.PRIMARY) {
                cache.values().answeredByReplica();
            }
            return false;
        }
        if ((discarded || (unsure && !failed && !wasUnsure)) && canRunAgain()) {
            wasUnsure |= !discarded;
            return true;
        }
        if ((discarded || outcome == PrimaryCheck.Outcome.NO_PRIMARY)
                && !routed
                && !inCallersTransaction
                && !cache.group.settings.replicas()) {
            throw new DataAccessResourceFailureException("A value of the cache " + cache.getName()
                    + " was loaded from a replica or a former primary, and may be old. Expected the primary, but no connection"
                    + " to it can be had. During a switchover, try again. Otherwise let the DataSource lead to a server that takes writes, or accept old values by "
                    + cache.group.property() + ".replicas=true");
        }
        if (discarded || (outcome != PrimaryCheck.Outcome.PRIMARY && !(unsure && failed))) {
            cache.values().answeredByReplica();
        }
        return false;
    }

    void restart() {
        discarded = false;
        check.restart();
    }

    /** JPA would answer a second run with the entities of the first. */
    private boolean canRunAgain() {
        FirstLevelCaches.empty();
        return !inCallersTransaction && (apart || FirstLevelCaches.areEmpty());
    }
}
