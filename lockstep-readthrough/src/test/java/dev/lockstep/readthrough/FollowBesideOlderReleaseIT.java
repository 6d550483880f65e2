package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.FollowingPod.TEXT;
import static dev.lockstep.readthrough.FollowingPod.awaitStatus;
import static dev.lockstep.readthrough.FollowingPod.fill;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.LocalDatabase;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.postgresql.ds.PGSimpleDataSource;

/** Pods of 9335e109 and of today share a followed cache. {@code -Dlockstep.older-jar} names that release's lockstep.jar. */
@Tag("full")
@EnabledIfSystemProperty(named = "lockstep.older-jar", matches = ".+")
class FollowBesideOlderReleaseIT {
    private static final String PRICE = "select price || ' by %s' from product where id = %s";
    private static final int BOUND_SECONDS = 4;

    @AutoClose
    private final LocalDatabase server = LocalDatabase.postgresql();

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private final TestDatabase database = FollowingPod.databaseOn(
            server,
            "shop",
            "create table product (id int primary key, price int); insert into product values (1, 10), (2, 20); create publication lockstep for table product");

    /** Runs on the classes of the older release. */
    public static final class OlderPod implements UnaryOperator<String>, AutoCloseable {
        private final Lockstep redis;
        private final CachedDatabase caches;
        private final ReadThrough<String, String> prices;

        public OlderPod(String redisUri, String databaseUrl) throws SQLException {
            PGSimpleDataSource source = new PGSimpleDataSource();
            source.setUrl(databaseUrl);
            redis = Lockstep.connect(redisUri);
            caches = CachedDatabase.of(redis, source);
            prices = caches.cache(
                    "prices",
                    (connection, key) -> {
                        try (Statement query = connection.createStatement();
                                ResultSet row = query.executeQuery(PRICE.formatted("older", key))) {
                            return row.next() ? row.getString(1) : null;
                        }
                    },
                    CacheSpec.of(ValueCodec.text())
                            .bypass(false)
                            .follow("product(id)", Duration.ofSeconds(BOUND_SECONDS)));
        }

        @Override
        public String apply(String key) {
            return prices.get(key);
        }

        @Override
        public void close() {
            caches.close();
            redis.close();
        }
    }

    private AutoCloseable olderPod(ClassLoader release) throws ReflectiveOperationException {
        // Lettuce finds classes through the context class loader, which the pod's threads inherit.
        ClassLoader own = Thread.currentThread().getContextClassLoader();
        Thread.currentThread().setContextClassLoader(release);
        try {
            return (AutoCloseable) release.loadClass(OlderPod.class.getName())
                    .getConstructor(String.class, String.class)
                    .newInstance(redis.uri(), database.url);
        } finally {
            Thread.currentThread().setContextClassLoader(own);
        }
    }

    @SuppressWarnings("unchecked")
    private static String read(AutoCloseable olderPod, String key) {
        return ((UnaryOperator<String>) olderPod).apply(key);
    }

    @Test
    void theyShareEntriesWhicheverReleaseFollows() throws Exception {
        URL[] classes = {
            Path.of(System.getProperty("lockstep.older-jar")).toUri().toURL(),
            OlderPod.class.getProtectionDomain().getCodeSource().getLocation()
        };
        CacheSpec<String> spec = TEXT.follow("product(id)", Duration.ofSeconds(BOUND_SECONDS));
        try (URLClassLoader release = new URLClassLoader(classes, ClassLoader.getPlatformClassLoader());
                FollowingPod pod = new FollowingPod(redis.uri(), database.url);
                FollowingPod otherPod = new FollowingPod(redis.uri(), database.url)) {
            ReadThrough<String, String> prices;
            try (AutoCloseable first = olderPod(release);
                    AutoCloseable second = olderPod(release)) {
                await().atMost(FollowingPod.PATIENCE)
                        .until(() -> pod.redis
                                        .primary()
                                        .sync()
                                        .keys("lockstep:cache:followers:*")
                                        .size()
                                == 2);
                prices = pod.cache("prices", PRICE.formatted("today", "%s"), spec);
                FollowingPod.awaitNewProof(prices);
                read(first, "2");
                List<String> spellings = List.of("1", "01", "3 - 2");
                spellings.forEach(key -> fill(prices, key));
                assertThat(read(second, "1")).isEqualTo("10 by today");

                database.run("update product set price = 11 where id = 1");
                TimeUnit.SECONDS.sleep(BOUND_SECONDS);
                assertThat(spellings).map(prices::get).containsOnly("11 by today");
                assertThat(prices.get("2")).isEqualTo("20 by older");
                assertThat(FollowingPod.status(prices).isFollower()).isFalse();
            }

            awaitStatus(prices, FollowStatus::isFollower);
            awaitStatus(otherPod.cache("prices", PRICE.formatted("today", "%s"), spec), FollowStatus::isFollower);
            FollowingPod.awaitNewProof(prices);
            try (AutoCloseable rolledBack = olderPod(release)) {
                fill(prices, "1");
                fill(prices, "2");
                database.run("update product set price = 22 where id = 2");
                TimeUnit.SECONDS.sleep(BOUND_SECONDS);
                assertThat(read(rolledBack, "1")).isEqualTo("11 by today");
                assertThat(read(rolledBack, "2")).isEqualTo("22 by older");
            }
        }
    }
}
