package dev.lockstep.drill;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.drill.CacheHistory.Commit;
import dev.lockstep.drill.CacheHistory.Failure;
import dev.lockstep.drill.CacheHistory.Part;
import dev.lockstep.drill.DatabaseWorkload.End;
import dev.lockstep.drill.DatabaseWorkload.Transaction;
import dev.lockstep.drill.RecoveryChecker.Span;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/** Changes rows behind a cache in transactions, some of which fail on purpose, and records the commits. Used by one thread. */
final class CacheWriter implements CacheRun.Member {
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
    private final List<Commit> commits = new ArrayList<>();
    private final List<Part> parts = new ArrayList<>();
    private final List<Failure> failures = new ArrayList<>();
    private final List<Span> transactions = new ArrayList<>();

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

    @Override
    public void act() throws InterruptedException {
        Transaction plan = workload.transaction();
        long from = clock.getAsLong();
        long to = CacheHistory.NEVER;
        try {
            while (!attempt(plan)) {
                if (stopped.getAsBoolean()) {
                    return;
                }
                TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
            }
            to = clock.getAsLong();
        } finally {
            transactions.add(new Span(from, to));
        }
    }

    /** Returns whether the transaction went as planned. */
    private boolean attempt(Transaction plan) {
        try (Connection own = pool.getConnection()) {
            try {
                own.setAutoCommit(false);
                if (transact(own, plan)) {
                    tally.calls().increment();
                }
                return true;
            } catch (SQLException e) {
                if (evicts) {
                    abandon(own);
                }
                throw e;
            }
        } catch (Exception e) {
            failures.add(new Failure(clock.getAsLong(), CacheRun.reason(e), false));
            tally.failed().increment();
            return false;
        }
    }

    /** Returns whether the transaction was committed. */
    private boolean transact(Connection own, Transaction plan) throws Exception {
        long writer = tally.transactions().incrementAndGet();
        Map<Integer, RowVersion> made = items.change(own, plan.changed().rows(), writer);
        TimeUnit.MILLISECONDS.sleep(plan.workMillis());
        long from = clock.getAsLong();
        caching.beforeCommit(own, plan.changed());
        long held = clock.getAsLong() - from;
        TimeUnit.MILLISECONDS.sleep(plan.commitMillis());
        if (plan.end() == End.LOST) {
            abandon(own);
            return false;
        }
        long invoked = clock.getAsLong();
        long ended = CacheHistory.NEVER;
        long told = CacheHistory.NEVER;
        try {
            own.commit();
            ended = clock.getAsLong();
            if (plan.end() == End.DONE) {
                own.close();
                caching.afterCommit(plan.changed());
                told = clock.getAsLong();
                parts.add(new Part(from, held + told - ended));
            }
        } finally {
            for (Map.Entry<Integer, RowVersion> one : made.entrySet()) {
                commits.add(new Commit(one.getKey(), one.getValue(), invoked, ended, told));
            }
        }
        return true;
    }

    /** Drops the connection as if the process had died. The database notices and rolls back. */
    private void abandon(Connection own) {
        try (own) {
            own.abort(Runnable::run);
            pool.evictConnection(own);
        } catch (SQLException e) {
            // The pool cannot roll back on a connection that is gone.
        }
    }

    /** Read this only after the writer's thread has ended. */
    RecoveryChecker.Work work() {
        return new RecoveryChecker.Work(transactions);
    }

    /** Read this only after the writer's thread has ended. */
    List<Commit> commits() {
        return commits;
    }

    /** How long the cache held up each transaction that was done. */
    List<Part> parts() {
        return parts;
    }

    @Override
    public List<Failure> failures() {
        return failures;
    }
}
