package dev.lockstep.drill.internal.database;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.drill.internal.database.CacheHistory.Commit;
import dev.lockstep.drill.internal.database.CacheHistory.CommitOverhead;
import dev.lockstep.drill.internal.database.CacheHistory.Failure;
import dev.lockstep.drill.internal.database.CacheHistory.InvalidationGap;
import dev.lockstep.drill.internal.database.CacheHistory.Read;
import dev.lockstep.drill.internal.database.CacheUnderTest.Promise;
import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Formats;
import io.lettuce.core.resource.ClientResources;
import java.io.Serializable;
import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs the workload of one cache in one pod of a database drill. Reader threads read rows through the cache, while writer threads update
 * them in the database. All calls are recorded, so that the drill can search them for stale reads.
 *
 * <p>The order of calls is {@code addGapProbes}, {@code start}, {@code stop}, {@code drain}, {@code collectHistory}. Resources are released
 * only when the pod exits.
 */
final class CacheRun {

    /** The counters that all readers and writers share. */
    static final class Counters {
        final LongAdder calls = new LongAdder();
        final LongAdder rowsRead = new LongAdder();
        final LongAdder failed = new LongAdder();
        final Queue<Failure> failures = new ConcurrentLinkedQueue<>();
        /** The last ID that this pod assigned; no two pods use the same ID. */
        final AtomicLong lastTransactionId;
        /** The cache counts its loads from a database replica; this is how many of them the readers have matched to their own reads. */
        final AtomicLong claimedReplicaLoads = new AtomicLong();

        Counters(int pod) {
            lastTransactionId = new AtomicLong(pod);
        }

        void recordFailure(Failure failure) {
            failures.add(failure);
            failed.increment();
        }
    }

    /**
     * The running totals.
     *
     * @param finished the transactions of each writer
     */
    record Status(long calls, long reads, long failed, CacheAdapter.Counts counts, List<Long> finished)
            implements Serializable {}

    /**
     * This pod's part of the cache's history.
     *
     * @param finalReads the final reads, after all threads of all pods had ended
     * @param overheads the latency that the cache added to each transaction
     * @param invalidationGaps the periods in which a failover may have lost invalidations
     * @param writerTimelines the transaction times of each writer
     * @param inconclusiveReason why the history is inconclusive; null if it is not
     */
    record PodHistory(
            List<Read> reads,
            List<Read> finalReads,
            List<Commit> commits,
            List<Failure> failures,
            List<CommitOverhead> overheads,
            List<InvalidationGap> invalidationGaps,
            List<RecoveryChecker.WriterTimeline> writerTimelines,
            @Nullable String inconclusiveReason)
            implements Serializable {}

    private interface Call {
        void run() throws InterruptedException;
    }

    private static final int WARM_UP_TRANSACTIONS = 10;
    private static final int HEARTBEATS_PER_SECOND = 10;
    private static final Duration CALL_TIMEOUT = Duration.ofSeconds(15);

    private final CacheUnderTest definition;
    private final int pod;
    private final LongSupplier nanoClock;
    private final Counters counters;
    private final CacheAdapter cache;
    private final List<CacheReader> readers = new ArrayList<>();
    private final List<CacheWriter> writers = new ArrayList<>();
    private final List<InvalidationGapProbe> probes = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final List<Semaphore> wakeUpSignals = new ArrayList<>();
    private final List<InvalidationGap> invalidationGaps = new ArrayList<>();
    private @Nullable String inconclusiveReason;
    /** A count, since the bursts of two faults may overlap. */
    private final AtomicInteger readBursts = new AtomicInteger();

    private volatile boolean stopped;

