package dev.lockstep.drill.internal.database;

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
 * Conventional cache-aside with plain Lettuce, which a database drill runs for comparison. A read is a GET, followed on a miss by a load
 * and SETEX. A writer sends DEL after the commit, and retries until it succeeds. The "delayed double delete" variant also deletes before
 * the commit, and once more after a delay.
 */
final class CacheAsideAdapter implements CacheAdapter {
    static final Duration TIMEOUT = Duration.ofSeconds(1);
    static final long DELAYED_DELETE_MILLIS = 500;

    private static final long EXPIRY_SECONDS = 600;
    private static final long RETRY_DELAY_MILLIS = 20;
    private static final long DRAIN_TIMEOUT_SECONDS = 60;

    private final ProcessSetup setup;
    private final boolean doubleDelete;
    private final LettuceConnections connections;
    private final LongAdder hits = new LongAdder();
    private final ScheduledExecutorService scheduler = Executors.newScheduledThreadPool(
            4, Thread.ofPlatform().name("drill-second-deletion").daemon().factory());

    /** @param doubleDelete whether to delete before the commit, after it, and once more some time later */
    CacheAsideAdapter(ProcessSetup setup, boolean doubleDelete) {
        this.setup = setup;
        this.doubleDelete = doubleDelete;
        this.connections = LettuceConnections.open(setup.redisUri(), TIMEOUT, setup.resources());
    }

    private String key(int row) {
        return CacheKind.key(setup.keyPrefix(), row);
    }

    private String[] keys(List<Integer> rows) {
        return rows.stream().map(this::key).toArray(String[]::new);
    }

    @Override
    public @Nullable String get(int row) throws Exception {
        String value;
        try {
            value = connections.primary().get(key(row));
        } catch (RedisException | CancellationException _) {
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
        Map<Integer, String> valuesByRow = new HashMap<>();
        List<KeyValue<String, String>> values;
        try {
            values = connections.primary().mget(keys(rows));
        } catch (RedisException | CancellationException _) {
            values = List.of();
        }
        for (int i = 0; i < rows.size(); i++) {
            boolean hit = i < values.size() && values.get(i).hasValue();
            String value = hit ? values.get(i).getValue() : loadAndStore(rows.get(i));
            if (hit) {
                hits.increment();
            }
            if (value != null) {
                valuesByRow.put(rows.get(i), value);
            }
        }
        return valuesByRow;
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
            } catch (RedisException | CancellationException _) {
                // The next reader fills the key.
            }
        }
        return value;
    }

    @Override
    public void beforeCommit(Connection transaction, ChangedRows changed) throws Exception {
        if (doubleDelete) {
            delete(changed);
        }
    }

    @Override
    public void afterCommit(ChangedRows changed) throws Exception {
        delete(changed);
        if (doubleDelete) {
            var _ = scheduler.schedule(
                    () -> {
                        delete(changed);
                        return changed;
                    },
                    DELAYED_DELETE_MILLIS,
                    TimeUnit.MILLISECONDS);
        }
    }

    private void delete(ChangedRows changed) throws InterruptedException {
        while (true) {
            try {
                connections.primary().del(keys(changed.rowsToEvict()));
                return;
            } catch (RedisException | CancellationException _) {
                TimeUnit.MILLISECONDS.sleep(RETRY_DELAY_MILLIS);
            }
        }
    }

    @Override
    public Counts counts() {
        // This strategy has no near-cache hits and no refreshes.
        return new Counts(hits.sum(), 0, 0);
    }

    @Override
    public void drain() throws InterruptedException {
        scheduler.shutdown();
        scheduler.awaitTermination(DRAIN_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }
}
