package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.DatabasePair;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLongArray;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.dao.DataAccessException;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * The starter with its defaults while the database ends its connections, restarts and switches over, in an order and at times that
 * {@code -Dlockstep.seed} chooses. The same application without a cache runs beside it.
 */
@Tag("full")
@Isolated
class DatabaseFaultsIT {

    private static final long SEED = Long.getLong("lockstep.seed", 1);

    /** More than the ten connections of Spring Boot's pool. */
    private static final int WRITERS = 48;

    private static final Duration FAULTS = Duration.ofSeconds(20);
    private static final Duration BOUND = Duration.ofSeconds(25);

    /** The longest pause of HikariCP between two attempts to connect. */
    private static final Duration POOL_PAUSE = Duration.ofSeconds(5);

    private record Fault(String name, Runnable cause) {}

    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<Future<?>> callers = new ArrayList<>();
    private final Queue<String> old = new ConcurrentLinkedQueue<>();
    private final AtomicInteger hits = new AtomicInteger();
    private volatile boolean done;

    /** Each writer raises the price of its own product. */
    private final class Writers {

        final AtomicIntegerArray committed = new AtomicIntegerArray(WRITERS);
        private final HikariDataSource pool;
        private volatile AtomicLongArray firstCommits = new AtomicLongArray(WRITERS);
        private volatile long connected;

        Writers(ConfigurableApplicationContext shop, int firstProduct) {
            pool = shop.getBean(HikariDataSource.class);
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            for (int i = 0; i < WRITERS; i++) {
                int writer = i;
                AtomicInteger price = new AtomicInteger(10_000);
                repeat(1000, () -> {
                    prices.change(firstProduct + writer, price.incrementAndGet(), this::hasWritten);
                    committed.set(writer, price.get());
                    firstCommits.compareAndSet(writer, 0, System.nanoTime());
                });
            }
        }

        private synchronized void hasWritten() {
            if (connected == 0) {
                connected = System.nanoTime();
            }
        }

        synchronized void faultHasEnded() {
            connected = 0;
            firstCommits = new AtomicLongArray(WRITERS);
        }

        /**
         * Waits until each writer has committed. Counts from the first statement that the database took: before that, the pool's
         * pauses between attempts to connect decide, by luck.
         */
        Duration timeToComeBack() {
            long last = Long.MIN_VALUE;
            for (int i = 0; i < WRITERS; i++) {
                int writer = i;
                long at = await("writer " + writer + " of " + pool)
                        .pollDelay(Duration.ZERO)
                        .atMost(BOUND)
                        .until(() -> firstCommits.get(writer), time -> time != 0);
                last = Math.max(last, at);
            }
            return Duration.ofNanos(last - connected);
        }
    }

    private void repeat(int longestPauseMillis, Runnable work) {
        Random random = new Random(1000 * SEED + callers.size());
        callers.add(threads.submit(() -> {
            while (!done) {
                try {
                    work.run();
                } catch (DataAccessException | TransactionException e) {
                    // The database is away, or this connection leads to a replica.
                }
                Thread.sleep(random.nextInt(longestPauseMillis));
            }
            return null;
        }));
    }

    /** Only what comes out of the cache counts: a load may be answered by a replica. */
    private void read(Writers writers, Reader reader) {
        Random random = new Random(SEED + callers.size());
        repeat(30, () -> {
            int writer = random.nextInt(WRITERS);
            int committed = writers.committed.get(writer);
            AtomicBoolean loaded = new AtomicBoolean();
            int price = reader.read(1 + writer, loaded);
            if (!loaded.get()) {
                hits.incrementAndGet();
                if (price < committed) {
                    old.add("product " + (1 + writer) + ": " + price + " after the commit of " + committed);
                }
            }
        });
    }

    private interface Reader {
        int read(int id, AtomicBoolean loaded);
    }

    static class Reads {

        private final Shop.Prices prices;

        Reads(Shop.Prices prices) {
            this.prices = prices;
        }

        @Cacheable(cacheNames = "prices", key = "#id")
        public int plain(int id, AtomicBoolean loaded) {
            loaded.set(true);
            return prices.loadDirectly(id);
        }

