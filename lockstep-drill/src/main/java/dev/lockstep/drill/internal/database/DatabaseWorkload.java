package dev.lockstep.drill.internal.database;

import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeSet;

/**
 * Generates the reads, transactions and delays of one thread of a database drill deterministically from a seed. The size of the load is
 * fixed.
 */
final class DatabaseWorkload {
    static final int PODS = 2;
    static final int READERS = 4;
    static final int WRITERS = 6;
    static final int CONNECTIONS = 5;
    static final int READS_PER_SECOND = 25;
    /**
     * While one pod is cut off from Redis, the other pod reads this many times as often, and does not write.
     *
     * <p>The aim is to catch a writer that closes the gate, but commits before the other pod has noticed. That pod would serve stale values
     * only until it next checks the gate, so it must read often. It must not write, because a write checks the gate at once.
     */
    static final int READ_BURST_FACTOR = 4;

    static final int TRANSACTIONS_PER_SECOND = 1;
    static final int DELETIONS_PER_SECOND = 4;

    /** How long the caches are used after the last fault. Their speed is measured in this period, when the JVM is warm. */
    static final Duration STEADY_STATE_DURATION = Duration.ofSeconds(4);

    /** One in this many cache loads takes over a second, so that it outlasts the validity of the pod's last check of the gate. */
    private static final int LOADS_PER_SLOW_LOAD = 400;

    private static final int HOT_ROWS = 8;
    private static final int BULK_READ_ROWS = 10;
    /** Exceeds the number of keys up to which a cache locks each key individually. */
    private static final int LARGE_TRANSACTION_ROWS = 34;

    /** How a transaction ends. */
    enum Outcome {
        /** The writer commits and notifies the cache. */
        COMPLETED,
        /** Its connection is lost just before the commit. */
        CONNECTION_LOST,
        /** Its writer dies right after the commit. */
        WRITER_DIED
    }

    /**
     * One transaction.
     *
     * @param workMillis how long it takes after its changes
     * @param commitDelayMillis an extra delay between the preparations and the commit
     */
    record Transaction(CacheAdapter.ChangedRows changed, long workMillis, long commitDelayMillis, Outcome outcome) {}

    private final SplittableRandom random;
    private int loadCount;

    /** @param threadNumber unique for each thread */
    DatabaseWorkload(long seed, int threadNumber) {
        this.random = new SplittableRandom(seed * 1_009 + threadNumber);
    }

    /** What the drill does, in words for its report. */
    static List<String> description() {
        return List.of(
                ItemTable.ROW_COUNT + " rows per cache; half of all reads and writes go to " + HOT_ROWS + " hot rows",
                PODS + " application processes (JVMs); each process has 1 Redis client, " + READERS
                        + " reader threads, " + WRITERS + " writer threads and a HikariCP pool of " + CONNECTIONS
                        + " connections for each cache",
                "as a baseline, the write workload also runs without a cache; all writers retry failed transactions",
                READS_PER_SECOND + " reads per second per reader; 1 in 20 reads fetches up to " + BULK_READ_ROWS
                        + " rows at once",
                "while one application process is partitioned from Redis or its commits wait for a replica, the other process stops writing, and"
                        + " raises its read rate by a factor of " + READ_BURST_FACTOR + "",
                "each writer runs " + TRANSACTIONS_PER_SECOND
                        + " transaction per second and keeps it open for up to 8 ms, or up to 150 ms in 5% of cases;"
                        + " 20% of transactions update several rows, 2% update " + LARGE_TRANSACTION_ROWS
                        + " rows, and 2% clear the whole cache",
                "20% of commits are delayed by up to 8 ms; the connection is lost just before 4% of commits, and"
                        + " the writer crashes just after 4% of commits",
                "to simulate slow queries, the drill delays 1 in 20 cache misses by up to 30 ms, and 1 in "
                        + LOADS_PER_SLOW_LOAD
                        + " by 1.1 to 2 s",
                "the drill deletes " + DELETIONS_PER_SECOND + " keys per second from each cache, directly in Redis",
                "the workload continues for " + STEADY_STATE_DURATION.toSeconds()
                        + " s after the last fault; the \"without faults\" figures cover that period");
    }

    int nextRow() {
        return random.nextBoolean() ? random.nextInt(HOT_ROWS) : random.nextInt(ItemTable.ROW_COUNT);
    }

    /** The rows of the next read: usually one. All rows of a bulk read belong to one cache variant (plain, near cache or refresh-ahead). */
    List<Integer> rowsToRead() {
        if (random.nextInt(20) != 0) {
            return List.of(nextRow());
        }
        List<Integer> rows = nextRows(BULK_READ_ROWS);
        return CacheKind.of(rows.get(random.nextInt(BULK_READ_ROWS))).filterRows(rows);
    }

    /** The rows are sorted, so that transactions cannot deadlock. */
    private List<Integer> nextRows(int count) {
        TreeSet<Integer> rows = new TreeSet<>();
        while (rows.size() < count) {
            rows.add(nextRow());
        }
        return List.copyOf(rows);
    }

    Transaction nextTransaction() {
        // Of 50 transactions, 1 is large, 10 change two or three rows, and the rest change one row.
        int sizeRoll = random.nextInt(50);
        List<Integer> rows =
                nextRows(sizeRoll == 0 ? LARGE_TRANSACTION_ROWS : sizeRoll <= 10 ? 2 + random.nextInt(2) : 1);
        boolean clearAll = random.nextInt(50) == 0;
        long workMillis = random.nextInt(20) == 0 ? 50 + random.nextInt(100) : random.nextInt(9);
        long commitDelayMillis = random.nextInt(5) == 0 ? random.nextInt(9) : 0;
        // Each of the two simulated crashes has a chance of 1 in 25.
        int outcomeRoll = random.nextInt(25);
        Outcome outcome = switch (outcomeRoll) {
            case 0 -> Outcome.CONNECTION_LOST;
            case 1 -> Outcome.WRITER_DIED;
            default -> Outcome.COMPLETED;
        };
        return new Transaction(new CacheAdapter.ChangedRows(rows, clearAll), workMillis, commitDelayMillis, outcome);
    }

    /** The extra delay of a load after it has read its row. Several threads may call this. */
    synchronized long nextLoadDelayMillis() {
        loadCount++;
        if (loadCount % LOADS_PER_SLOW_LOAD == LOADS_PER_SLOW_LOAD / 2) {
            return 1_100L + random.nextInt(900);
        }
        return random.nextInt(20) == 0 ? 1 + random.nextInt(30) : 0;
    }

    /** The delay between the start of a Redis fault and the start of a database fault. */
    long nextFaultDelayMillis() {
        return random.nextInt(2_000);
    }

    /** How long a fault of a pod lasts. */
    Duration nextPodFaultDuration() {
        return Duration.ofMillis(2_000L + random.nextInt(2_000));
    }

    /** The time between two faults of pods. */
    Duration nextPodFaultGap() {
        return Duration.ofMillis(2_500L + random.nextInt(3_000));
    }

    int nextCacheIndex(int cacheCount) {
        return random.nextInt(cacheCount);
    }
}
