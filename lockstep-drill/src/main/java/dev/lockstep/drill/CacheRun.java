package dev.lockstep.drill;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.drill.CacheHistory.AtRest;
import dev.lockstep.drill.CacheHistory.Failure;
import dev.lockstep.drill.CacheHistory.Sample;
import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Runs one cache of a drill: connects its processes, runs their readers and writers, and collects their history. */
final class CacheRun implements AutoCloseable {

    /** A reader or writer, which makes one call after another. */
    interface Member {
        void act() throws InterruptedException;

        /** Read this only after the member's thread has ended. */
        List<Failure> failures();
    }

    /**
     * The counters that all members share.
     *
     * @param reads rows that were read
     * @param transactions how many were begun, which also numbers them
     */
    record Tally(LongAdder calls, LongAdder reads, LongAdder failed, AtomicLong transactions) {
        Tally() {
            this(new LongAdder(), new LongAdder(), new LongAdder(), new AtomicLong());
        }
    }

    private static final int WARM_UP = 10;
    private static final Duration LONGEST_CALL = Duration.ofSeconds(15);
    private static final Duration LONGEST_END = Duration.ofSeconds(60);

    /** A process with fewer hits proves nothing, even if other processes have many. */
    private static final int FEWEST_HITS = 200;

    private final CachedSubject subject;
    private final Items items;
    private final DrillDatabase database;
    private final LongSupplier clock;
    private final Tally tally = new Tally();
    private final List<Caching> processes = new ArrayList<>();
    private final List<CacheReader> readers = new ArrayList<>();
    private final List<CacheWriter> writers = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final List<Sample> samples = new ArrayList<>();
    private final List<HikariDataSource> pools = new ArrayList<>();
    private final List<Semaphore> hurries = new ArrayList<>();
    private @Nullable String stuck;
    /** The clock counts only from then on. */
    private volatile boolean started;

    private volatile boolean stopped;
    private long callsBefore;
    private long failedBefore;

    /** @param number of the cache, from 0 */
    CacheRun(CachedSubject subject, int number, DrillDatabase database, LongSupplier clock) {
        this.subject = subject;
        this.items = database.items(number);
        this.database = database;
        this.clock = clock;
    }

    /** Connects the processes and warms each one up, because in production a JVM is seldom new and a cache seldom empty. */
    void connect(String redis, long seed) throws Exception {
        ItemLoader loader = new ItemLoader(items, new DatabaseWorkload(seed, 0), () -> started ? clock.getAsLong() : 0);
        for (int process = 0; process < DatabaseWorkload.PROCESSES; process++) {
            HikariDataSource pool = DataSources.limited(database.url());
            pools.add(pool);
            // The older release starts first, as in a rolling upgrade.
            OlderRelease older = process == 0 ? database.older() : null;
            Caching caching = subject.connector()
                    .connect(new Caching.ProcessSetup(
                            redis, subject.prefix(), pool, DataSources.none(database.url()), loader, older));
            processes.add(caching);
            for (int i = 0; i < DatabaseWorkload.READERS && !subject.equals(CachedSubject.NONE); i++) {
                CacheReader reader =
                        new CacheReader(caching, new DatabaseWorkload(seed, 1 + readers.size()), tally, clock);
                readers.add(reader);
                threads.add(thread(reader, DatabaseWorkload.READS_PER_SECOND, readers.size()));
            }
            for (int i = 0; i < DatabaseWorkload.WRITERS; i++) {
                DatabaseWorkload workload = new DatabaseWorkload(seed, 100 + writers.size());
                CacheWriter writer = new CacheWriter(
                        caching, pool, subject.isControl(), items, workload, tally, clock, () -> stopped);
                writers.add(writer);
                threads.add(thread(writer, DatabaseWorkload.TRANSACTIONS_PER_SECOND, writers.size()));
            }
        }
        for (Caching process : processes) {
            warmUp(process);
            process.getAll(Items.ALL);
        }
    }

    private void warmUp(Caching process) throws Exception {
        Caching.Changed spare = new Caching.Changed(List.of(Items.SPARE), false);
        try (Connection connection = DriverManager.getConnection(database.url())) {
            connection.setAutoCommit(false);
            for (int i = 0; i < WARM_UP; i++) {
                process.get(Items.SPARE);
                items.change(connection, spare.rows(), 0);
                process.beforeCommit(connection, spare);
                connection.commit();
                process.afterCommit(spare);
            }
        }
    }

    private Thread thread(Member member, int perSecond, int number) {
        double offset = number * 0.618 % 1; // uneven, so that some transactions overlap
        Semaphore hurry = new Semaphore(0);
        hurries.add(hurry);
        Thread thread = new Thread(
                () -> {
                    Pace pace = new Pace(clock, perSecond, offset);
                    try {
                        while (!stopped) {
                            pace.await(hurry);
                            member.act();
                        }
                    } catch (InterruptedException e) {
                        // The drill is over.
                    }
                },
                "drill-" + subject.prefix() + "-process" + processes.size() + "-" + threads.size());
        thread.setDaemon(true);
        return thread;
    }

