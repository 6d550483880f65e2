package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.database.CacheHistory.FinalRowState;
import dev.lockstep.drill.internal.database.CacheHistory.Read;
import dev.lockstep.drill.internal.database.CacheHistory.Sample;
import dev.lockstep.drill.internal.database.CacheRun.PodHistory;
import dev.lockstep.drill.internal.database.CacheRun.Status;
import dev.lockstep.drill.internal.faults.CallCount;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.Pod;
import dev.lockstep.drill.internal.faults.PodMain;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Controls the pods of a database drill, and aggregates their results. Lambdas passed to a pod run in that JVM.
 *
 * <p>Not thread-safe, except for {@code wakeWorkers}.
 */
final class Pods implements DrillRunner.Resource {

    /**
     * The number of an extra pod that only reads the database's replication log to invalidate the cache. Only this pod may be killed,
     * because the other pods hold the recorded reads and writes.
     */
    static final int FOLLOWER_POD = DatabaseWorkload.PODS + 1;

    /** A small JVM suffices, because the threads of a pod mostly wait. */
    private static final String[] SMALL_JVM_OPTIONS = {"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xms32m"};

    /** The cache hits that each pod needs for a conclusive result. A pod that rarely hits the cache can hardly show stale reads. */
    private static final int MIN_HITS_PER_POD = 200;

    private final List<CacheUnderTest> caches;
    private final List<Pod<CacheProgram, Status>> pods = new ArrayList<>();
    private final List<List<Sample>> samples = new ArrayList<>();
    private @Nullable Pod<CacheProgram, Status> follower;
    /** By pod, and then by cache. */
    private List<List<PodHistory>> histories = List.of();

    Pods(List<CacheUnderTest> caches) {
        this.caches = caches;

        caches.forEach(_ -> samples.add(new ArrayList<>()));
    }

    /** Starts the processes, and returns when each has connected its caches and warmed them up. */
    void connect(DrillDatabase database, String redisUri, long seed, boolean hasFollower) throws InterruptedException {
        List<Path> jars = database.extraPodJars();
        for (int number = 1; number <= DatabaseWorkload.PODS; number++) {
            pods.add(new Pod<>(number, CacheProgram.class, jars, SMALL_JVM_OPTIONS));
        }
        if (hasFollower) { // start it first, because only two pods read the log at a time
            follower = new Pod<>(FOLLOWER_POD, CacheProgram.class, jars, SMALL_JVM_OPTIONS);
            CacheProgram.Setup setup = database.podSetup(FOLLOWER_POD, seed, redisUri);
            Pod.await(follower.execute(program -> program.connect(setup)));
            Pod.await(follower.execute(CacheProgram::awaitFollowing));
        }
        List<CompletableFuture<Boolean>> connected = new ArrayList<>();
        for (Pod<CacheProgram, Status> pod : pods) {
            CacheProgram.Setup setup = database.podSetup(pod.number(), seed, redisUri);
            connected.add(pod.execute(program -> program.connect(setup)));
        }
        await(connected);
    }

    /** Starts the readers and writers, given the zero of the drill's clock and a hash tag for each shard. */
    void start(long originNanos, List<String> tags) throws InterruptedException {
        await(executeOnAll(program -> program.start(originNanos, tags)));
    }

    void killFollower() {
        if (follower != null) {
            follower.close();
        }
    }

    /** Makes all readers and writers call at once, regardless of their rate limit. Does not wait. */
    void wakeWorkers() {
        var _ = executeOnAll(CacheProgram::wakeWorkers);
    }

    /** Starts a read burst (more reads, no writes) in all pods but the given one. Does not wait. */
    void startReadBurstExcept(int pod) {
        executeExcept(pod, CacheProgram::startReadBurst);
    }

    void endReadBurstExcept(int pod) {
        executeExcept(pod, CacheProgram::endReadBurst);
    }

    private void executeExcept(int pod, PodMain.Command<CacheProgram> command) {
        for (Pod<CacheProgram, Status> other : pods) {
            if (other.number() != pod) {
                var _ = other.execute(command);
            }
        }
    }

    void duringReadBurstExcept(int pod, Runnable action) {
        startReadBurstExcept(pod);
        try {
            action.run();
        } finally {
            endReadBurstExcept(pod);
        }
    }

    /** Ends the readers and writers, reads each row once more, and fetches all records. */
    void finish() throws InterruptedException {
        await(executeOnAll(CacheProgram::stopAndDrain));
        histories = await(pods.stream()
                .map(pod -> pod.submit(CacheProgram::collectHistories))
                .toList());
    }

    private List<CompletableFuture<Boolean>> executeOnAll(PodMain.Command<CacheProgram> command) {
        return pods.stream().map(pod -> pod.execute(command)).toList();
    }

