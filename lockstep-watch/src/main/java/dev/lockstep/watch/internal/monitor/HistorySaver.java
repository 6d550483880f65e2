package dev.lockstep.watch.internal.monitor;

import dev.lockstep.watch.internal.io.Threads;
import dev.lockstep.watch.internal.monitor.HistoryStore.Stored;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Supplier;

/**
 * Saves each deployment's monitoring history every five minutes, and at once after a new event or finding. It writes on its own thread,
 * because a disk may be slow.
 */
public final class HistorySaver implements AutoCloseable {

    private static final long INTERVAL_MILLIS = 300_000;
    private static final long SHUTDOWN_TIMEOUT_SECONDS = 10;

    private record LastSave(Object changeToken, long atMillis) {}

    private final HistoryStore store;
    private final ExecutorService executor = Executors.newSingleThreadExecutor(Threads.daemonFactory("lockstep-saver"));
    private final Map<String, LastSave> lastSaveByName = new HashMap<>();
    private final Map<String, Supplier<Stored>> contents = new HashMap<>();
    private final Map<String, Supplier<Stored>> pendingByName = new ConcurrentHashMap<>();

    public HistorySaver(HistoryStore store) {
        this.store = store;
    }

    /** @param changeToken triggers an immediate save if it differs from the previous one */
    public void saveIfDue(String name, Object changeToken, Supplier<Stored> content, long nowMillis) {
        contents.put(name, content);
        LastSave last = lastSaveByName.get(name);
        if (last == null
                || !last.changeToken.equals(changeToken)
                || Math.abs(nowMillis - last.atMillis) >= INTERVAL_MILLIS) {
            lastSaveByName.put(name, new LastSave(changeToken, nowMillis));
            save(name, content);
        }
    }

    private void save(String name, Supplier<Stored> content) {
        if (pendingByName.put(name, content) == null) {
            executor.execute(() -> {
                Supplier<Stored> latest = pendingByName.remove(name);
                if (latest != null) {
                    store.save(name, latest.get());
                }
            });
        }
    }

    /** Writes all histories a last time. */
    @Override
    public void close() {
        contents.forEach(this::save);
        executor.shutdown();
        Threads.awaitTermination(executor, SHUTDOWN_TIMEOUT_SECONDS);
    }
}
