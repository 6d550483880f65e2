package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.internal.format.KeyText;
import dev.lockstep.readthrough.internal.format.Payload;
import dev.lockstep.readthrough.internal.protocol.Gate;
import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.protocol.Reading;
import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.Cells;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import dev.lockstep.readthrough.internal.support.TimeAndRandom;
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
 * Reloads values before they expire, while readers still get the present ones. {@link Reading} says how.
 *
 * <p>A value that cannot be refreshed now stays. A hit tries again after {@link CacheSpec#longestLoad}; otherwise the value
 * expires as usual.
 */
public final class Refreshes<K, V> {

    private static final Logger log = LoggerFactory.getLogger(Refreshes.class);

    /** These threads take connections from the application's pool, which needs most of them for itself. */
    private static final int THREADS = 4;

    private static final int MOST_WAITING = 1_000;

    private final Cells cells;
    private final CacheConfig<V> spec;
    private final Gate gate;
    private final RedisEntries entries;
    private final Tripwires tripwires;
    private final Loads<K, V> loads;
    private final TimeAndRandom sources;
    private final Executor threads;
    private final Set<K> underWay = ConcurrentHashMap.newKeySet();
    public final LongAdder count = new LongAdder();

    public Refreshes(
            Cells cells,
            CacheConfig<V> spec,
            Gate gate,
            RedisEntries entries,
            Loads<K, V> loads,
            TimeAndRandom sources,
            Executor threads) {
        this.cells = cells;
        this.spec = spec;
        this.gate = gate;
        this.entries = entries;
        this.loads = loads;
        this.sources = sources;
        this.threads = threads;
        tripwires = new Tripwires(spec, entries);
    }

    /** Threads for all caches of a database. They end when they have had nothing to do for a while. */
    public static ThreadPoolExecutor threads() {
        ThreadPoolExecutor threads = new ThreadPoolExecutor(
                THREADS, THREADS, 10, TimeUnit.SECONDS, new ArrayBlockingQueue<>(MOST_WAITING), task -> {
                    Thread thread = new Thread(task, "lockstep-refresh");
                    thread.setDaemon(true);
                    return thread;
                });
        threads.allowCoreThreadTimeOut(true);
        return threads;
    }

    /** Starts a refresh after a hit, if the value is due. Does not wait. */
    public void shown(K key, long dueAt) {
        if (dueAt > now() || spec.aheadMillis() == 0 || !underWay.add(key)) {
            return;
        }
        try {
            threads.execute(() -> {
                try {
                    refresh(key);
                } catch (RuntimeException e) {
                    log.debug("A value of {} was not refreshed", cells, e); // a later miss reports it
                } finally {
                    underWay.remove(key);
                }
            });
        } catch (RejectedExecutionException e) {
            underWay.remove(key); // too much to do, or closed
        }
    }

    private void refresh(K key) {
        KeyText text = KeyText.of(key);
        Cell cell = cells.at(text);
        Cell name = cells.nameOf(cell);
        Reading reading = mark(cell, name);
        if (reading == null || reading.next() != Reading.Step.LOAD) {
            return;
        }
        Loads.Loaded<String> loaded = loads.load(key, sources.clock().getAsLong());
        if (!loaded.mayBeKept()) {
            return;
        }
        V value = Payload.value(loaded.payload(), spec.codec());
        ExpiringPayload life =
                ExpiringPayload.of(Payload.stamped(loaded.payload(), text.stamp(), value), spec, sources);
        reading = reading.after(life.payload());
        if (life.millis() > 0) {
            tripwires.extend(tripwires.of(cells, key, text), life.millis());
            entries.replace(cell.key(), reading.expected(), reading.text(), life.millis())
                    .toCompletableFuture()
                    .join();
        } else {
            entries.remove(cell.key(), String.valueOf(reading.expected()));
        }
        count.increment();
    }

    /** Reads the value again, and marks it if it is still due; null if there is nothing to refresh. */
    private @Nullable Reading mark(Cell cell, Cell name) {
        GateState state = gate.now();
        if (state == null) {
            return null;
        }
        Reading begun =
                Reading.of(state, cell.slot(), name.slot(), sources.words().get(), cells.naming());
        Reading reading = entries.glance(begun, cell, name);
        if (reading == null
                || reading.next() != Reading.Step.SHOW
                || Payload.dueAt(String.valueOf(reading.payload())) > now()) {
            return null;
        }
        reading = reading.refresh(now() + spec.longestLoadMillis());
        return reading.after(entries.exchange(cell.key(), String.valueOf(reading.expected()), reading.text())
                .toCompletableFuture()
                .join());
    }

    private long now() {
        return sources.date().getAsLong();
    }
}