    private static <T> List<T> await(List<CompletableFuture<T>> replies) throws InterruptedException {
        List<T> values = new ArrayList<>();
        for (CompletableFuture<T> reply : replies) {
            values.add(Pod.await(reply));
        }
        return values;
    }

    /** @param number from 1 */
    Pod<CacheProgram, Status> get(int number) {
        return pods.get(number - 1);
    }

    /** The indexes of Lockstep's caches, without the conventional caches that run for comparison. */
    IntStream lockstepCaches() {
        return IntStream.range(0, caches.size())
                .filter(cache -> !caches.get(cache).isControl());
    }

    private Stream<Status> status(int cache) {
        return pods.stream().map(pod -> pod.status().get(cache));
    }

    private long sum(int cache, ToLongFunction<Status> counter) {
        return status(cache).mapToLong(counter).sum();
    }

    private CacheAdapter.Counts counts(int cache) {
        return status(cache).map(Status::counts).reduce(CacheAdapter.Counts.NONE, CacheAdapter.Counts::plus);
    }

    /** How many calls of the first cache have been answered until now. */
    long successfulCalls() {
        return sum(0, Status::calls);
    }

    /** Records each cache's running totals of reads and hits. Call this several times a second. */
    void sample(long nowNanos) {
        for (int cache = 0; cache < caches.size(); cache++) {
            samples.get(cache).add(new Sample(nowNanos, sum(cache, Status::reads), counts(cache)));
        }
    }

    /** The calls of each cache until now. */
    List<CallCount> calls() {
        List<CallCount> all = new ArrayList<>();
        for (int cache = 0; cache < caches.size(); cache++) {
            // The 0 is the number of writes that replicas did not confirm, which does not apply to caches.
            all.add(new CallCount(caches.get(cache).name(), sum(cache, Status::calls), sum(cache, Status::failed), 0));
        }
        return all;
    }

    /** How many transactions each writer has finished. */
    List<Long> completedTransactions(int cache) {
        return status(cache).flatMap(status -> status.finished().stream()).toList();
    }

    /** The transaction times of each writer. Valid only after {@link #finish}. */
    List<RecoveryChecker.WriterTimeline> writerTimelines(int cache) {
        return mergeRecords(cache, PodHistory::writerTimelines);
    }

    /**
     * Merges all pods' records for one cache. Valid only after {@link #finish}.
     *
     * @param stored the final version of each row in the database
     */
    CacheHistory history(int cache, Map<Integer, RowVersion> stored) {
        List<Read> finalReads = mergeRecords(cache, PodHistory::finalReads);
        Map<Integer, FinalRowState> finalStates = new HashMap<>();
        stored.forEach((row, version) -> {
            List<Read> reads =
                    finalReads.stream().filter(read -> read.row() == row).toList();
            if (!reads.isEmpty()) {
                finalStates.put(row, new FinalRowState(reads, version));
            }
        });
        return new CacheHistory(
                mergeRecords(cache, PodHistory::reads),
                mergeRecords(cache, PodHistory::commits),
                finalStates,
                mergeRecords(cache, PodHistory::failures),
                mergeRecords(cache, PodHistory::overheads),
                samples.get(cache),
                mergeRecords(cache, PodHistory::invalidationGaps));
    }

    private <T> List<T> mergeRecords(int cache, Function<PodHistory, List<T>> records) {
        return histories.stream()
                .flatMap(pod -> records.apply(pod.get(cache)).stream())
                .toList();
    }

    /** Why the cache's records are insufficient for a verdict; null if they suffice. Valid only after {@link #finish}. */
    @Nullable
    String inconclusiveReason(int cache) {
        for (List<PodHistory> pod : histories) {
            if (pod.get(cache).inconclusiveReason() != null) {
                return pod.get(cache).inconclusiveReason();
            }
        }
        long minHits = status(cache).mapToLong(pod -> pod.counts().hits()).min().orElse(0);
        if (minHits < MIN_HITS_PER_POD) {
            return "An application process had only " + minHits + (minHits == 1 ? " cache hit" : " cache hits")
                    + "; a verdict requires at least " + MIN_HITS_PER_POD + " in each process";
        }
        CacheAdapter.Counts counts = counts(cache);
        if (!caches.get(cache).isControl() && (counts.nearHits() == 0 || counts.refreshes() == 0)) {
            return counts.nearHits() == 0
                    ? "Cannot check the near cache: it served no reads"
                    : "Cannot check refresh-ahead: no value was refreshed";
        }
        return null;
    }

    @Override
    public void close() {
        killFollower();
        pods.forEach(Pod::close);
    }
}
