package dev.lockstep.drill.internal.database;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.drill.internal.database.CacheHistory.Commit;
import dev.lockstep.drill.internal.database.CacheHistory.Failure;
import dev.lockstep.drill.internal.database.CacheHistory.Part;
import dev.lockstep.drill.internal.database.DatabaseWorkload.End;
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
 * Changes rows behind a cache in transactions, some of which fail on purpose, and records the commits. One thread writes. Any thread
 * may ask for the records, which are true even while that one is stuck.
 */
final class CacheWriter {
    private static final long RETRY_MILLIS = 100;

    private final Caching caching;
    private final HikariDataSource pool;
    /**
     * Whether this writer evicts a connection from the pool after a failure. Lockstep must do that itself. Without it, other writers
     * would never leave a demoted primary, and any cache would look good beside them.
     */
    private final boolean evicts;

    private final BooleanSupplier stopped;
    private final Items items;
    private final DatabaseWorkload workload;
    private final CacheRun.Tally tally;
    private final LongSupplier clock;
    /** By the number of their transaction. */
    private final Map<Long, List<Commit>> commits = new ConcurrentHashMap<>();

    private final List<Part> parts = new CopyOnWriteArrayList<>();
    private final List<Span> transactions = new CopyOnWriteArrayList<>();
    private final AtomicLong finished = new AtomicLong();

    CacheWriter(
            Caching caching,
            HikariDataSource pool,
            boolean evicts,
            Items items,
            DatabaseWorkload workload,
            CacheRun.Tally tally,
            LongSupplier clock,
            BooleanSupplier stopped) {
        this.caching = caching;
        this.pool = pool;
        this.evicts = evicts;
        this.stopped = stopped;
        this.items = items;
        this.workload = workload;
        this.tally = tally;
        this.clock = clock;
    }

    /** Runs the next transaction, and repeats it until it goes as planned. */
    void write() throws InterruptedException {
        Transaction plan = workload.transaction();
        long from = clock.getAsLong();
        transactions.add(new Span(from, CacheHistory.NEVER));
        while (!attempt(plan)) {
            if (stopped.getAsBoolean()) {
                return;
            }
            TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
        }
        transactions.set(transactions.size() - 1, new Span(from, clock.getAsLong()));
        finished.incrementAndGet();
    }

    /** Returns whether the transaction went as planned. */
    private boolean attempt(Transaction plan) {
        try (Connection connection = pool.getConnection()) {
            try {
                connection.setAutoCommit(false);
                if (transact(connection, plan)) {
                    tally.calls().increment();
                }
                return true;
            } catch (SQLException e) {
                if (evicts) {
                    abandon(connection);
                }
                throw e;
            }
        } catch (Exception e) {
            tally.fail(new Failure(clock.getAsLong(), CacheRun.reason(e), false));
            return false;
        }
    }

    /** Returns whether the transaction was committed. */
    private boolean transact(Connection connection, Transaction plan) throws Exception {
        long writer = tally.transactions().addAndGet(DatabaseWorkload.PODS);
        Map<Integer, RowVersion> made = items.change(connection, plan.changed().rows(), writer);
        TimeUnit.MILLISECONDS.sleep(plan.workMillis());
        long from = clock.getAsLong();
        caching.beforeCommit(connection, plan.changed());
        long held = clock.getAsLong() - from;
        TimeUnit.MILLISECONDS.sleep(plan.commitMillis());
        if (plan.end() == End.LOST) {
            abandon(connection);
            return false;
        }
        long invoked = clock.getAsLong();
        commits.put(writer, committed(made, invoked, CacheHistory.NEVER, CacheHistory.NEVER));
        connection.commit();
        long ended = clock.getAsLong();
        commits.put(writer, committed(made, invoked, ended, CacheHistory.NEVER));
        if (plan.end() == End.DONE) {
            connection.close();
            caching.afterCommit(plan.changed());
            long notified = clock.getAsLong();
            commits.put(writer, committed(made, invoked, ended, notified));
            parts.add(new Part(from, held + notified - ended));
        }
        return true;
    }

    private static List<Commit> committed(Map<Integer, RowVersion> made, long invoked, long ended, long notified) {
        return made.entrySet().stream()
                .map(one -> new Commit(one.getKey(), one.getValue(), invoked, ended, notified))
                .toList();
    }

    /** Drops the connection as if the process had died. The database notices and rolls back. */
    private void abandon(Connection connection) {
        try (connection) {
            connection.abort(Runnable::run);
            pool.evictConnection(connection);
        } catch (SQLException e) {
            // The pool cannot roll back on a connection that is gone.
        }
    }

    /** How many transactions have gone as planned. */
    long finished() {
        return finished.get();
    }

    RecoveryChecker.Work work() {
        return new RecoveryChecker.Work(List.copyOf(transactions));
    }

    List<Commit> commits() {
        return commits.values().stream().flatMap(List::stream).toList();
    }

    /** How long the cache held up each transaction that was done. */
    List<Part> parts() {
        return List.copyOf(parts);
    }
}
