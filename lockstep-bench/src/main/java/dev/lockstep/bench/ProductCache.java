package dev.lockstep.bench;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.readthrough.ValueCodec;
import io.lettuce.core.SetArgs;
import io.lettuce.core.cluster.api.async.RedisClusterAsyncCommands;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import java.sql.SQLException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One benchmarked strategy for caching the rows of the {@link Products} table. */
record ProductCache(String name, Read read, Write write) {

    /** Reads a product's name. */
    interface Read {
        @Nullable
        String get(int id) throws SQLException;
    }

    /** Changes a product in the database, and does what the cache needs for that. */
    interface Write {
        void change(int id) throws SQLException;
    }

    /**
     * A Lockstep cache with the given consistency level. NEVER_OLDER (no stale reads) requires writers to announce a change inside their
     * transaction; otherwise they invalidate the key after the commit.
     */
    static ProductCache lockstep(CachedDatabase database, Products products, Agreement agreement) throws SQLException {
        ReadThrough<Integer, String> cache = database.cache(
                agreement.id(), products::load, CacheSpec.of(ValueCodec.text()).agreement(agreement));
        Write write = agreement == Agreement.NEVER_OLDER
                ? id -> products.change(id, transaction -> cache.changing(transaction, id))
                : id -> {
                    products.change(id, _ -> {});
                    cache.changed(List.of(id));
                };
        return new ProductCache("Lockstep, " + agreement.id(), cache::get, write);
    }

    /** A cache that is invalidated from the database's log, so writers do nothing for it. */
    static ProductCache followed(CachedDatabase database, Products products, String rules) throws SQLException {
        ReadThrough<Integer, String> cache = database.cache(
                rules, products::load, CacheSpec.of(ValueCodec.text()).follow(rules));
        return new ProductCache("Lockstep, follow=" + rules, cache::get, id -> products.change(id, _ -> {}));
    }

    static ProductCache none(Products products) {
        return new ProductCache("no cache", products::load, id -> products.change(id, _ -> {}));
    }

    /** Plain cache-aside: GET, else load and SET; DEL after the commit. It does not wait for the reply to SET. */
    static ProductCache cacheAside(
            String client,
            RedisClusterCommands<String, String> redis,
            RedisClusterAsyncCommands<String, String> async,
            Products products) {
        String prefix = client + ":";
        Read read = id -> {
            String cached = redis.get(prefix + id);
            if (cached != null) {
                return cached;
            }
            String loaded = products.load(id);
            async.set(prefix + id, loaded, SetArgs.Builder.ex(3600));
            return loaded;
        };
        return new ProductCache("cache-aside, through " + client, read, id -> {
            products.change(id, _ -> {});
            redis.del(prefix + id);
        });
    }
}