    /** Connects the cache and warms it up, because in production a JVM is seldom new and a cache seldom empty. */
    CacheRun(
            CacheUnderTest definition,
            ItemTable table,
            CacheProgram.Setup setup,
            ClientResources resources,
            LongSupplier nanoClock)
            throws Exception {
        this.definition = definition;
        this.nanoClock = nanoClock;
        pod = setup.pod();
        counters = new Counters(pod);
        HikariDataSource pool = DataSources.pooled(setup.database());
        ItemLoader loader = new ItemLoader(table, workload(setup, 0), nanoClock);
        cache = definition
                .connector()
                .connect(new CacheAdapter.ProcessSetup(
                        setup.redis(), resources, definition.prefix(), pool, setup.log(), loader));
        // The baseline without a cache has no readers.
        for (int i = 0; i < DatabaseWorkload.READERS && !definition.name().equals(CacheUnderTest.NONE.name()); i++) {
            CacheReader reader = new CacheReader(cache, pod, counters, nanoClock);
            DatabaseWorkload workload = workload(setup, 1 + i);
            readers.add(reader);
            addWorker(() -> read(reader, workload), DatabaseWorkload.READS_PER_SECOND);
        }
        // After a database failover, pooled connections to the former primary must be evicted. Lockstep does that
        // when a writer calls it. The writer of a control or of a followed cache never does, so it evicts them itself.
        boolean evictOnFailure = definition.isControl() || definition.isFollowed();
        for (int i = 0; i < DatabaseWorkload.WRITERS; i++) {
            CacheWriter writer = new CacheWriter(
                    cache, pool, evictOnFailure, table, workload(setup, 50 + i), counters, nanoClock, () -> stopped);
            writers.add(writer);
            addWorker(() -> write(writer), DatabaseWorkload.TRANSACTIONS_PER_SECOND);
        }
        warmUp(table, setup.database());
    }

    private void read(CacheReader reader, DatabaseWorkload workload) {
        int count = readBursts.get() > 0 ? DatabaseWorkload.READ_BURST_FACTOR : 1;
        for (int i = 0; i < count; i++) {
            reader.read(workload.rowsToRead());
        }
    }

    private void write(CacheWriter writer) throws InterruptedException {
        if (readBursts.get() == 0) {
            writer.write();
        }
    }

    /**
     * Creates a seeded workload. {@code thread} only makes the seed unique: 0 for the loader, from 1 for readers, and from 50 for writers.
     */
    private static DatabaseWorkload workload(CacheProgram.Setup setup, int thread) {
        return new DatabaseWorkload(setup.seed(), 100 * setup.pod() + thread);
    }

    private void warmUp(ItemTable table, String database) throws Exception {
        CacheAdapter.ChangedRows warmUpChange = new CacheAdapter.ChangedRows(List.of(ItemTable.WARM_UP_ROW), false);
        try (Connection connection = DriverManager.getConnection(database)) {
            connection.setAutoCommit(false);
            for (int i = 0; i < WARM_UP_TRANSACTIONS; i++) {
                cache.get(ItemTable.WARM_UP_ROW);
                table.update(connection, warmUpChange.rows(), 0);
                cache.beforeCommit(connection, warmUpChange);
                connection.commit();
                cache.afterCommit(warmUpChange);
            }
        }
        // Fill the cache.
        for (CacheKind kind : CacheKind.values()) {
            cache.getAll(kind.filterRows(ItemTable.ALL_ROWS));
        }
    }

    private void addWorker(Call call, int perSecond) {
        // Offset each thread's calls by a fraction of its period. The golden ratio spaces them unevenly, so some
        // transactions overlap.
        double phaseOffset = (threads.size() * DatabaseWorkload.PODS + pod) * 0.618 % 1;
        Semaphore wakeUp = new Semaphore(0);
        wakeUpSignals.add(wakeUp);
        String name = "drill-" + definition.prefix() + "-pod" + pod + "-" + threads.size();
        threads.add(Daemons.create(name, () -> {
            CallPacer pacer = new CallPacer(nanoClock, perSecond, phaseOffset);
            try {
                while (!stopped) {
                    pacer.await(wakeUp);
                    call.run();
                }
            } catch (InterruptedException _) {
                // The drill is over.
            }
        }));
    }

    /** What went wrong, in a few words. */
    static String describeFailure(Exception failure) {
        if (failure instanceof BatchUpdateException && failure.getCause() instanceof SQLException cause) {
            return describeFailure(cause); // without the values of the statement
        }
        String message =
                String.valueOf(failure.getMessage()).lines().findFirst().orElse("");
        return failure.getClass().getSimpleName() + ": "
                + message.replaceAll("\\(conn=\\d+\\) |HikariPool-\\d+ - ", "");
    }

