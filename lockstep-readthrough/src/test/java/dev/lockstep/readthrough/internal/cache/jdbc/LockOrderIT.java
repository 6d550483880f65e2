package dev.lockstep.readthrough.internal.cache.jdbc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.TestDatabase;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * What the cache relies on: the database ends a transaction's locks only when its commit is visible. So who finds a lock free
 * sees, by its next statement, every commit whose lock was taken before it asked.
 *
 * <p>{@code -Dlockstep.free-answers=1000000} asks longer; {@code -Dlockstep.jdbc-url=…} asks another database, in which it makes
 * tables.
 */
@Execution(ExecutionMode.SAME_THREAD)
@ParameterizedClass
@MethodSource("dev.lockstep.readthrough.TestDatabase#all")
@Tag("long")
class LockOrderIT {

    private static final int KEYS = 4;
    private static final int WRITERS = 4;
    private static final int READERS = 4;
    private static final long ENOUGH = Long.getLong("lockstep.free-answers", 20_000);
    private static final long MOST_FOR_THE_CONTROL = 2_000_000;

    private final TestDatabase database;
    private final WriterLocks locks;

    /** The version of each writer's row behind each key that it is about to commit, and for which it has deleted the key. */
    private final AtomicLongArray announced = new AtomicLongArray(KEYS * WRITERS);

    private final AtomicLong free = new AtomicLong();
    private final AtomicLong older = new AtomicLong();

    LockOrderIT(TestDatabase database) {
        this.database = database;
        locks = new WriterLocks(database.kind, "");
    }

    @Test
    void whoFindsALockFreeSeesWhatWasCommittedUnderIt() throws Exception {
        run(false);
        assertThat(older)
                .as("loads that were older, of %s after a free lock", free)
                .hasValue(0);
    }

    /** The control: shows that the test above would notice. */
    @Test
    void whoLoadsBeforeHeAsksMissesCommits() throws Exception {
        run(true);
        assertThat(older)
                .as("loads that were older, of %s before a free lock", free)
                .hasPositiveValue();
    }

    private boolean goesOn(boolean control) {
        return control ? older.get() == 0 && free.get() < MOST_FOR_THE_CONTROL : free.get() < ENOUGH;
    }

    private void run(boolean control) throws Exception {
        database.run(
                "drop table if exists lockstep_test_item",
                "create table lockstep_test_item (k int, w int, version bigint not null, primary key (k, w))");
        for (int row = 0; row < KEYS * WRITERS; row++) {
            database.run("insert into lockstep_test_item values (" + row / WRITERS + ", " + row % WRITERS + ", 0)");
        }
        try (Connection connection = database.open()) {
            locks.disableResultCache(connection);
        }
        ExecutorService threads = Executors.newFixedThreadPool(WRITERS + READERS);
        try {
            List<Future<?>> all = new ArrayList<>();
            for (int i = 0; i < WRITERS; i++) {
                int me = i;
                all.add(threads.submit(() -> write(me, control)));
            }
            for (int i = 0; i < READERS; i++) {
                int seed = i;
                all.add(threads.submit(() -> read(new Random(seed), control)));
            }
            for (Future<?> one : all) {
                one.get(30, TimeUnit.MINUTES);
            }
        } finally {
            threads.shutdownNow();
        }
    }

    private Void write(int me, boolean control) throws SQLException {
        Random random = new Random(me);
        long[] mine = new long[KEYS];
        try (Connection connection = database.open();
                PreparedStatement update = connection.prepareStatement(
                        "update lockstep_test_item set version = version + 1 where k = ? and w = ?")) {
            connection.setAutoCommit(false);
            while (goesOn(control)) {
                int key = random.nextInt(KEYS);
                update.setInt(1, key);
                update.setInt(2, me); // a row of its own, so that only the lock keeps them apart
                update.executeUpdate();
                locks.acquire(connection, lock(key));
                announced.set(key * WRITERS + me, ++mine[key]);
                connection.commit();
                if (random.nextInt(4) > 0) {
                    LockSupport.parkNanos(200_000); // leaves the lock free for a while
                }
            }
        }
        return null;
    }

    private Void read(Random random, boolean control) throws SQLException {
        try (Connection connection = database.open();
                PreparedStatement load =
                        connection.prepareStatement("select w, version from lockstep_test_item where k = ?")) {
            while (goesOn(control)) {
                int key = random.nextInt(KEYS);
                long[] before = new long[WRITERS];
                for (int w = 0; w < WRITERS; w++) {
                    before[w] = announced.get(key * WRITERS + w);
                }
                boolean old = control && isOlder(load, key, before);
                if (locks.findFree(connection, lock(key)).isEmpty()) {
                    continue;
                }
                free.incrementAndGet();
                if (control ? old : isOlder(load, key, before)) {
                    older.incrementAndGet();
                }
            }
        }
        return null;
    }

    private static BitSet lock(int key) {
        BitSet one = new BitSet();
        one.set(key);
        return one;
    }

    private static boolean isOlder(PreparedStatement load, int key, long[] before) throws SQLException {
        boolean older = false;
        load.setInt(1, key);
        try (ResultSet rows = load.executeQuery()) {
            while (rows.next()) {
                older |= rows.getLong(2) < before[rows.getInt(1)];
            }
        }
        return older;
    }
}
