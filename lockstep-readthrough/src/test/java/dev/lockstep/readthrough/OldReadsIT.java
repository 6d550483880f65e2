package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.Agreement.NEVER_OLDER;
import static dev.lockstep.readthrough.Agreement.SOON_EQUAL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.localdatabase.DatabasePair;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@link OldReads} without a framework, and what only a cache with a loader does with replicas. */
@Tag("long")
class OldReadsIT extends OldReads {

    private record Plain(
            Lockstep redis,
            DataSource database,
            CachedDatabase shop,
            Agreement level,
            ReadThrough<Integer, Integer> cache)
            implements App {

        @Override
        public Integer get(int id) {
            return cache.get(id);
        }

        @Override
        public Integer lookUp(int id) throws SQLException {
            try (Lookup<Integer> lookup = cache.lookUp(id);
                    Connection connection = database.getConnection()) {
                Integer price = ReadThroughIT.price(connection, id);
                shop.mayKeepWhatWasReadBy(connection, false); // as another thread may, so that the next answer is yes
                if (shop.mayKeepWhatWasReadBy(connection, false)) {
                    lookup.fill(price);
                }
                return price;
            }
        }

        @Override
        public Integer peek(int id) {
            return cache.peek(id).value();
        }

        @Override
        public void set(int id, int price) throws SQLException {
            try (Connection connection = database.getConnection()) {
                if (level == NEVER_OLDER) {
                    Pod.commit(connection, cache, id, price);
                } else {
                    ReadThroughIT.setPrice(connection, id, price);
                    cache.changed(List.of(id));
                }
            }
        }

        @Override
        public void close() {
            shop.close();
            redis.close();
        }
    }

    @Override
    protected App start(LocalDeployment redis, DataSource database, Agreement level, boolean near) throws SQLException {
        CacheSpec<Integer> spec = Pod.NUMBERS.agreement(level);
        return start(redis, database, database, level, near ? spec.near(10, LEASE) : spec);
    }

    private static Plain start(
            LocalDeployment servers, DataSource database, DataSource own, Agreement level, CacheSpec<Integer> spec)
            throws SQLException {
        Lockstep redis = Lockstep.connect(servers.uri());
        CachedDatabase shop = CachedDatabase.of(redis, database, own);
        return new Plain(
                redis, database, shop, level, shop.cache("prices", ReadThroughIT::price, spec.agreement(level)));
    }

    @Test
    void noKindOfReadReturnsAReplicasAnswerUnlessThatIsAllowed() throws Exception {
        DatabasePair pair = pair();
        LocalDeployment redis = redis();
        TestPool pool = pool(url(pair.primary()));
        TestPool own = pool(pool.address);
        // Each load takes too long, so the key bypasses the cache after the first.
        Plain strict = add(start(redis, pool, own, NEVER_OLDER, Pod.NUMBERS.longestLoad(Duration.ofMillis(1))));
        pool.hook = (address, sql, answered) -> Thread.sleep(sql.startsWith("select price") ? 5 : 0);
        assertThat(strict.get(1)).isEqualTo(10);
        pool.moveTo(url(pair.replica()));

        for (Runnable read :
                List.<Runnable>of(() -> strict.get(1), () -> strict.get(2), () -> strict.cache.getAll(List.of(2, 3)))) {
            assertThatThrownBy(read::run)
                    .isInstanceOf(LoadException.class)
                    .hasMessageContainingAll("point the DataSource at the primary", "CacheSpec.replicas(true)");
        }
        assertThat(strict.cache.replicaAnswers()).isZero();

        Plain lenient = add(start(redis, pool, own, NEVER_OLDER, Pod.NUMBERS.replicas(true)));
        assertThat(lenient.get(2)).isEqualTo(20);
        assertThat(lenient.peek(2)).isNull();
        assertThat(lenient.cache.replicaAnswers()).isOne();
    }

    @Test
    void aSourceThatNeverLedToAPrimaryIsCachedUntilItDoes() throws Exception {
        DatabasePair pair = pair();
        LocalDeployment redis = redis();
        TestPool pool = pool(url(pair.replica()));
        Plain forbidden = add(start(redis, pool, pool, SOON_EQUAL, Pod.NUMBERS.replicas(false)));
        assertThat(forbidden.get(1)).isEqualTo(10);
        assertThat(forbidden.peek(1)).isNull();

        App app = app(redis, pool, SOON_EQUAL);
        assertThat(app.get(1)).isEqualTo(10);
        assertThat(app.peek(1)).isEqualTo(10);

        // It was a switchover after all. The pool keeps its connections, and only misses go on.
        pool.address = url(pair.primary());
        await().until(() -> {
            forbidden.cache.changed(List.of(2));
            return app.get(2) == 20 && app.peek(1) == null;
        });
    }

    @Test
    void sessionsThatOnlyReadByTheirOwnChoiceAreAtThePrimary() throws Exception {
        assumeThat(TestDatabase.program()).as("PostgreSQL").isEmpty();
        String url = Pod.withProducts(TestDatabase.onServer()).url;
        TestPool reading = pool(url + "&options=-c%20default_transaction_read_only=on");
        warm(add(start(redis(), reading, pool(url), NEVER_OLDER, Pod.NUMBERS)), 1);
    }

    @Test
    void aUserWhoMayNotRunGetexHasHitsAllTheSame() throws Exception {
        LocalDeployment redis = redis();
        redis.primary().command("ACL", "SETUSER", "default", "-getex");
        warm(app(redis, pool(Pod.withProducts(TestDatabase.onServer()).url), NEVER_OLDER), 1);
    }
}
