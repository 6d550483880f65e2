package dev.lockstep.drill;

import static dev.lockstep.drill.Reflection.call;

import dev.lockstep.client.Lockstep;
import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.Loader;
import dev.lockstep.readthrough.ValueCodec;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A process that a rolling upgrade has not replaced yet: {@link LockstepCaching} with the classes of an older release. */
final class OlderCaching implements Caching {
    private final Agreement agreement;
    private final Object redis;
    private final Object database;
    private final Object cache;

    OlderCaching(OlderRelease release, ProcessSetup setup, Agreement agreement) throws Exception {
        this.agreement = agreement;
        redis = call(release.its(Lockstep.class), "connect", setup.redis());
        try {
            // The cache's own connections bypass the pool. Otherwise 41eb44d's writers stall after a database fault.
            database = call(release.its(CachedDatabase.class), "of", redis, setup.pool(), setup.database());
            Object loader = Proxy.newProxyInstance(
                    release,
                    new Class<?>[] {release.its(Loader.class)},
                    (proxy, method, arguments) -> call(setup.loader(), method.getName(), arguments));
            Object spec = call(release.its(CacheSpec.class), "of", call(release.its(ValueCodec.class), "text"));
            Object level = call(release.its(Agreement.class), "valueOf", agreement.name());
            cache = call(database, "cache", setup.name(), loader, call(spec, "agreement", level));
        } catch (Exception e) {
            call(redis, "close");
            throw e;
        }
    }

    @Override
    public @Nullable String get(int row) throws Exception {
        return (String) call(cache, "get", row);
    }

    @Override
    @SuppressWarnings("unchecked")
    public Map<Integer, String> getAll(List<Integer> rows) throws Exception {
        return (Map<Integer, String>) call(cache, "getAll", rows);
    }

    @Override
    public void beforeCommit(Connection transaction, Changed changed) throws Exception {
        if (agreement == Agreement.SOON_EQUAL) {
            return;
        }
        if (changed.all()) {
            call(cache, "changingAll", transaction);
        } else {
            call(cache, "changing", transaction, changed.rows());
        }
    }

    @Override
    public void afterCommit(Changed changed) throws Exception {
        if (agreement == Agreement.SOON_EQUAL) {
            LockstepCaching.untilRedisTakes(
                    () -> changed.all() ? call(cache, "changedAll") : call(cache, "changed", changed.rows()));
        }
    }

    @Override
    public long hits() {
        try {
            return (Long) call(call(cache, "stats"), "hits");
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    public void close() {
        try {
            call(database, "close");
            call(redis, "close");
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }
}
