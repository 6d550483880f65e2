package dev.lockstep.drill;

import io.lettuce.core.KeyValue;
import io.lettuce.core.RedisException;
import io.lettuce.core.SetArgs;
import io.lettuce.core.resource.ClientResources;
import java.sql.Connection;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * The controls: cache-aside with plain Lettuce, as most applications have it. GET, else load and SETEX. After the commit a DEL,
 * repeated until it was answered; or twice, with another one before the commit.
 */
final class UsualCaching implements Caching {
    static final Duration TIMEOUT = Duration.ofSeconds(1);
    static final long SECOND_DELETION_MILLIS = 500;

    private static final long EXPIRY_SECONDS = 600;
    private static final long PAUSE_MILLIS = 20;
    private static final long LONGEST_END_SECONDS = 60;

    private final Place place;
    private final boolean twice;
    private final ClientResources resources = ClientResources.create();
    private final LettuceLines lines;
    private final LongAdder hits = new LongAdder();
    private final ScheduledExecutorService later = Executors.newScheduledThreadPool(4, task -> {
        Thread thread = new Thread(task, "drill-second-deletion");
        thread.setDaemon(true);
        return thread;
    });

    /** @param twice whether to delete before the commit, after it, and once more some time later */
    UsualCaching(Place place, boolean twice) {
        this.place = place;
        this.twice = twice;
        try {
            this.lines = LettuceLines.open(place.redis(), TIMEOUT, resources);
        } catch (RuntimeException e) {
            shutdown();
            throw e;
        }
    }

    private String key(int row) {
        return place.name() + ":" + row;
    }

    private String[] keys(List<Integer> rows) {
        return rows.stream().map(this::key).toArray(String[]::new);
    }

    @Override
    public @Nullable String get(int row) throws Exception {
        String value;
        try {
            value = lines.primary().get(key(row));
        } catch (RedisException | CancellationException e) {
            return load(row);
        }
        if (value != null) {
            hits.increment();
            return value;
        }
        return filled(row);
    }

    @Override
    public Map<Integer, String> getAll(List<Integer> rows) throws Exception {
        Map<Integer, String> found = new HashMap<>();
        List<KeyValue<String, String>> values;
        try {
            values = lines.primary().mget(keys(rows));
        } catch (RedisException | CancellationException e) {
            values = List.of();
        }
        for (int i = 0; i < rows.size(); i++) {
            boolean hit = i < values.size() && values.get(i).hasValue();
            String value = hit ? values.get(i).getValue() : filled(rows.get(i));
            if (hit) {
                hits.increment();
            }
            if (value != null) {
                found.put(rows.get(i), value);
            }
        }
        return found;
    }

    private @Nullable String load(int row) throws Exception {
        try (Connection connection = place.pool().getConnection()) {
            return place.loader().load(connection, row);
        }
    }

    private @Nullable String filled(int row) throws Exception {
        String value = load(row);
        if (value != null) {
            try {
                lines.primary().set(key(row), value, SetArgs.Builder.ex(EXPIRY_SECONDS));
            } catch (RedisException | CancellationException e) {
                // Then the next one fills it.
            }
        }
        return value;
    }

    @Override
    public void beforeCommit(Connection transaction, Changed changed) throws Exception {
        if (twice) {
            delete(changed);
        }
    }

    @Override
    public void afterCommit(Changed changed) throws Exception {
        delete(changed);
        if (twice) {
            var unused = later.schedule(
                    () -> {
                        delete(changed);
                        return changed;
                    },
                    SECOND_DELETION_MILLIS,
                    TimeUnit.MILLISECONDS);
        }
    }

    private void delete(Changed changed) throws InterruptedException {
        while (true) {
            try {
                lines.primary().del(keys(changed.evicted()));
                return;
            } catch (RedisException | CancellationException e) {
                TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
            }
        }
    }

    @Override
    public long hits() {
        return hits.sum();
    }

    @Override
    public void settle() throws InterruptedException {
        later.shutdown();
        later.awaitTermination(LONGEST_END_SECONDS, TimeUnit.SECONDS);
    }

    @Override
    public void close() {
        later.shutdownNow();
        lines.end().run();
        shutdown();
    }

    private void shutdown() {
        // A cluster client may be looking at the topology at this moment, and would complain.
        resources.shutdown(200, 2_000, TimeUnit.MILLISECONDS).awaitUninterruptibly(5, TimeUnit.SECONDS);
    }
}
