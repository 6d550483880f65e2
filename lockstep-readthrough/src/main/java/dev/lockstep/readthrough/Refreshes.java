package dev.lockstep.readthrough;

import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Loads values anew before they expire, while everybody still gets those that are there. {@link Reading} says how.
 *
 * <p>What cannot be refreshed now stays as it is: a hit asks for it again once {@link CacheSpec#longestLoad} is over, and else it
 * expires as any value.
 */
final class Refreshes<K, V> {

    private static final Logger log = LoggerFactory.getLogger(Refreshes.class);

    /** They take connections out of the application's pool, which needs most of them for itself. */
    private static final int THREADS = 4;

    private static final int MOST_WAITING = 1_000;

    private final Parts<K, V> parts;
    private final Executor threads;
    private final Set<K> underWay = ConcurrentHashMap.newKeySet();
    final LongAdder count = new LongAdder();

    Refreshes(Parts<K, V> parts, Executor threads) {
        this.parts = parts;
        this.threads = threads;
    }

    /** Threads for all caches of a database. They end when they have had nothing to do for a while. */
    static ThreadPoolExecutor threads() {
        ThreadPoolExecutor threads = new ThreadPoolExecutor(
                THREADS, THREADS, 10, TimeUnit.SECONDS, new ArrayBlockingQueue<>(MOST_WAITING), task -> {
                    Thread thread = new Thread(task, "lockstep-refresh");
                    thread.setDaemon(true);
                    return thread;
                });
        threads.allowCoreThreadTimeOut(true);
        return threads;
    }

    /** A value was shown that is to be refreshed from then on. Does not wait. */
    void shown(K key, long dueAt) {
        if (dueAt > now() || parts.spec().aheadMillis() == 0 || !underWay.add(key)) {
            return;
        }
        try {
            threads.execute(() -> {
                try {
                    refresh(key);
                } catch (RuntimeException e) {
                    log.debug("A value of {} was not refreshed", parts.cells(), e); // who misses it will be told
                } finally {
                    underWay.remove(key);
                }
            });
        } catch (RejectedExecutionException e) {
            underWay.remove(key); // too much to do, or closed
        }
    }

    private void refresh(K key) {
        Cell cell = parts.cells().of(key);
        Cell name = parts.cells().nameOf(cell);
        Reading reading = mark(cell, name);
        if (reading == null || reading.next() != Reading.Step.LOAD) {
            return;
        }
        Loads.Loaded<String> loaded =
                parts.loads().load(key, parts.sources().clock().getAsLong());
        if (!loaded.mayBeKept()) {
            return;
        }
        V value = Payload.value(loaded.payload(), parts.spec().codec());
        Life life = Life.of(
                Payload.stamped(loaded.payload(), KeyText.of(key).stamp(), value), parts.spec(), parts.sources());
        reading = reading.told(life.payload());
        if (life.millis() > 0) {
            parts.texts()
                    .replace(cell.key(), reading.expected(), reading.text(), life.millis())
                    .toCompletableFuture()
                    .join();
        } else {
            parts.texts().remove(cell.key(), String.valueOf(reading.expected()));
        }
        count.increment();
    }

    /** Looks what is there now, and puts the mark into it if that is still due; null if there is nothing to refresh. */
    private @Nullable Reading mark(Cell cell, Cell name) {
        GateState gate = parts.gate().now();
        if (gate == null) {
            return null;
        }
        Reading begun = Reading.of(
                gate, cell.slot(), name.slot(), parts.sources().words().get());
        Reading reading = parts.texts().glance(begun, cell, name);
        if (reading == null
                || reading.next() != Reading.Step.SHOW
                || Payload.dueAt(String.valueOf(reading.payload())) > now()) {
            return null;
        }
        reading = reading.refresh(now() + parts.spec().longestLoadMillis());
        return reading.told(parts.texts()
                .exchange(cell.key(), String.valueOf(reading.expected()), reading.text())
                .toCompletableFuture()
                .join());
    }

    private long now() {
        return parts.sources().date().getAsLong();
    }
}
