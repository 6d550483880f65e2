package dev.lockstep.drill.internal.database;

import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeSet;

/** Chooses a thread's next action on a cache and its database, from a seed alone. The size of the load is fixed. */
final class DatabaseWorkload {
    static final int PODS = 2;
    static final int READERS = 4;
    static final int WRITERS = 6;
    static final int CONNECTIONS = 5;
    static final int READS_PER_SECOND = 25;
    /**
     * While one pod is cut off from Redis, the other pod reads this many times as often, and does not write. If a writer fails to wait,
     * the other pod gets old values only until it reads the gate again, and any write of its own would read the gate at once.
     */
    static final int RUSH = 4;

    static final int TRANSACTIONS_PER_SECOND = 1;
    static final int DELETIONS_PER_SECOND = 4;

    /** How long the caches are used after the last fault. Their speed is measured in this period, when the JVM is warm. */
    static final Duration CALM = Duration.ofSeconds(4);

    /** One load in this many outlasts the second for which a process trusts the gate. */
    private static final int SLOW_LOAD = 400;

    private static final int HOT = 8;
    private static final int TOGETHER = 10;
    /** More keys than a cache locks one by one. */
    private static final int MANY = 34;

    /** How a transaction ends. */
    enum End {
        /** The writer commits and notifies the cache. */
        DONE,
        /** Its connection is lost just before the commit. */
        LOST,
        /** Its writer dies right after the commit. */
        ORPHANED
    }

    /**
     * One transaction.
     *
     * @param workMillis how long it takes after its changes
     * @param commitMillis an extra delay between the preparations and the commit
     */
    record Transaction(Caching.Changed changed, long workMillis, long commitMillis, End end) {}

    private final SplittableRandom random;
    private int loads;

    /** @param number of the thread, another one for each */
    DatabaseWorkload(long seed, int number) {
        this.random = new SplittableRandom(seed * 1_009 + number);
    }

    /** What the drill does, in words for its report. */
    static List<String> description() {
        return List.of(
                Items.COUNT + " rows for each cache; every second read or write is of one of " + HOT,
                PODS + " pods, which are JVMs; in each, every cache has a client of its own, " + READERS
                        + " readers and " + WRITERS + " writers on a HikariCP pool of " + CONNECTIONS + " connections",
                "the same writers run without a cache, too; a writer repeats a transaction that fails",
                READS_PER_SECOND + " reads per second and reader; 1 in 20 gets up to " + TOGETHER + " rows at once",
                RUSH + " times as many reads and no writes in a pod around a cut of the other from Redis",
                TRANSACTIONS_PER_SECOND
                        + " transaction per second and writer, which takes up to 8 ms, 1 in 20 up to 150 ms;"
                        + " 1 in 5 changes several rows, 1 in 50 changes " + MANY + ", 1 in 50 clears the whole cache",
                "1 in 5 commits comes up to 8 ms late; 1 in 25 writers loses the connection before the commit, and 1 in 25"
                        + " dies right after it",
                "1 in 20 loads takes up to 30 ms longer, 1 in " + SLOW_LOAD + " from 1.1 to 2 s",
                DELETIONS_PER_SECOND + " keys per second are deleted by somebody else",
                "all go on for " + CALM.toSeconds()
                        + " s after the last fault; figures \"outside of faults\" are of that time");
    }

    int row() {
        return random.nextBoolean() ? random.nextInt(HOT) : random.nextInt(Items.COUNT);
    }

    /** The rows to read at once: usually one. They are all of one {@link CacheKind}. */
    List<Integer> rowsToRead() {
        if (random.nextInt(20) != 0) {
            return List.of(row());
        }
        List<Integer> rows = rows(TOGETHER);
        return CacheKind.of(rows.get(random.nextInt(TOGETHER))).among(rows);
    }

    /** The rows are sorted, so that transactions cannot deadlock. */
    private List<Integer> rows(int count) {
        TreeSet<Integer> rows = new TreeSet<>();
        while (rows.size() < count) {
            rows.add(row());
        }
        return List.copyOf(rows);
    }

    Transaction transaction() {
        int size = random.nextInt(50);
        List<Integer> rows = rows(size == 0 ? MANY : size <= 10 ? 2 + random.nextInt(2) : 1);
        boolean all = random.nextInt(50) == 0;
        long work = random.nextInt(20) == 0 ? 50 + random.nextInt(100) : random.nextInt(9);
        long commit = random.nextInt(5) == 0 ? random.nextInt(9) : 0;
        int fate = random.nextInt(25);
        End end = fate == 0 ? End.LOST : fate == 1 ? End.ORPHANED : End.DONE;
        return new Transaction(new Caching.Changed(rows, all), work, commit, end);
    }

    /** The extra delay of a load after it has read its row. Several threads may call this. */
    synchronized long loadMillis() {
        loads++;
        if (loads % SLOW_LOAD == SLOW_LOAD / 2) {
            return 1_100L + random.nextInt(900);
        }
        return random.nextInt(20) == 0 ? 1 + random.nextInt(30) : 0;
    }

    /** The delay between the start of a Redis fault and the start of a database fault. */
    long faultMillis() {
        return random.nextInt(2_000);
    }

    /** How long a fault of a pod lasts. */
    Duration podFault() {
        return Duration.ofMillis(2_000L + random.nextInt(2_000));
    }

    /** The time between two faults of pods. */
    Duration podPause() {
        return Duration.ofMillis(2_500L + random.nextInt(3_000));
    }

    int cache(int caches) {
        return random.nextInt(caches);
    }
}
