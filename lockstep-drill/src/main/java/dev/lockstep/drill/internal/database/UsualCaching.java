package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.LettuceConnections;
import io.lettuce.core.KeyValue;
import io.lettuce.core.RedisException;
import io.lettuce.core.SetArgs;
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

    private final ProcessSetup setup;
    private final boolean twice;
    private final LettuceConnections connections;
    private final LongAdder hits = new LongAdder();
    private final ScheduledExecutorService later =
            Executors.newScheduledThreadPool(4, task -> Daemons.create("drill-second-deletion", task));

    /** @param twice whether to delete before the commit, after it, and once more some time later */
    UsualCaching(ProcessSetup setup, boolean twice) {
        this.setup = setup;
        this.twice = twice;
        this.connections = LettuceConnections.open(setup.redis(), TIMEOUT, setup.resources());
    }

    private String key(int row) {
        return CacheKind.key(setup.name(), row);
    }

    private String[] keys(List<Integer> rows) {
        return rows.stream().map(this::key).toArray(String[]::new);
    }

    @Override
    public @Nullable String get(int row) throws Exception {
        String value;
        try {
            value = connections.primary().get(key(row));
        } catch (RedisException | CancellationException e) {
            return load(row);
        }
        if (value != null) {
            hits.increment();
            return value;
        }
        return loadAndStore(row);
    }

    @Override
    public Map<Integer, String> getAll(List<Integer> rows) throws Exception {
        Map<Integer, String> found = new HashMap<>();
        List<KeyValue<String, String>> values;
        try {
            values = connections.primary().mget(keys(rows));
        } catch (RedisException | CancellationException e) {
            values = List.of();
        }
        for (int i = 0; i < rows.size(); i++) {
            boolean hit = i < values.size() && values.get(i).hasValue();
            String value = hit ? values.get(i).getValue() : loadAndStore(rows.get(i));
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
        try (Connection connection = setup.pool().getConnection()) {
            return setup.loader().load(connection, row);
        }
    }

    private @Nullable String loadAndStore(int row) throws Exception {
        String value = load(row);
        if (value != null) {
            try {
                connections.primary().set(key(row), value, SetArgs.Builder.ex(EXPIRY_SECONDS));
            } catch (RedisException | CancellationException e) {
                // The next reader fills the key.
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
                connections.primary().del(keys(changed.evicted()));
                return;
            } catch (RedisException | CancellationException e) {
                TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
            }
        }
    }

    @Override
    public Counts counts() {
        return new Counts(hits.sum(), 0, 0);
    }

    @Override
    public void settle() throws InterruptedException {
        later.shutdown();
        later.awaitTermination(LONGEST_END_SECONDS, TimeUnit.SECONDS);
    }
}
