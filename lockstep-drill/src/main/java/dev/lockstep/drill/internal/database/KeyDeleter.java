package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.LettuceConnections;
import io.lettuce.core.RedisException;
import io.lettuce.core.resource.ClientResources;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.function.LongSupplier;

/** Deletes random keys of the caches, as an eviction or an operator would. */
final class KeyDeleter implements DrillRunner.Resource {
    private final LettuceConnections connections;
    private final Thread thread;
    private volatile boolean stopped;

    KeyDeleter(String redisUri, List<String> prefixes, DatabaseWorkload workload, LongSupplier nanoClock) {
        connections = LettuceConnections.open(redisUri, CacheAsideAdapter.TIMEOUT, ClientResources.create());
        thread = Daemons.create("drill-meddler", () -> {
            int perSecond = DatabaseWorkload.DELETIONS_PER_SECOND * prefixes.size();
            CallPacer pacer = new CallPacer(nanoClock, perSecond, 0);
            while (!stopped) {
                pacer.await();
                delete(CacheKind.key(prefixes.get(workload.nextCacheIndex(prefixes.size())), workload.nextRow()));
            }
        });
    }

    private void delete(String key) {
        try {
            connections.primary().del(key);
        } catch (RedisException | CancellationException _) {
            // A missed deletion does not matter.
        }
    }

    void start() {
        thread.start();
    }

    void stop() throws InterruptedException {
        stopped = true;
        thread.join();
    }

    @Override
    public void close() {
        stopped = true;
        connections.closeAction().run();
    }
}
