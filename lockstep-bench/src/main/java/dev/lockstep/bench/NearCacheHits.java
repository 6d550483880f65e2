package dev.lockstep.bench;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.nearcache.NearCache;
import dev.lockstep.nearcache.NearCacheSpec;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.redisson.api.RLocalCachedMap;

/**
 * Benchmarks the hits of Lockstep's near cache (an in-process cache of Redis values) against a bare Caffeine cache and Redisson's
 * {@link RLocalCachedMap}, with the same entries, in one process.
 *
 * <p>Prints a Markdown table for each pair. Only two caches alternate at a time, because the JIT compiler would otherwise see all of them
 * at one call site.
 */
public final class NearCacheHits {

    private static final int ENTRIES = 8192;
    private static final List<Options.Spec> OPTIONS = Options.roundSpecs(9, 1_000, 5);
    private static final List<ResultTable.Column> COLUMNS =
            List.of(new ResultTable.Column("hits/s", 0, true), new ResultTable.Column("Misses", 0, false));
    private static final Duration FILL_TIMEOUT = Duration.ofSeconds(30);

    private final String[] keys = new String[ENTRIES];
    private final Cache<String, String> bySize =
            Caffeine.newBuilder().maximumSize(2 * ENTRIES).build();
    /** Has an expiry like the near cache, so that its hits also pay for reading the clock. */
    private final Cache<String, String> bySizeAndAge = Caffeine.newBuilder()
            .maximumSize(2 * ENTRIES)
            .expireAfterWrite(Duration.ofMinutes(10))
            .build();

    private final NearCache<String, String> near;
    private final Options options;

    record NamedCache(String name, Function<String, @Nullable String> get) {}

    private NearCacheHits(Lockstep cache, NearCache<String, String> near, Options options) {
        this.near = near;
        this.options = options;
        for (int i = 0; i < ENTRIES; i++) {
            keys[i] = "bench:" + i;
            cache.primary().async().set(keys[i], "value-" + i);
            bySize.put(keys[i], "value-" + i);
            bySizeAndAge.put(keys[i], "value-" + i);
        }
        Collections.shuffle(Arrays.asList(keys), new Random(1));
    }

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(NearCacheHits.class, OPTIONS, arguments);
        try (LocalDeployment redis = new Servers(0, 1).start();
                RedissonLocalMaps redisson = new RedissonLocalMaps(redis.primary(), 2 * ENTRIES);
                Lockstep cache = Lockstep.connect(redis.uri());
                NearCache<String, String> near = NearCache.over(cache.session(), NearCacheSpec.entries(2 * ENTRIES))) {
            Results results = new Results(
                    "near-cache", ENTRIES + " entries in each cache; " + redis.serverVersion(), options, out);
            var hits = new NearCacheHits(cache, near, options);
            hits.fill();
            redisson.fill(hits.keys);
            List<NamedCache> others = new ArrayList<>();
            others.add(new NamedCache("Caffeine with size limit and TTL", hits.bySizeAndAge::getIfPresent));
            others.add(new NamedCache("Caffeine with size limit", hits.bySize::getIfPresent));
            others.addAll(redisson.caches());
            for (int threads : new int[] {1, 2}) {
                for (NamedCache other : others) {
                    hits.compare(threads, other, results);
                }
            }
            results.write();
            return results;
        }
    }

    /** Reads all keys until a pass has no miss. */
    private void fill() {
        long deadlineNanos = System.nanoTime() + FILL_TIMEOUT.toNanos();
        long before;
        do {
            if (System.nanoTime() - deadlineNanos > 0) {
                throw new IllegalStateException(
                        "Timed out waiting for the near cache to hold all keys: " + near.stats());
            }
            before = near.stats().misses();
            near.getAll(Arrays.asList(keys));
        } while (near.stats().misses() > before);
    }

    private void compare(int threads, NamedCache other, Results results) throws InterruptedException, IOException {
        results.compare(
                threads == 1 ? "1 thread" : threads + " threads",
                COLUMNS,
                List.of(new NamedCache("near cache", near::get), other),
                NamedCache::name,
                candidate -> {
                    long before = near.stats().misses();
                    double hits = round(threads, candidate.get());
                    return new double[] {hits, near.stats().misses() - before};
                });
    }

    /** Hits per second. */
    private double round(int threads, Function<String, @Nullable String> get) throws InterruptedException {
        AtomicBoolean stop = new AtomicBoolean();
        LongAdder hits = new LongAdder();
        long startNanos = System.nanoTime();
        Workers readers =
                new Workers(threads, number -> hits.add(readUntilStopped(number * ENTRIES / threads, get, stop)));
        Thread.sleep(options.number("--millis"));
        stop.set(true);
        readers.join("A read failed");
        return hits.sum() * 1e9 / (System.nanoTime() - startNanos);
    }

    private long readUntilStopped(int offset, Function<String, @Nullable String> get, AtomicBoolean stop) {
        long count = 0;
        for (int block = offset; !stop.get(); block++) {
            for (int i = 0; i < 64; i++) {
                if (get.apply(keys[(block * 64 + i) & (ENTRIES - 1)]) != null) {
                    count++;
                }
            }
        }
        return count;
    }
}
