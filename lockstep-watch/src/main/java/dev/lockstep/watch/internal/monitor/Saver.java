package dev.lockstep.watch.internal.monitor;

import dev.lockstep.watch.internal.io.Threads;
import dev.lockstep.watch.internal.monitor.HistoryStore.Stored;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Supplier;

/** Writes each history every five minutes, and at once after a new event or finding. It has a thread, because a disk may be slow. */
public final class Saver implements AutoCloseable {

    private static final long EVERY_MILLIS = 300_000;
    private static final long SECONDS_TO_END = 10;

    private record Last(Object news, long at) {}

    private final HistoryStore store;
    private final ExecutorService thread = Executors.newSingleThreadExecutor(Threads.named("lockstep-saver"));
    private final Map<String, Last> saved = new HashMap<>();
    private final Map<String, Supplier<Stored>> contents = new HashMap<>();
    private final Map<String, Supplier<Stored>> waiting = new ConcurrentHashMap<>();

    public Saver(HistoryStore store) {
        this.store = store;
    }

    /** @param news differs from the value before if the content must not wait */
    public void offer(String name, Object news, Supplier<Stored> content, long now) {
        contents.put(name, content);
        Last last = saved.get(name);
        if (last == null || !last.news.equals(news) || Math.abs(now - last.at) >= EVERY_MILLIS) {
            saved.put(name, new Last(news, now));
            save(name, content);
        }
    }

    private void save(String name, Supplier<Stored> content) {
        if (waiting.put(name, content) == null) {
            thread.execute(() -> {
                Supplier<Stored> latest = waiting.remove(name);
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
        thread.shutdown();
        Threads.awaitEnd(thread, SECONDS_TO_END);
    }
}
