package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.spring.internal.database.eviction.TransactionChanges;
import dev.lockstep.spring.internal.database.group.Eviction;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.IdentityHashMap;
import java.util.concurrent.TimeUnit;
import org.springframework.transaction.support.TransactionSynchronization;
import reactor.core.scheduler.Schedulers;

/**
 * Repeats cache evictions after a transaction that Spring does not manage, since readers may cache the old value again before its commit.
 * JDBC reports no commits, so this polls until the transaction's connection is closed. Thread-safe.
 */
final class RepeatedEvictions implements AutoCloseable {

    private static final long POLL_MILLIS = 5;

    /** These are not registered with Spring; they only collect the evictions. */
    private final IdentityHashMap<Connection, TransactionChanges> changesByTransaction = new IdentityHashMap<>();

    synchronized void add(Connection transaction, Eviction eviction) {
        if (!changesByTransaction.containsKey(transaction)) {
            schedulePoll(transaction);
        }
        changesByTransaction
                .computeIfAbsent(transaction, any -> new TransactionChanges())
                .add(eviction);
    }

    private void schedulePoll(Connection transaction) {
        Schedulers.boundedElastic().schedule(() -> poll(transaction), POLL_MILLIS, TimeUnit.MILLISECONDS);
    }

    private void poll(Connection transaction) {
        boolean hasEnded = hasEnded(transaction);
        TransactionChanges due = null;
        synchronized (this) {
            if (hasEnded) {
                due = changesByTransaction.remove(transaction);
            } else if (changesByTransaction.containsKey(transaction)) {
                schedulePoll(transaction);
            }
        }
        if (due != null) {
            // Runs the evictions, since the transaction may have committed.
            due.afterCompletion(TransactionSynchronization.STATUS_UNKNOWN);
        }
    }

    /** The connection belongs to another thread, and {@code isClosed} is the only call that does not disturb it. */
    private static boolean hasEnded(Connection transaction) {
        try {
            return transaction.isClosed();
        } catch (SQLException | RuntimeException e) {
            return true;
        }
    }

    @Override
    public synchronized void close() {
        changesByTransaction.values().forEach(due -> due.afterCompletion(TransactionSynchronization.STATUS_UNKNOWN));
        changesByTransaction.clear();
    }
}
