package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.client.Lockstep;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;
import javax.sql.DataSource;

/**
 * Programs that read and change the same rows through caches of their own, and know of each row what was committed. Each change
 * makes a row's number greater by one.
 */
final class Shop implements AutoCloseable {

    static final int ROWS = 20;

    private final TestDatabase database;
    private final List<Lockstep> clients = new ArrayList<>();
    private final List<HikariDataSource> pools = new ArrayList<>();
    private final List<CachedDatabase> programs = new ArrayList<>();
    private final List<ReadThrough<Integer, Long>> caches = new ArrayList<>();
    private final AtomicLongArray committed = new AtomicLongArray(ROWS);
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean stop;

    final LongAdder reads = new LongAdder();
    final LongAdder writes = new LongAdder();
    final ConcurrentLinkedQueue<String> old = new ConcurrentLinkedQueue<>();
    final ConcurrentLinkedQueue<Throwable> failures = new ConcurrentLinkedQueue<>();
    final ConcurrentLinkedQueue<Long> pauses = new ConcurrentLinkedQueue<>();

    /** @param programs how many, each with a client of its own, as if it ran alone */
    Shop(TestDatabase database, String uri, int programs, CacheSpec<Long> spec) throws SQLException {
        this(database, uri, Collections.nCopies(programs, spec));
    }

    /** @param specs one for each program */
    Shop(TestDatabase database, String uri, List<CacheSpec<Long>> specs) throws SQLException {
        this(database, Collections.nCopies(specs.size(), uri), specs);
    }

    /** @param uris one for each program */
    Shop(TestDatabase database, List<String> uris, List<CacheSpec<Long>> specs) throws SQLException {
        this.database = database;
        database.run("drop table if exists item", "create table item (id int primary key, version bigint)");
        for (int id = 0; id < ROWS; id++) {
            database.run("insert into item values (" + id + ", 0)");
        }
        for (CacheSpec<Long> spec : specs) {
            Lockstep redis = Lockstep.connect(uris.get(clients.size()));
            clients.add(redis);
            HikariDataSource pool = database.pool(12);
            pools.add(pool);
            CachedDatabase program = CachedDatabase.of(redis, pool);
            this.programs.add(program);
            // Its few rows change all the time, and a read that goes past the cache proves nothing.
            caches.add(program.cache("item", Shop::version, spec.bypass(false)));
        }
    }

    static Long version(Connection connection, int id) throws SQLException {
        try (PreparedStatement query = connection.prepareStatement("select version from item where id = ?")) {
            query.setInt(1, id);
            ResultSet row = query.executeQuery();
            return row.next() ? row.getLong(1) : null;
        }
    }

    /** Begins to read and to write, with so many threads in each program. */
    void open(int readers, int writers) {
        for (int i = 0; i < caches.size(); i++) {
            ReadThrough<Integer, Long> cache = caches.get(i);
            DataSource pool = pools.get(i);
            for (int j = 0; j < readers; j++) {
                run(new Random(100L * i + j), random -> read(cache, random));
            }
            for (int j = 0; j < writers; j++) {
                run(new Random(100L * i + j + 50), random -> write(pool, cache, random));
            }
        }
    }

    private interface Step {
        void run(Random random) throws Exception;
    }

    private void run(Random random, Step step) {
        Thread thread = new Thread(() -> {
            while (!stop) {
                try {
                    step.run(random);
                } catch (Exception | AssertionError e) {
                    failures.add(e);
                }
            }
        });
        threads.add(thread);
        thread.start();
    }

    private void read(ReadThrough<Integer, Long> cache, Random random) throws InterruptedException {
        int id = random.nextInt(ROWS);
        long before = committed.get(id);
        Long seen = cache.get(id);
        reads.increment();
        if (seen == null || seen < before) {
            old.add("row " + id + ": " + seen + " after " + before);
        }
        if (random.nextInt(200) == 0) {
            cache.changed(List.of(id)); // by anybody, at any time
        }
        TimeUnit.MICROSECONDS.sleep(200);
    }

    private void write(DataSource pool, ReadThrough<Integer, Long> cache, Random random) throws Exception {
        int id = random.nextInt(ROWS);
        try (Connection transaction = pool.getConnection()) {
            transaction.setAutoCommit(false);
            try (PreparedStatement update =
                    transaction.prepareStatement("update item set version = version + 1 where id = ?")) {
                update.setInt(1, id);
                update.executeUpdate();
            }
            long version = version(transaction, id);
            long begun = System.nanoTime();
            if (random.nextInt(20) == 0) {
                cache.changingAll(transaction);
            } else {
                cache.changing(transaction, id);
            }
            pauses.add(System.nanoTime() - begun);
            if (random.nextInt(10) == 0) {
                transaction.rollback();
                return;
            }
            TimeUnit.MILLISECONDS.sleep(random.nextInt(3));
            transaction.commit();
            committed.accumulateAndGet(id, version, Math::max);
            writes.increment();
        }
        TimeUnit.MILLISECONDS.sleep(5);
    }

    /** Ends all that is under way, and compares each row with what each program reads. */
    void closeAndCheck() throws Exception {
        stop = true;
        for (Thread thread : threads) {
            thread.join(TimeUnit.SECONDS.toMillis(30));
            assertThat(thread.isAlive()).isFalse();
        }
        assertThat(failures).isEmpty();
        assertThat(old).isEmpty();
        try (Connection connection = database.open()) {
            for (int id = 0; id < ROWS; id++) {
                for (ReadThrough<Integer, Long> cache : caches) {
                    assertThat(cache.get(id)).as("row %d", id).isEqualTo(version(connection, id));
                }
            }
        }
    }

    /** What became of the reads of one program. */
    ReadThroughStats stats(int program) {
        return caches.get(program).stats();
    }

    String figures() {
        long[] sorted = pauses.stream().mapToLong(Long::longValue).sorted().toArray();
        return "reads " + reads + ", writes " + writes + ", changing: median "
                + sorted[sorted.length / 2] / 1000 + " us, 99% " + sorted[(int) (sorted.length * 0.99)] / 1_000_000
                + " ms, longest " + sorted[sorted.length - 1] / 1_000_000 + " ms, "
                + caches.get(0).stats();
    }

    @Override
    public void close() {
        stop = true;
        programs.forEach(CachedDatabase::close);
        pools.forEach(HikariDataSource::close);
        clients.forEach(Lockstep::close);
    }
}