    /**
     * Adds a probe per shard that measures the periods in which a Redis failover may have lost invalidations. Only an eventually consistent
     * cache ({@code SINCE_NOTIFIED}) may be stale in those periods, so other caches get no probes. Call this before any fault.
     *
     * @param tags a hash tag for each shard
     */
    void addGapProbes(List<String> tags) throws Exception {
        for (String tag : definition.promise() == Promise.SINCE_NOTIFIED ? tags : List.<String>of()) {
            InvalidationGapProbe probe =
                    new InvalidationGapProbe(cache.redis(), "{" + tag + "}" + definition.prefix() + pod, nanoClock);
            for (int i = 0; i < 2; i++) { // the first heartbeat only fetches the replication ID
                new Waiter(nanoClock).await(probe::sendHeartbeat, CALL_TIMEOUT, "Redis responds");
            }
            probes.add(probe);
            addWorker(probe::sendHeartbeat, HEARTBEATS_PER_SECOND);
        }
    }

    /** Whether this pod follows the database's replication log for the cache. */
    boolean isFollower() {
        return cache instanceof LogFollowingAdapter followed && followed.isFollower();
    }

    void start() {
        threads.forEach(Thread::start);
    }

    /**
     * Lets every thread make a few calls immediately. This refills the connection pools, and keeps the rate limit out of the measured
     * recovery time.
     */
    void wakeWorkers() {
        wakeUpSignals.forEach(wakeUp -> wakeUp.release(RecoveryChecker.REQUIRED_TRANSACTIONS + 1));
    }

    /** Makes this pod read more often and not write, until each burst has ended. */
    void startReadBurst() {
        readBursts.incrementAndGet();
    }

    void endReadBurst() {
        readBursts.decrementAndGet();
    }

    Status status() throws Exception {
        return new Status(
                counters.calls.sum(),
                counters.rowsRead.sum(),
                counters.failed.sum(),
                cache.counts(),
                writers.stream().map(CacheWriter::completedCount).toList());
    }

    /** Lets the calls in flight finish, and starts no new ones. */
    void stop() {
        stopped = true;
    }

    /** Waits, with a timeout, for the threads to end and for the cache's pending work. Then collects the probes' results. */
    void drain() throws InterruptedException {
        Waiter waiter = new Waiter(nanoClock);
        if (!waiter.tryAwait(() -> threads.stream().noneMatch(Thread::isAlive), CALL_TIMEOUT)) {
            inconclusiveReason = "The results are incomplete, because a read or write was still running "
                    + Formats.duration(CALL_TIMEOUT) + " after the workload ended";
            threads.forEach(Thread::interrupt);
        }
        cache.drain();
        for (InvalidationGapProbe probe : probes) {
            boolean replied = waiter.tryAwait(probe::sendHeartbeat, CALL_TIMEOUT);
            invalidationGaps.addAll(probe.gaps());
            if (!replied) {
                inconclusiveReason = "Cannot check whether a failover lost cache invalidations: application process "
                        + pod + " received no reply from Redis at the end of the drill";
                // Without a reply, it is unknown what a failover has lost.
                invalidationGaps.add(new InvalidationGap(0, CacheHistory.NEVER));
            }
        }
    }

    /** Reads each row once more, and returns all records. Call this when all pods have drained. */
    PodHistory collectHistory() throws InterruptedException {
        // Wait out the time for which the cache may still return stale values.
        TimeUnit.NANOSECONDS.sleep(
                (definition.isFollowed() ? LogFollowingAdapter.STALENESS_BOUND : CacheKind.NEAR_CACHE_LEASE).toNanos());
        List<Failure> failures = List.copyOf(counters.failures);
        CacheReader finalReader = new CacheReader(cache, pod, counters, nanoClock);
        for (int row : readers.isEmpty() ? List.<Integer>of() : ItemTable.ALL_ROWS) {
            // A connection that has been idle since a fault may fail, but only once.
            int retriesLeft = DatabaseWorkload.CONNECTIONS;
            while (!finalReader.read(List.of(row)) && retriesLeft > 0) {
                retriesLeft--;
            }
        }
        if (inconclusiveReason == null
                && !readers.isEmpty()
                && finalReader.reads().size() < ItemTable.ROW_COUNT) {
            inconclusiveReason = "The final check for stale cache entries is incomplete, because application process "
                    + pod + " could not read all rows";
        }
        return new PodHistory(
                readers.stream().flatMap(reader -> reader.reads().stream()).toList(),
                finalReader.reads(),
                writers.stream().flatMap(writer -> writer.commits().stream()).toList(),
                failures,
                writers.stream().flatMap(writer -> writer.overheads().stream()).toList(),
                invalidationGaps,
                writers.stream().map(CacheWriter::timeline).toList(),
                inconclusiveReason == null ? cache.inconclusiveReason() : inconclusiveReason);
    }
}