    /** What went wrong, in a few words. */
    static String reason(Exception failure) {
        if (failure instanceof BatchUpdateException && failure.getCause() instanceof SQLException cause) {
            return reason(cause); // without the values of the statement
        }
        String message =
                String.valueOf(failure.getMessage()).lines().findFirst().orElse("");
        return failure.getClass().getSimpleName() + ": "
                + message.replaceAll("\\(conn=\\d+\\) |HikariPool-\\d+ - ", "");
    }

    void start() {
        started = true;
        threads.forEach(Thread::start);
    }

    /** Makes all members call at once, so that they refill their pools and their pace does not decide when they recover. */
    void hurry() {
        hurries.forEach(hurry -> hurry.release(RecoveryChecker.TRANSACTIONS + 1));
    }

    /** How many calls have been answered until now. */
    long answered() {
        return tally.calls().sum();
    }

    /** Call this several times a second. */
    void sample() {
        long hits = processes.stream().mapToLong(Caching::hits).sum();
        samples.add(new Sample(clock.getAsLong(), tally.reads().sum(), hits));
    }

    DrillListener.Calls since(long nanos) {
        long calls = tally.calls().sum();
        long failed = tally.failed().sum();
        DrillListener.Calls since = new DrillListener.Calls(
                subject.name(), (calls - callsBefore) * 1_000_000_000 / Math.max(1, nanos), failed - failedBefore);
        callsBefore = calls;
        failedBefore = failed;
        return since;
    }

    /** Lets the calls in flight finish, and starts no new ones. */
    void stop() {
        stopped = true;
    }

    /**
     * Returns when all threads have ended, and nothing is left to do after the last commit.
     *
     * @throws IllegalStateException if one of them does not end
     */
    void settle() throws InterruptedException {
        for (Thread thread : threads) {
            thread.join(LONGEST_CALL.toMillis());
            if (thread.isAlive()) {
                stuck = "A call had not ended " + DrillSettings.text(LONGEST_CALL) + " after the drill";
                threads.forEach(Thread::interrupt); // so that its history up to now can be judged
                thread.join(LONGEST_END.toMillis());
            }
            if (thread.isAlive()) {
                throw new IllegalStateException("A call of \"" + subject.name() + "\" did not end within "
                        + DrillSettings.text(LONGEST_END) + ". It waits at " + List.of(thread.getStackTrace()));
            }
        }
        for (Caching process : processes) {
            process.settle();
        }
    }

    /** Reads each row from the database and the cache. If the processes disagree, the older cached value counts. */
    private Map<Integer, AtRest> rest() {
        Map<Integer, AtRest> rest = new HashMap<>();
        try (Connection connection = database.primary()) {
            items.all(connection).forEach((row, stored) -> {
                RowVersion cached = null;
                for (Caching process : processes) {
                    RowVersion one = read(process, row, stored);
                    cached = one == null || (cached != null && cached.number() <= one.number()) ? cached : one;
                }
                if (cached != null) {
                    rest.put(row, new AtRest(cached, stored));
                }
            });
        } catch (SQLException e) {
            // The judge counts the missing rows as unread.
        }
        return rest;
    }

    private static @Nullable RowVersion read(Caching process, int row, RowVersion stored) {
        try {
            Map<Integer, RowVersion> replica = ItemLoader.watch();
            RowVersion seen = RowVersion.parse(process.get(row));
            return seen.equals(replica.get(row)) ? stored : seen; // a miss, so the cache held nothing old
        } catch (Exception e) {
            return null;
        }
    }

    /** Collects the history. Call this when all members have been idle for a moment. */
    CacheHistory history() {
        List<CacheHistory.Read> reads = new ArrayList<>();
        List<CacheHistory.Commit> commits = new ArrayList<>();
        List<CacheHistory.Part> parts = new ArrayList<>();
        List<Failure> failures = new ArrayList<>();
        readers.forEach(reader -> {
            reads.addAll(reader.reads());
            failures.addAll(reader.failures());
        });
        writers.forEach(writer -> {
            commits.addAll(writer.commits());
            parts.addAll(writer.parts());
            failures.addAll(writer.failures());
        });
        return new CacheHistory(reads, commits, rest(), failures, parts, samples);
    }

    /** What each writer of this release did. */
    List<RecoveryChecker.Work> work() {
        return writers.stream()
                .skip(database.older() == null ? 0 : DatabaseWorkload.WRITERS)
                .map(CacheWriter::work)
                .toList();
    }

    /** Why the history cannot prove that the cache was correct; null if it can. */
    @Nullable
    String problem() {
        long fewest = processes.stream().mapToLong(Caching::hits).min().orElse(0);
        return stuck == null && fewest < FEWEST_HITS
                ? "Redis answered only " + fewest + " reads of one process; " + FEWEST_HITS + " are needed"
                : stuck;
    }

    CachedSubject subject() {
        return subject;
    }

    @Override
    public void close() {
        stop();
        processes.forEach(Caching::close);
        pools.forEach(HikariDataSource::close);
    }
}
