package dev.lockstep.drill;

import io.lettuce.core.RedisException;
import io.lettuce.core.resource.ClientResources;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Somebody else, who deletes keys of the caches at random: the memory is full, or an operator tidies up. */
final class Meddler implements AutoCloseable {
    private final ClientResources resources = ClientResources.create();
    private final LettuceLines lines;
    private final Thread thread;
    private volatile boolean stopped;

    /** @param prefixes with which the keys of each cache begin */
    Meddler(String redis, List<String> prefixes, DatabaseWorkload workload, LongSupplier clock) {
        try {
            lines = LettuceLines.open(redis, UsualCaching.TIMEOUT, resources);
        } catch (RuntimeException e) {
            shutdown();
            throw e;
        }
        thread = new Thread(
                () -> {
                    int perSecond = DatabaseWorkload.DELETIONS_PER_SECOND * prefixes.size();
                    Pace pace = new Pace(clock, perSecond, 0);
                    while (!stopped) {
                        pace.await();
                        delete(prefixes.get(workload.cache(prefixes.size())) + ":" + workload.row());
                    }
                },
                "drill-meddler");
        thread.setDaemon(true);
    }

    private void delete(String key) {
        try {
            lines.primary().del(key);
        } catch (RedisException | CancellationException e) {
            // Another one then.
        }
    }

    void start() {
        thread.start();
    }

    /** Returns when the deleting has stopped. */
    void stop() throws InterruptedException {
        stopped = true;
        thread.join();
    }

    @Override
    public void close() {
        stopped = true;
        lines.end().run();
        shutdown();
    }

    private void shutdown() {
        resources.shutdown(200, 2_000, TimeUnit.MILLISECONDS).awaitUninterruptibly(5, TimeUnit.SECONDS);
    }
}
