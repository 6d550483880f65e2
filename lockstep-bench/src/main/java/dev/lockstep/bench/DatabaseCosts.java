package dev.lockstep.bench;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CachedDatabase;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import java.io.IOException;
import java.io.PrintStream;
import java.sql.SQLException;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Benchmarks hits, misses and writes of Lockstep's database caches against plain cache-aside. A never-older cache returns no value older
 * than the last commit; a soon-equal cache may briefly do so; a followed cache is invalidated from the database's log.
 *
 * <p>Prints a Markdown table for each load. Loads 1 to 6 are hit, miss and write, each with 1 and 16 callers; 7 is one hot key; 8 is hits
 * of a followed cache. The servers count the requests and statements per call.
 */
public final class DatabaseCosts {

    private static final int MAX_CALLERS = 16;
    private static final int LOG_FOLLOWER_LOAD_NUMBER = 8;
    private static final int WRITES_PER_SECOND = 100;

    private static final List<Options.Spec> OPTIONS = Options.roundSpecs(
            9, 1_000, 3, new Options.Spec("--load", "run only this workload, 1 to 8; 0 for all", 0, 0));

    private static final List<ResultTable.Column> COLUMNS = List.of(
            new ResultTable.Column("calls/s", 0, true),
            new ResultTable.Column("p50 latency (µs)", 0, true),
            new ResultTable.Column("Redis requests per call", 2, false),
            new ResultTable.Column("SQL statements per call", 2, false));

    private enum Operation {
        HIT,
        MISS,
        WRITE
    }

    private final LocalServer redis;
    private final Products products;
    private final Options options;
    /** The highest id requested so far. Each miss uses the next id, which no cache holds. */
    private final AtomicInteger lastMissId = new AtomicInteger(Products.ROWS);

    private DatabaseCosts(LocalServer redis, Products products, Options options) {
        this.redis = redis;
        this.products = products;
        this.options = options;
    }

    public static void main(String... arguments) throws Exception {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException, SQLException {
        Options options = Options.parse(DatabaseCosts.class, OPTIONS, arguments);
        try (RedisClient client = RedisClient.create();
                LocalDeployment redis = Servers.STANDALONE.start();
                Products products = new Products(MAX_CALLERS);
                Lockstep lockstep = Lockstep.connect(redis.uri());
                StatefulRedisConnection<String, String> lettuce = client.connect(RedisURI.create(redis.uri()))) {
            // Creates the database objects that Lockstep's caches need.
            products.run(CachedDatabase.migration(products.pool()));
            try (CachedDatabase database = CachedDatabase.of(lockstep, products.pool())) {
                Results results = new Results(
                        "database",
                        "Values of 100 bytes, " + Products.ROWS + " rows; " + redis.serverVersion()
                                + " and PostgreSQL, one server each",
                        options,
                        out);
                List<ProductCache> caches = List.of(
                        ProductCache.lockstep(database, products, Agreement.NEVER_OLDER),
                        ProductCache.lockstep(database, products, Agreement.SOON_EQUAL),
                        ProductCache.cacheAside(
                                "Lockstep",
                                lockstep.primary().sync(),
                                lockstep.primary().async(),
                                products),
                        ProductCache.cacheAside("Lettuce", lettuce.sync(), lettuce.async(), products));
                DatabaseCosts costs = new DatabaseCosts(redis.primary(), products, options);
                costs.compare(caches, results);
                // This load runs last, since the log reader's background requests would distort the counts of the
                // other loads.
                if (costs.isChosen(LOG_FOLLOWER_LOAD_NUMBER)) {
                    products.run("create publication lockstep for table product");
                    costs.compareHits(
                            List.of(
                                    ProductCache.followed(database, products, "product(id)"),
                                    ProductCache.followed(database, products, "auto"),
                                    caches.getFirst()),
                            results);
                }
                results.write();
                return results;
            }
        }
    }

    private void compare(List<ProductCache> caches, Results results)
            throws InterruptedException, IOException, SQLException {
        fill(caches);
        int load = 0;
        for (Operation operation : Operation.values()) {
            for (int callers : new int[] {1, MAX_CALLERS}) {
                load++;
                if (isChosen(load)) {
                    results.compare(
                            operation.name().toLowerCase(Locale.ROOT) + ", "
                                    + (callers == 1 ? "1 caller" : callers + " callers"),
                            COLUMNS,
                            caches,
                            ProductCache::name,
                            cache -> round(call(operation, cache), callers));
                }
            }
        }
        if (isChosen(load + 1)) {
            results.compare(
                    "one key with " + WRITES_PER_SECOND + " writes/s, " + MAX_CALLERS + " readers",
                    COLUMNS,
                    List.of(caches.getFirst(), ProductCache.none(products)),
                    ProductCache::name,
                    this::hotKeyRound);
        }
    }

    private static void fill(List<ProductCache> caches) throws SQLException {
        for (ProductCache cache : caches) {
            for (int id = 0; id < Products.ROWS; id++) {
                cache.read().get(id);
            }
        }
    }

    private void compareHits(List<ProductCache> caches, Results results)
            throws InterruptedException, IOException, SQLException {
        fill(caches);
        results.compare(
                "cache hit with change log invalidation, 1 caller",
                COLUMNS,
                caches,
                ProductCache::name,
                cache -> round(call(Operation.HIT, cache), 1));
    }

    private Callers.Call call(Operation operation, ProductCache cache) {
        return switch (operation) {
            case HIT -> () -> cache.read().get(ThreadLocalRandom.current().nextInt(Products.ROWS));
            case MISS -> () -> cache.read().get(lastMissId.incrementAndGet());
            case WRITE -> () -> cache.write().change(ThreadLocalRandom.current().nextInt(Products.ROWS));
        };
    }

    private boolean isChosen(int load) {
        return options.number("--load") == 0 || options.number("--load") == load;
    }

    private double[] hotKeyRound(ProductCache cache) throws InterruptedException {
        var writer = Executors.newSingleThreadScheduledExecutor();
        try {
            Future<?> writes = writer.scheduleAtFixedRate(
                    () -> {
                        try {
                            cache.write().change(0);
                        } catch (SQLException e) {
                            throw new IllegalStateException(e);
                        }
                    },
                    0,
                    1000 / WRITES_PER_SECOND,
                    TimeUnit.MILLISECONDS);
            double[] figures = round(() -> cache.read().get(0), MAX_CALLERS);
            if (writes.isDone()) {
                writes.get();
            }
            return figures;
        } catch (ExecutionException e) {
            throw new IllegalStateException("A write failed", e);
        } finally {
            writer.shutdown();
            writer.awaitTermination(1, TimeUnit.MINUTES);
        }
    }

    private double[] round(Callers.Call call, int threads) throws InterruptedException {
        double requests = ServerCounters.of(redis).requests();
        double statements = products.statements();
        Callers.Result result = Callers.measure(threads, options.number("--millis"), call);
        double count = result.count();
        return new double[] {
            count * 1e9 / result.elapsedNanos(),
            result.medianNanos() / 1e3,
            (ServerCounters.of(redis).requests() - requests) / count,
            (products.statements() - statements) / count
        };
    }
}
