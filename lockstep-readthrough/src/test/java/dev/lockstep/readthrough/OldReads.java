package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.Agreement.NEVER_OLDER;
import static dev.lockstep.readthrough.Agreement.SOON_EQUAL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.lockstep.local.Link;
import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.localdatabase.DatabasePair;
import dev.lockstep.localdatabase.LocalDatabase;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.sql.DataSource;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Ways to an old value that need a switchover, a pause or a coincidence. Each way of using a cache has a subclass. */
public abstract class OldReads {

    /** An application with the cache {@code prices}. Products 1 to 3 cost 10, 20 and 30 at first. */
    public interface App extends AutoCloseable {

        Integer get(int id) throws Exception;

        /** As {@link #get}, but the application takes the connection itself. */
        default Integer lookUp(int id) throws Exception {
            return get(id);
        }

        /** What is cached; null if nothing is. */
        Integer peek(int id);

        void set(int id, int price) throws Exception;

        ReadThrough<?, ?> cache();

        @Override
        void close();
    }

    protected static final String READS_GATE = "select version, state";
    protected static final Duration LEASE = Duration.ofMillis(50);

    private final Deque<AutoCloseable> open = new ArrayDeque<>();

    /** @param near whether it has a near cache with the {@link #LEASE} */
    protected abstract App start(LocalDeployment redis, DataSource database, Agreement level, boolean near)
            throws Exception;

    protected final <T extends AutoCloseable> T add(T resource) {
        open.push(resource);
        return resource;
    }

    @AfterEach
    final void closeAll() throws Exception {
        while (!open.isEmpty()) {
            open.pop().close();
        }
    }

