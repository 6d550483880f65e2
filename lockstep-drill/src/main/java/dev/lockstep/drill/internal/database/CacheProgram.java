package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.faults.PodMain;
import dev.lockstep.drill.internal.faults.Waiter;
import io.lettuce.core.resource.ClientResources;
import java.io.Serializable;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/**
 * A simulated application instance in a database drill. It runs in a pod, and has one {@code CacheRun}, with reader and writer threads, for
 * each cache under test.
 *
 * <p>The drill calls these methods remotely, in this order: {@code connect}, {@code start}, {@code stopAndDrain}, {@code collectHistories}.
 */
final class CacheProgram implements PodMain.Program<CacheRun.Status> {

    /**
     * The configuration that the drill sends to a pod.
     *
     * @param pod its number, from 1
     * @param subjects the caches to run
     * @param redis the Redis URI
     * @param database the JDBC URL
     * @param log the JDBC URL for reading the database's replication log
     * @param driver the jar of the JDBC driver; null if that is on the class path
     */
    record Setup(
            int pod,
            long seed,
            List<CacheUnderTest> subjects,
            String redis,
            String database,
            String log,
            boolean isMysql,
            @Nullable String driver)
            implements Serializable {}

    private final RedisSockets sockets = new RedisSockets();
    private final List<CacheRun> runs = new CopyOnWriteArrayList<>();
    /** Null during the warm-up, in which the drill's clock stands still. */
    private volatile @Nullable Long originNanos;

    private long nowNanos() {
        Long startNanos = originNanos;
        return startNanos == null ? 0 : System.nanoTime() - startNanos; // all processes of a machine share that clock
    }

    void connect(Setup setup) throws Exception {
        if (setup.driver() != null) {
            DrillDatabase.registerDriver(Path.of(setup.driver()));
        }
        ClientResources resources =
                ClientResources.builder().nettyCustomizer(sockets).build();
        for (CacheUnderTest cache : setup.subjects()) {
            try {
                runs.add(new CacheRun(
                        cache, cache.table(runs.size(), setup.isMysql()), setup, resources, this::nowNanos));
            } catch (Exception e) {
                throw new IllegalStateException(
                        "Cannot start the cache \"" + cache.name() + "\": " + e.getMessage(), e);
            }
        }
    }

    /** Waits until this pod reads the database's replication log, from which it invalidates the first cache. */
    void awaitFollowing() throws InterruptedException {
        new Waiter(System::nanoTime)
                .await(
                        runs.getFirst()::isFollower,
                        Duration.ofMinutes(1),
                        "the application process is reading the database's change log");
    }

    /**
     * Starts the readers and writers.
     *
     * @param originNanos the time from which the drill's clock counts
     * @param tags a hash tag for each shard
     */
    void start(long originNanos, List<String> tags) throws Exception {
        this.originNanos = originNanos;
        for (CacheRun run : runs) {
            run.addGapProbes(tags);
        }
        runs.forEach(CacheRun::start);
    }

    /** The local ports of the connections to Redis. */
    Set<Integer> redisPorts() {
        return sockets.localPorts();
    }

    /** Makes all readers and writers call at once, without waiting for their rate limit. */
    void wakeWorkers() {
        runs.forEach(CacheRun::wakeWorkers);
    }

    void startReadBurst() {
        runs.forEach(CacheRun::startReadBurst);
    }

    void endReadBurst() {
        runs.forEach(CacheRun::endReadBurst);
    }

    /** Stops the readers and writers, and waits for their pending work. */
    void stopAndDrain() throws InterruptedException {
        runs.forEach(CacheRun::stop);
        for (CacheRun run : runs) {
            run.drain();
        }
    }

    @Override
    public List<CacheRun.Status> status() throws Exception {
        List<CacheRun.Status> all = new ArrayList<>();
        for (CacheRun run : runs) {
            all.add(run.status());
        }
        return all;
    }

    List<CacheRun.PodHistory> collectHistories() throws InterruptedException {
        List<CacheRun.PodHistory> all = new ArrayList<>();
        for (CacheRun run : runs) {
            all.add(run.collectHistory());
        }
        return all;
    }
}
