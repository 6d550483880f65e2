package dev.lockstep.drill.internal.database;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.drill.internal.database.CacheHistory.Commit;
import dev.lockstep.drill.internal.database.CacheHistory.CommitOverhead;
import dev.lockstep.drill.internal.database.CacheHistory.Failure;
import dev.lockstep.drill.internal.database.DatabaseWorkload.Outcome;
import dev.lockstep.drill.internal.database.DatabaseWorkload.Transaction;
import dev.lockstep.drill.internal.database.RecoveryChecker.Span;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * A writer in a database drill. It updates rows in transactions, calls the cache before and after each commit, and records the times of the
 * commit so that stale reads can be identified. Some transactions simulate a crash just before or after the commit.
 *
 * <p>One thread writes. Any thread may fetch the records, which are accurate even while the writer is stuck.
 */
final class CacheWriter {
    private static final long RETRY_DELAY_MILLIS = 100;

    private final CacheAdapter cache;
    private final HikariDataSource pool;
    /**
     * Whether this writer evicts a connection from the pool after a failure. False where Lockstep is expected to do the eviction. Other
     * writers need it, or they would stay connected to a demoted database primary and make the comparison unfair.
     */
    private final boolean evictOnFailure;

    private final BooleanSupplier stopped;
    private final ItemTable table;
    private final DatabaseWorkload workload;
    private final CacheRun.Counters counters;
    private final LongSupplier nanoClock;
    /** By transaction ID. */
    private final Map<Long, List<Commit>> commits = new ConcurrentHashMap<>();

    private final List<CommitOverhead> overheads = new CopyOnWriteArrayList<>();
    private final List<Span> transactions = new CopyOnWriteArrayList<>();
    private final AtomicLong completedCount = new AtomicLong();

    CacheWriter(
            CacheAdapter cache,
            HikariDataSource pool,
            boolean evictOnFailure,
            ItemTable table,
            DatabaseWorkload workload,
            CacheRun.Counters counters,
            LongSupplier nanoClock,
            BooleanSupplier stopped) {
        this.cache = cache;
        this.pool = pool;
        this.evictOnFailure = evictOnFailure;
        this.stopped = stopped;
        this.table = table;
        this.workload = workload;
        this.counters = counters;
        this.nanoClock = nanoClock;
    }

    /** Runs the next transaction, and repeats it until it goes as planned. */
    void write() throws InterruptedException {
        Transaction plan = workload.nextTransaction();
        long startNanos = nanoClock.getAsLong();
        // The end time stays NEVER until the transaction has finished.
        transactions.add(new Span(startNanos, CacheHistory.NEVER));
        while (!attempt(plan)) {
            if (stopped.getAsBoolean()) {
                return;
            }
            TimeUnit.MILLISECONDS.sleep(RETRY_DELAY_MILLIS);
        }
        transactions.set(transactions.size() - 1, new Span(startNanos, nanoClock.getAsLong()));
        completedCount.incrementAndGet();
    }

    /**
     * Returns true if the transaction reached its planned outcome, which may be a simulated crash, and false after an unexpected failure.
     */
    private boolean attempt(Transaction plan) {
        try (Connection connection = pool.getConnection()) {
            try {
                connection.setAutoCommit(false);
                if (transact(connection, plan)) {
                    counters.calls.increment();
                }
                return true;
            } catch (SQLException e) {
                if (evictOnFailure) {
                    abortConnection(connection);
                }
                throw e;
            }
        } catch (Exception e) {
            counters.recordFailure(Failure.ofWrite(nanoClock.getAsLong(), CacheRun.describeFailure(e)));
            return false;
        }
    }

    private boolean transact(Connection connection, Transaction plan) throws Exception {
        // Each pod starts at its own number and steps by the pod count, so IDs are unique.
        long transactionId = counters.lastTransactionId.addAndGet(DatabaseWorkload.PODS);
        Map<Integer, RowVersion> newVersions =
                table.update(connection, plan.changed().rows(), transactionId);
        TimeUnit.MILLISECONDS.sleep(plan.workMillis());
        long startNanos = nanoClock.getAsLong();
        cache.beforeCommit(connection, plan.changed());
        long beforeCommitDurationNanos = nanoClock.getAsLong() - startNanos;
        TimeUnit.MILLISECONDS.sleep(plan.commitDelayMillis());
        if (plan.outcome() == Outcome.CONNECTION_LOST) {
            abortConnection(connection);
            return false;
        }
        long invokedNanos = nanoClock.getAsLong();
        // Update the record after each step, in case the next step hangs or fails. NEVER marks a step that has not
        // completed.
        commits.put(transactionId, commitRecords(newVersions, invokedNanos, CacheHistory.NEVER, CacheHistory.NEVER));
        connection.commit();
        long endedNanos = nanoClock.getAsLong();
        commits.put(transactionId, commitRecords(newVersions, invokedNanos, endedNanos, CacheHistory.NEVER));
        // Otherwise the outcome is WRITER_DIED, which skips the invalidation to simulate a crash after the commit.
        if (plan.outcome() == Outcome.COMPLETED) {
            connection.close();
            cache.afterCommit(plan.changed());
            long notifiedNanos = nanoClock.getAsLong();
            commits.put(transactionId, commitRecords(newVersions, invokedNanos, endedNanos, notifiedNanos));
            overheads.add(new CommitOverhead(startNanos, beforeCommitDurationNanos + notifiedNanos - endedNanos));
        }
        return true;
    }

    private static List<Commit> commitRecords(
            Map<Integer, RowVersion> newVersions, long invokedNanos, long endedNanos, long notifiedNanos) {
        return newVersions.entrySet().stream()
                .map(entry -> new Commit(entry.getKey(), entry.getValue(), invokedNanos, endedNanos, notifiedNanos))
                .toList();
    }

    /** Drops the connection as if the process had died. The database notices and rolls back. */
    private void abortConnection(Connection connection) {
        try (connection) {
            connection.abort(Runnable::run);
            pool.evictConnection(connection);
        } catch (SQLException _) {
            // The pool cannot roll back on a connection that is gone.
        }
    }

    /** How many transactions have gone as planned. */
    long completedCount() {
        return completedCount.get();
    }

    RecoveryChecker.WriterTimeline timeline() {
        return new RecoveryChecker.WriterTimeline(List.copyOf(transactions));
    }

    List<Commit> commits() {
        return commits.values().stream().flatMap(List::stream).toList();
    }

    /** The latency that the cache added to each completed transaction. */
    List<CommitOverhead> overheads() {
        return List.copyOf(overheads);
    }
}
