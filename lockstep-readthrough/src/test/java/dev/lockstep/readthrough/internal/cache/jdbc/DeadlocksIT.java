package dev.lockstep.readthrough.internal.cache.jdbc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.TestDatabase;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.SQLTransactionRollbackException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Transactions take locks in any order, between changes of the application's rows, while others ask. None may fail for it: the
 * application's rows alone are taken in an order that has no deadlock.
 *
 * <p>{@code -Dlockstep.commits=100000} writes longer.
 */
@ParameterizedClass
@MethodSource("dev.lockstep.readthrough.TestDatabase#all")
@Tag("long")
class DeadlocksIT {

    private static final int ROWS = 64;
    private static final int LOCKS = 64;
    private static final long ENOUGH = Long.getLong("lockstep.commits", 2_000);

    private final TestDatabase database;
    private final WriterLocks locks;
    private final AtomicLong commits = new AtomicLong();
    private final AtomicLong free = new AtomicLong();

    DeadlocksIT(TestDatabase database) {
        this.database = database;
        locks = new WriterLocks(database.kind, "");
    }

    @Test
    void locksInAnyOrderEndInNoDeadlock() throws Exception {
        database.run(
                "drop table if exists lockstep_test_account",
                "create table lockstep_test_account (id int primary key, n int not null)");
        for (int row = 0; row < ROWS; row++) {
            database.run("insert into lockstep_test_account values (" + row + ", 0)");
        }
        ExecutorService threads = Executors.newFixedThreadPool(8);
        try {
            List<Future<?>> all = new ArrayList<>();
            for (int i = 0; i < 8; i++) {
                Random random = new Random(i);
                all.add(threads.submit(i < 6 ? () -> write(random) : () -> ask(random)));
            }
            for (Future<?> one : all) {
                one.get(30, TimeUnit.MINUTES); // fails with the first transaction that does
            }
        } finally {
            threads.shutdownNow();
        }
        assertThat(free).as("locks that were free").hasPositiveValue();
    }

    private Void write(Random random) throws SQLException {
        try (Connection connection = database.open();
                PreparedStatement update =
                        connection.prepareStatement("update lockstep_test_account set n = n + 1 where id = ?")) {
            connection.setAutoCommit(false);
            while (commits.get() < ENOUGH) {
                int row = random.nextInt(ROWS - 1);
                update(update, row);
                if (database.kind != Dialect.H2) { // which has only exclusive locks: they come last there, and together
                    locks.acquire(connection, some(random));
                    locks.acquire(connection, some(random));
                }
                update(update, row + 1 + random.nextInt(ROWS - 1 - row));
                locks.acquire(connection, some(random));
                connection.commit();
                commits.incrementAndGet();
            }
        }
        return null;
    }

    private static void update(PreparedStatement update, int row) throws SQLException {
        update.setInt(1, row);
        update.executeUpdate();
    }

    private Void ask(Random random) throws SQLException {
        try (Connection connection = database.open()) {
            while (commits.get() < ENOUGH) {
                try {
                    free.addAndGet(locks.findFree(connection, some(random)).cardinality());
                } catch (SQLTransactionRollbackException victim) {
                    // MariaDB queues a question for a moment before it skips a lock, and may end it to spare a writer.
                    // To the gate that means that no lock is free.
                    assertThat(database.kind).as(victim.toString()).isEqualTo(Dialect.MARIADB);
                }
            }
        }
        return null;
    }

    private static BitSet some(Random random) {
        BitSet some = new BitSet();
        random.ints(1 + random.nextInt(4), 0, LOCKS).forEach(some::set);
        return some;
    }
}
