package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.LettuceConnections;
import io.lettuce.core.RedisException;
import io.lettuce.core.resource.ClientResources;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.function.LongSupplier;

/** Deletes random keys of the caches, as an eviction or an operator would. */
final class KeyDeleter implements AutoCloseable {
    private final LettuceConnections connections;
    private final Thread thread;
    private volatile boolean stopped;

    /** @param prefixes the key prefix of each cache */
    KeyDeleter(String redis, List<String> prefixes, DatabaseWorkload workload, LongSupplier clock) {
        connections = LettuceConnections.open(redis, UsualCaching.TIMEOUT, ClientResources.create());
        thread = Daemons.create("drill-meddler", () -> {
            int perSecond = DatabaseWorkload.DELETIONS_PER_SECOND * prefixes.size();
            CallPace pace = new CallPace(clock, perSecond, 0);
            while (!stopped) {
                pace.await();
                delete(CacheKind.key(prefixes.get(workload.cache(prefixes.size())), workload.row()));
            }
        });
    }

    private void delete(String key) {
        try {
            connections.primary().del(key);
        } catch (RedisException | CancellationException e) {
            // A missed deletion does not matter.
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
        connections.end().run();
    }
}