    protected static ConditionFactory await() {
        return Awaitility.await()
                .pollInSameThread()
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(5))
                .atMost(Duration.ofMinutes(1));
    }

    protected final LocalDeployment redis() {
        return add(LocalRedis.standalone().start());
    }

    protected final App app(LocalDeployment redis, DataSource database, Agreement level) throws Exception {
        return add(start(redis, database, level, false));
    }

    protected final TestPool pool(String address) throws SQLException {
        return add(new TestPool(address, 4));
    }

    protected final DatabasePair pair() {
        String program = TestDatabase.program();
        DatabasePair pair = add(program.isEmpty() ? DatabasePair.postgresql() : DatabasePair.of(Path.of(program)));
        withProducts(pair.url());
        pair.awaitReplica();
        return pair;
    }

    private static String withProducts(String url) {
        new TestDatabase(url)
                .run(
                        "create table product (id int primary key, price int)",
                        "insert into product values (1, 10), (2, 20), (3, 30)");
        return url;
    }

    protected static String url(LocalDatabase server) {
        return server.url(DatabasePair.DATABASE, DatabasePair.USER);
    }

    /** Promotes the replica, and returns its address. The former primary still takes writes, and gets none of the new one's. */
    protected static String promote(DatabasePair pair) {
        pair.awaitReplica();
        pair.replica().takeOver();
        return url(pair.replica());
    }

    protected static void warm(App app, int id) {
        await().until(() -> app.get(id) != null && app.peek(id) != null);
    }

    /** Reads until a call succeeds. A pool first hands out connections that the switchover has broken. */
    protected static Integer firstAnswer(App app, int id) {
        return await().ignoreExceptions().until(() -> app.get(id), price -> true);
    }

    @Test
    void whileTheAddressLeadsToTheFormerPrimaryReadsFail() throws Exception {
        DatabasePair pair = pair();
        LocalDeployment redis = redis();
        TestPool stale = pool(url(pair.primary()));
        App reader = app(redis, stale, NEVER_OLDER);
        warm(reader, 1);
        String next = promote(pair);
        pair.primary().demote();
        app(redis, pool(next), NEVER_OLDER).set(1, 80);

        await().untilAsserted(() ->
                assertThatThrownBy(() -> reader.get(1)).hasStackTraceContaining("replica or a former primary"));

        stale.address = next;
        assertThat(firstAnswer(reader, 1)).isEqualTo(80);
        warm(reader, 1);
    }

    @Test
    void aLoadLeavesAFormerPrimaryThatStillTakesWrites() throws Exception {
        DatabasePair pair = pair();
        LocalDeployment redis = redis();
        // A search ends this many connections however slow the machine is. PrimarySearchTest has larger pools.
        TestPool pool = add(new TestPool(url(pair.primary()), 16));
        App reader = app(redis, pool, NEVER_OLDER);
        warm(reader, 1);
        String next = promote(pair);
        moveGate(pool, next);
        app(redis, pool(next), NEVER_OLDER).set(1, 80);

        assertThat(reader.get(1)).isEqualTo(80);
        warm(reader, 1);
    }

    /** Lets the cache's own connection and all new ones lead to another server. The pool keeps its old ones. */
    protected static void moveGate(TestPool pool, String next) {
        CountDownLatch moved = new CountDownLatch(2); // the second read begins when the first is understood
        pool.address = next;
        pool.addressOfGate = next;
        pool.hook = (address, sql, answered) -> {
            if (sql.startsWith(READS_GATE) && !address.equals(next)) {
                throw new SQLException("The connection is lost");
            }
            if (sql.startsWith(READS_GATE) && answered) {
                moved.countDown();
            }
        };
        await().until(() -> moved.getCount() == 0);
    }

    @Test
    void oneConnectionToTheNewPrimaryEndsTheTrustInTheFormer() throws Exception {
        DatabasePair pair = pair();
        LocalDeployment redis = redis();
        TestPool pool = pool(url(pair.primary()));
        App reader = app(redis, pool, NEVER_OLDER);
        warm(reader, 1);
        String next = promote(pair);
        app(redis, pool(next), NEVER_OLDER).set(1, 80);
        warm(reader, 1); // with the old price: nothing can tell this process of the switchover yet

        pool.moveTo(next);
        assertThat(reader.get(2)).isEqualTo(20);
        assertThat(reader.get(1)).isEqualTo(80);
    }

    @Test
    void aFormerPrimaryThatFollowsIsLeftThoughItTakesWrites() throws Exception {
        assumeThat(TestDatabase.program()).as("MariaDB or MySQL").isNotEmpty();
        DatabasePair pair = pair();
        LocalDeployment redis = redis();
        TestPool pool = pool(url(pair.primary()));
        App reader = app(redis, pool, NEVER_OLDER);
        warm(reader, 1);
        CountDownLatch paused = new CountDownLatch(1);
        CountDownLatch awake = new CountDownLatch(1);
        pool.hook = (address, sql, answered) -> {
            paused.countDown();
            awake.await(1, TimeUnit.MINUTES);
        };
        assertThat(paused.await(1, TimeUnit.MINUTES)).isTrue();
        pair.switchOver();
        pool.address = url(pair.primary());
        TestDatabase.runAt(pair.replica().url(""), "set global read_only = 0");
        App writer = app(redis, pool(pool.address), NEVER_OLDER);
        pair.awaitReplica();
        TestDatabase.runAt(pair.replica().url(""), "stop replica");
        writer.set(1, 80);

        awake.countDown();
        assertThat(firstAnswer(reader, 1)).isEqualTo(80);
    }

    @Test
    void aPostgresqlThatWasClosedToWritesIsLeft() throws Exception {
        assumeThat(TestDatabase.program()).as("PostgreSQL").isEmpty();
        DatabasePair pair = pair();
        LocalDeployment redis = redis();
        TestPool pool = pool(url(pair.primary()));
        App reader = app(redis, pool, NEVER_OLDER);
        warm(reader, 1);
        pool.address = promote(pair);
        TestDatabase.runAt(
                pair.primary().url(""),
                "alter system set default_transaction_read_only = on",
                "select pg_reload_conf()");
        app(redis, pool(pool.address), NEVER_OLDER).set(1, 80);

        assertThat(firstAnswer(reader, 1)).isEqualTo(80);
    }

    @Test
    void aProcessThatHadOnlyHitsCachesNothingOfTheFormerPrimary() throws Exception {
        DatabasePair pair = pair();
        LocalDeployment redis = redis();
        TestPool stale = pool(url(pair.primary()));
        App young = app(redis, stale, SOON_EQUAL);
        warm(app(redis, pool(stale.address), SOON_EQUAL), 1);
        assertThat(young.get(1)).isEqualTo(10);
        App writer = app(redis, pool(promote(pair)), SOON_EQUAL);
        pair.primary().demote();
        writer.set(1, 80);

        firstAnswer(young, 1);
        assertThat(young.peek(1)).isNull();
    }

    @Test
    void whatAReplicaAnsweredBeforeItsPromotionIsNotCached() throws Exception {
        DatabasePair pair = pair();
        TestPool pool = pool(url(pair.primary()));
        App reader = app(redis(), pool, SOON_EQUAL);
        reader.lookUp(2);
        pool.moveTo(url(pair.replica()));
        pool.hook = (address, sql, answered) -> {
            if (answered && sql.startsWith("select price")) {
                // The replica applies what it had lacked, and is promoted.
                TestDatabase.runAt(promote(pair), "update product set price = 80");
            }
        };

        assertThat(reader.lookUp(1)).isEqualTo(10);
        assertThat(reader.peek(1)).isNull();
    }

    @Test
    void aNewProcessWaitsForReadersThoughTheGateLooksOld() throws Exception {
        String url = withProducts(TestDatabase.emptyOnServer());
        LocalDeployment redis = redis();
        TestPool pool = pool(url);
        App reader = app(redis, pool, NEVER_OLDER);
        warm(reader, 1);
        // The writer starts first, since that may take longer than a reader trusts the gate. Only its first look at it
        // comes late.
        TestPool late = pool(url);
        CountDownLatch looks = new CountDownLatch(1);
        CountDownLatch closed = new CountDownLatch(1);
        AtomicBoolean written = new AtomicBoolean();
        late.hook = (address, sql, answered) -> {
            if (sql.startsWith(READS_GATE) && !answered) {
                looks.countDown();
                closed.await(1, TimeUnit.MINUTES);
            }
        };
        FutureTask<App> writer = new FutureTask<>(() -> start(redis, late, NEVER_OLDER, false));
        new Thread(writer).start();
        assertThat(looks.await(1, TimeUnit.MINUTES)).isTrue();
        holdNextReadOfGate(pool, written);

        // A commit that stalls is visible long after its stamp.
        TestDatabase.runAt(
                url,
                "update lockstep_gate set version = version + 1, changed = '2020-01-01',"
                        + " state = concat('0:closed:', substring(state, position(' ' in state)))");
        closed.countDown();
        add(writer.get(1, TimeUnit.MINUTES)).set(1, 80);

        assertThat(reader.peek(1)).isNull();
        written.set(true);
    }

    /** Returns when the gate has just been read. Its thread then reads it no more until the condition holds. */
    private static void holdNextReadOfGate(TestPool pool, AtomicBoolean until) throws InterruptedException {
        CountDownLatch read = new CountDownLatch(1);
        pool.hook = (address, sql, answered) -> {
            if (sql.startsWith(READS_GATE) && answered) {
                read.countDown();
            } else if (sql.startsWith(READS_GATE) && read.getCount() == 0) {
                await().untilTrue(until);
            }
        };
        assertThat(read.await(1, TimeUnit.MINUTES)).isTrue();
    }

    @Test
    void aWriterWaitsForTheLeaseThatARenewalDrops() throws Exception {
        String url = withProducts(TestDatabase.emptyOnServer());
        LocalDeployment redis = add(LocalRedis.standalone().links(true).start());
        Link link = redis.clientLink(redis.primary());
        TestPool writersPool = pool(url);
        App writer = add(start(redis, writersPool, NEVER_OLDER, true));
        writer.set(2, 21);
        List<LinkConnection> writersWay = link.connections();
        TestPool readersPool = pool(url);
        App reader = add(start(redis, readersPool, NEVER_OLDER, true));
        await().until(() -> reader.get(1) != null && reader.cache().stats().nearHits() > 5);
        List<LinkConnection> readersWay = new ArrayList<>(link.connections());
        readersWay.removeAll(writersWay);

        AtomicBoolean read = new AtomicBoolean();
        CountDownLatch relies = new CountDownLatch(1);
        CountDownLatch renews = new CountDownLatch(1);
        writersPool.hook = (address, sql, answered) -> {
            if (sql.contains("lockstep_gate")
                    && answered
                    && Thread.currentThread().getName().equals("writer")) {
                relies.countDown();
            } else if (sql.startsWith("update lockstep_gate") && !answered) {
                renews.countDown();
                await().untilTrue(read);
            }
        };
        holdNextReadOfGate(readersPool, read);
        writersWay.forEach(LinkConnection::hold);
        FutureTask<Integer> afterCommit = new FutureTask<>(() -> {
            writer.set(1, 80);
            return reader.peek(1);
        });
        new Thread(afterCommit, "writer").start();
        assertThat(relies.await(1, TimeUnit.MINUTES)).isTrue();
        // As another process renews the gate: with a new number, and without leases.
        TestDatabase.runAt(
                url,
                "update lockstep_gate set version = version + 1, state = concat('0:renewed', substring(state, 3, position(' ' in state) - 3),"
                        + " substring(state, position(' near9001' in state)))");
        assertThat(renews.await(1, TimeUnit.MINUTES)).isTrue();
        long hits = reader.cache().stats().nearHits();
        for (int i = 0; i < 100 && reader.cache().stats().nearHits() == hits; i++) {
            reader.peek(1); // a lease is renewed only while it is used
        }
        // The invalidation comes late, which the lease is there to cover.
        readersWay.forEach(LinkConnection::holdReplies);
        writersWay.forEach(LinkConnection::release);

        // A machine that is too slow for all this within a second lets the writer wait for the gate.
        CompletableFuture.delayedExecutor(2, TimeUnit.SECONDS).execute(() -> read.set(true));
        assertThat(afterCommit.get(1, TimeUnit.MINUTES)).isNull();
        read.set(true);
    }

    @Test
    void aRedisThatHasJustBecomeAReplicaGivesNoHit() throws Exception {
        LocalRedis plan = LocalRedis.standalone().config("repl-diskless-sync-delay", "0");
        LocalDeployment redis = add(plan.start());
        LocalServer primary = redis.primary();
        LocalServer other = add(plan.start()).primary();
        follow(other, primary);
        App app = app(redis, pool(withProducts(TestDatabase.emptyOnServer())), NEVER_OLDER);
        warm(app, 1);
        await().until(() -> String.valueOf(other.command("GET", "prices:~v2:1")).startsWith("V"));
        other.command("REPLICAOF", "NO", "ONE");
        app.set(2, 21); // a new process waits
        app.set(1, 80);
        assertThat(app.peek(1)).isNull();

        follow(primary, other);
        assertThat(app.peek(1)).isNull();
    }

    private static void follow(LocalServer replica, LocalServer primary) {
        replica.command("REPLICAOF", primary.host(), String.valueOf(primary.port()));
        await().until(() ->
                String.valueOf(replica.command("INFO", "replication")).contains("master_link_status:up"));
    }

    @Test
    void aProcessEndsOnlyWhenTheReplicasHaveItsDeletions() throws Exception {
        LocalDeployment redis =
                add(LocalRedis.standalone().replicas(1).links(true).start());
        LocalServer replica = redis.replicas().get(0);
        App writer = app(redis, pool(withProducts(TestDatabase.emptyOnServer())), SOON_EQUAL);
        warm(writer, 1);
        await().until(() ->
                String.valueOf(replica.command("GET", "prices:~v2:1")).startsWith("V"));
        redis.link(redis.primary(), replica).slow(Duration.ofSeconds(1));

        writer.set(1, 80);
        writer.close();
        assertThat(replica.command("GET", "prices:~v2:1")).isNull();
    }
}