        @Cacheable(cacheNames = "prices", key = "#id")
        @Transactional(readOnly = true)
        public int inTransaction(int id, AtomicBoolean loaded) {
            return plain(id, loaded);
        }

        @Cacheable(cacheNames = "prices", key = "#id")
        public CompletableFuture<Integer> later(int id, AtomicBoolean loaded) {
            return CompletableFuture.supplyAsync(() -> plain(id, loaded));
        }
    }

    @Test
    void noValueIsOldAndWritersComeBackAsWithoutACache() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                DatabasePair pair = Shop.pair()) {
            Shop.prepare(pair);
            try (ConfigurableApplicationContext shop = Shop.start(
                            redis,
                            pair.url(),
                            Reads.class,
                            "spring.autoconfigure.exclude=" + Shop.JPA,
                            "lockstep.cache.prices.database=never-older");
                    ConfigurableApplicationContext control = Shop.start(
                            redis, pair.url(), Shop.class, "spring.cache.type=none", "lockstep.enabled=false")) {
                try {
                    Writers with = new Writers(shop, 1);
                    Writers without = new Writers(control, 1 + WRITERS);
                    Reads reads = shop.getBean(Reads.class);
                    TransactionTemplate outer = shop.getBean(TransactionTemplate.class);
                    read(with, reads::plain);
                    read(with, reads::inTransaction);
                    read(with, (id, loaded) -> outer.execute(status -> reads.plain(id, loaded)));
                    read(
                            with,
                            (id, loaded) -> reads.later(id, loaded)
                                    .exceptionally(failure -> 0)
                                    .join());
                    causeFaults(pair, with, without);
                    done = true;
                    for (Future<?> caller : callers) {
                        caller.get(BOUND.toSeconds(), TimeUnit.SECONDS);
                    }
                } finally {
                    done = true;
                    threads.shutdownNow();
                }
            }
        }
        assertThat(old).as("seed %s", SEED).isEmpty();
    }

    private void causeFaults(DatabasePair pair, Writers with, Writers without) throws InterruptedException {
        Random random = new Random(new SplittableRandom(SEED).nextLong()); // close seeds would begin alike
        // Add new kinds at the end: a kept seed names in -Dlockstep.fault-kinds how many there were.
        List<Fault> kinds = List.of(
                new Fault("connections ended", pair::endConnections),
                new Fault("restart", pair::restart),
                new Fault("switchover", () -> switchOver(pair)));
        List<Fault> faults =
                new ArrayList<>(kinds.subList(0, Integer.getInteger("lockstep.fault-kinds", kinds.size())));
        Collections.shuffle(faults, random);
        awaitHits();
        long end = System.nanoTime() + FAULTS.toNanos();
        for (int i = 0; i < faults.size() || System.nanoTime() - end < 0; i++) {
            Fault fault = faults.get(i % faults.size());
            Thread.sleep(random.nextInt(1000));
            fault.cause().run();
            with.faultHasEnded();
            without.faultHasEnded();
            Duration usual = without.timeToComeBack();
            Duration ours = with.timeToComeBack();
            String seen = "seed %d, %s: writers back in %d ms, without a cache in %d ms; %d hits so far"
                    .formatted(SEED, fault.name(), ours.toMillis(), usual.toMillis(), hits.get());
            System.out.println(seen);
            assertThat(old).as(seen).isEmpty();
            assertThat(ours).as(seen).isLessThanOrEqualTo(usual.plusSeconds(2));
            assertThat(Duration.ofNanos(with.connected - without.connected))
                    .as("the first statement; " + seen)
                    .isLessThan(POOL_PAUSE.plusSeconds(2));
            awaitHits();
        }
    }

    /**
     * MariaDB and MySQL keep the connections to the old primary, and a pool hands them out for half an hour, with or without a cache.
     * So an administrator ends them, after a time in which readers use them. With PostgreSQL a pool may have connected to the old
     * primary just before the address moved.
     */
    private static void switchOver(DatabasePair pair) {
        pair.switchOver();
        if (Shop.ON_MYSQL) {
            await().pollDelay(Duration.ofSeconds(4)).until(() -> true);
        }
        pair.replica().endConnections(DatabasePair.USER);
    }

    private void awaitHits() {
        int before = hits.get();
        await("hits").atMost(BOUND).until(() -> hits.get() > before + 20);
    }
}
