package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.database.CacheHistory.AtRest;
import dev.lockstep.drill.internal.database.CacheHistory.Read;
import dev.lockstep.drill.internal.database.CacheHistory.Sample;
import dev.lockstep.drill.internal.database.CacheRun.Log;
import dev.lockstep.drill.internal.database.CacheRun.Status;
import dev.lockstep.drill.internal.faults.CallCount;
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
 * The pods of a database drill together. Each runs every cache; this class adds up their parts. Caches go by their number, and the last
 * number is that of the writers without a cache. Not thread-safe, except for {@link #hurry}.
 */
final class Pods implements AutoCloseable {
    /** The pod that runs the older release, if there is one. It starts first, as in a rolling upgrade. */
    static final int OLDER = 1;

    /** The pod that only follows the log, since the records of one that reads or writes must outlive the drill. */
    static final int FOLLOWER = DatabaseWorkload.PODS + 1;

    /** The threads of a pod mostly wait. */
    private static final String[] SMALL_JVM = {"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xms32m"};

    /** A pod with fewer hits proves nothing, even if the other has many. */
    private static final int FEWEST_HITS = 200;

    private final List<CachedSubject> subjects;
    private final boolean hasOlder;
    private final List<Pod<CacheProgram, Status>> pods = new ArrayList<>();
    private final List<List<Sample>> samples = new ArrayList<>();
    private @Nullable Pod<CacheProgram, Status> follower;
    /** By pod, and then by cache. */
    private List<List<Log>> logs = List.of();

    Pods(List<CachedSubject> subjects, boolean hasOlder) {
        this.subjects = subjects;
        this.hasOlder = hasOlder;
        subjects.forEach(subject -> samples.add(new ArrayList<>()));
    }

    /** Starts the processes, and returns when each has connected its caches and warmed them up. */
    void connect(DrillDatabase database, String redis, long seed, boolean hasFollower) throws InterruptedException {
        List<Path> jars = database.jarsOfPods();
        for (int number = 1; number <= DatabaseWorkload.PODS; number++) {
            pods.add(new Pod<>(number, CacheProgram.class, jars, SMALL_JVM));
        }
        if (hasFollower) { // first, so that it is one of the two that follow
            follower = new Pod<>(FOLLOWER, CacheProgram.class, jars, SMALL_JVM);
            CacheProgram.Setup setup = database.setupOf(FOLLOWER, seed, redis);
            Pod.await(follower.command(program -> program.connect(setup)));
            Pod.await(follower.command(CacheProgram::awaitFollowing));
        }
        List<CompletableFuture<Boolean>> connected = new ArrayList<>();
        for (Pod<CacheProgram, Status> pod : pods) {
            CacheProgram.Setup setup = database.setupOf(pod.number(), seed, redis);
            connected.add(pod.command(program -> program.connect(setup)));
            if (isOlder(pod)) {
                await(connected);
            }
        }
        await(connected);
    }

    /** As {@link CacheProgram#start}. */
    void start(long origin, List<String> tags) throws InterruptedException {
        await(commandAll(program -> program.start(origin, tags)));
    }

    void killFollower() {
        if (follower != null) {
            follower.close();
        }
    }

    /** As {@link CacheRun#hurry}. Does not wait. */
    void hurry() {
        var unused = commandAll(CacheProgram::hurry);
    }

    /** As {@link CacheRun#rush}, in all pods but one. Does not wait. */
    void rushBeside(int pod, boolean now) {
        for (Pod<CacheProgram, Status> other : pods) {
            if (other.number() != pod) {
                var unused = other.command(program -> program.rush(now));
            }
        }
    }

    /** Ends the readers and writers, reads each row once more, and fetches all records. */
    void finish() throws InterruptedException {
        await(commandAll(CacheProgram::settle));
        logs = await(pods.stream().map(pod -> pod.order(CacheProgram::logs)).toList());
    }

    private List<CompletableFuture<Boolean>> commandAll(PodMain.Command<CacheProgram> command) {
        return pods.stream().map(pod -> pod.command(command)).toList();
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

    /** The numbers of Lockstep's caches. */
    IntStream lockstepCaches() {
        return IntStream.range(0, subjects.size())
                .filter(cache -> !subjects.get(cache).isControl());
    }

    private boolean isOlder(Pod<CacheProgram, Status> pod) {
        return hasOlder && pod.number() == OLDER;
    }

    private Stream<Status> status(int cache) {
        return pods.stream().map(pod -> pod.status().get(cache));
    }

    private long sum(int cache, ToLongFunction<Status> figure) {
        return status(cache).mapToLong(figure).sum();
    }

    private Caching.Counts counts(int cache) {
        return status(cache).map(Status::counts).reduce(Caching.Counts.NONE, Caching.Counts::plus);
    }

    /** How many calls of the first cache have been answered until now. */
    long answered() {
        return sum(0, Status::calls);
    }

    /** Call this several times a second. */
    void sample(long now) {
        for (int cache = 0; cache < subjects.size(); cache++) {
            samples.get(cache).add(new Sample(now, sum(cache, Status::reads), counts(cache)));
        }
    }

    /** The calls of each cache until now. */
    List<CallCount> calls() {
        List<CallCount> all = new ArrayList<>();
        for (int cache = 0; cache < subjects.size(); cache++) {
            all.add(new CallCount(
                    subjects.get(cache).name(), sum(cache, Status::calls), sum(cache, Status::failed), 0));
        }
        return all;
    }

    /** The pods whose writers the drill waits for and measures. */
    private Stream<Pod<CacheProgram, Status>> judged(int cache) {
        return pods.stream().filter(pod -> cache == subjects.size() || !isOlder(pod));
    }

    /** How many transactions each writer of this release has finished. */
    List<Long> finished(int cache) {
        return judged(cache)
                .flatMap(pod -> pod.status().get(cache).finished().stream())
                .toList();
    }

    /** What each writer of this release did. Only after {@link #finish}, as are the next two. */
    List<RecoveryChecker.Work> work(int cache) {
        return judged(cache)
                .flatMap(pod -> logs.get(pod.number() - 1).get(cache).work().stream())
                .toList();
    }

    /** @param stored what the database has for each row */
    CacheHistory history(int cache, Map<Integer, RowVersion> stored) {
        List<Read> last = all(cache, Log::rest);
        Map<Integer, AtRest> rest = new HashMap<>();
        stored.forEach((row, version) -> {
            List<Read> reads = last.stream().filter(read -> read.row() == row).toList();
            if (!reads.isEmpty()) {
                rest.put(row, new AtRest(reads, version));
            }
        });
        return new CacheHistory(
                all(cache, Log::reads),
                all(cache, Log::commits),
                rest,
                all(cache, Log::failures),
                all(cache, Log::parts),
                samples.get(cache),
                all(cache, Log::lapses));
    }

    private <T> List<T> all(int cache, Function<Log, List<T>> part) {
        return logs.stream().flatMap(pod -> part.apply(pod.get(cache)).stream()).toList();
    }

    /** Why the history cannot prove that the cache was correct; null if it can. */
    @Nullable
    String problem(int cache) {
        for (List<Log> pod : logs) {
            if (pod.get(cache).problem() != null) {
                return pod.get(cache).problem();
            }
        }
        long fewest = status(cache).mapToLong(pod -> pod.counts().hits()).min().orElse(0);
        if (fewest < FEWEST_HITS) {
            return "Redis answered only " + fewest + " reads of one pod; " + FEWEST_HITS + " are needed";
        }
        Caching.Counts counts = counts(cache);
        if (!subjects.get(cache).isControl() && (counts.nearHits() == 0 || counts.refreshes() == 0)) {
            return "No near cache answered a read, or no value was refreshed";
        }
        return null;
    }

    @Override
    public void close() {
        killFollower();
        pods.forEach(Pod::close);
    }
}
