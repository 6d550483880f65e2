package dev.lockstep.drill;

import dev.lockstep.client.Lockstep;
import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.readthrough.ValueCodec;
import io.lettuce.core.RedisException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The cache under test: a {@link ReadThrough}, used as its documentation says. */
class LockstepCaching implements Caching {
    private static final long PAUSE_MILLIS = 20;

    private final Agreement agreement;
    private final Lockstep redis;
    private final CachedDatabase database;
    private final ReadThrough<Integer, String> cache;

    LockstepCaching(ProcessSetup setup, Agreement agreement) throws SQLException {
        this.agreement = agreement;
        redis = Lockstep.connect(setup.redis());
        boolean done = false;
        try {
            database = CachedDatabase.of(redis, setup.pool());
            cache = database.cache(setup.name(), setup.loader(), spec(agreement));
            done = true;
        } finally {
            if (!done) {
                redis.close();
            }
        }
    }

    static Caching connect(ProcessSetup setup, Agreement agreement) throws Exception {
        return setup.older() == null
                ? new LockstepCaching(setup, agreement)
                : new OlderCaching(setup.older(), setup, agreement);
    }

    static CacheSpec<String> spec(Agreement agreement) {
        return CacheSpec.of(ValueCodec.text()).agreement(agreement);
    }

    @Override
    public @Nullable String get(int row) {
        return cache.get(row);
    }

    @Override
    public Map<Integer, String> getAll(List<Integer> rows) {
        return cache.getAll(rows);
    }

    @Override
    public void beforeCommit(Connection transaction, Changed changed) throws Exception {
        if (agreement == Agreement.SOON_EQUAL) {
            return;
        }
        if (changed.all()) {
            cache.changingAll(transaction);
        } else {
            cache.changing(transaction, changed.rows());
        }
    }

    @Override
    public void afterCommit(Changed changed) throws Exception {
        if (agreement == Agreement.SOON_EQUAL) {
            untilRedisTakes(() -> {
                if (changed.all()) {
                    cache.changedAll();
                } else {
                    cache.changed(changed.rows());
                }
                return changed;
            });
        }
    }

    /** Repeats a notification until Redis accepts it, as an application would. */
    static void untilRedisTakes(Callable<?> change) throws Exception {
        while (true) {
            try {
                change.call();
                return;
            } catch (RedisException e) {
                TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
            }
        }
    }

    @Override
    public long hits() {
        return cache.stats().hits();
    }

    @Override
    public void close() {
        database.close();
        redis.close();
    }
}
