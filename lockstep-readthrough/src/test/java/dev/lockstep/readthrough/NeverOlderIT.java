package dev.lockstep.readthrough;

import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.readthrough.internal.cache.protocol.GenerationPolicy;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Whether any read is older than a commit that had ended before it began, while Redis loses writes. */
@Tag("long")
class NeverOlderIT {

    private static final CacheSpec<Long> SPEC = CacheSpec.json(Long.class);

    private static final int FAILOVERS = Integer.getInteger("lockstep.failovers", 1);

    /** The replicas stop to follow for a moment, so that the next primary lacks what was written then. */
    static void failOver(LocalDeployment redis, LocalServer primary) throws InterruptedException {
        List<LocalServer> replicas = redis.replicas(primary);
        replicas.forEach(LocalServer::pause);
        TimeUnit.MILLISECONDS.sleep(300);
        primary.kill();
        replicas.forEach(LocalServer::resume);
        TimeUnit.SECONDS.sleep(4);
        primary.restart();
        TimeUnit.SECONDS.sleep(2);
    }

    private static void checkEnoughReads(Shop shop) throws Exception {
        await().atMost(Duration.ofMinutes(2)).until(() -> shop.reads.sum() > 1000);
        System.out.println(shop.figures());
        shop.closeAndCheck();
    }

    @Test
    void inASentinelGroupWhosePrimariesDie() throws Exception {
        TestDatabase database = TestDatabase.all().findFirst().orElseThrow();
        try (LocalDeployment redis = LocalRedis.sentinel().replicas(2).start();
                Shop shop = new Shop(database, redis.uri(), 2, SPEC)) {
            shop.open(3, 2);
            TimeUnit.SECONDS.sleep(3);
            for (int i = 0; i < FAILOVERS; i++) {
                failOver(redis, redis.primary());
            }
            checkEnoughReads(shop);
        }
    }

    /** Moves to the next shard what one shard has of the rows and of the names of their cache. */
    static void move(LocalDeployment redis, int round) throws InterruptedException {
        Keyspace cells = new Keyspace("item", "item", GenerationPolicy.LONG_LIVED);
        LocalServer from = redis.primaries().get(round % 3);
        LocalServer to = redis.primaries().get((round + 1) % 3);
        List<Integer> slots = Stream.concat(
                        IntStream.range(0, Shop.ROWS).mapToObj(cells::valueKeyOf), cells.generationKeys().stream())
                .map(RedisKey::slot)
                .distinct()
                .filter(slot -> redis.primary(slot).equals(from))
                .toList();
        redis.moveSlots(from, to, slots).run();
    }

    @Test
    void inAClusterWhosePrimariesDieAndWhoseSlotsMove() throws Exception {
        TestDatabase database = TestDatabase.all().findFirst().orElseThrow();
        try (LocalDeployment redis = LocalRedis.cluster().shards(3).replicas(1).start();
                Shop shop = new Shop(database, redis.uri(), 2, SPEC)) {
            shop.open(3, 2);
            for (int i = 0; i < FAILOVERS; i++) {
                for (int round = 0; round < 6; round++) {
                    move(redis, round);
                    TimeUnit.MILLISECONDS.sleep(500);
                }
                failOver(redis, redis.primary(RedisKey.of("item:~v2:0").slot()));
            }
            checkEnoughReads(shop);
        }
    }
}
