package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What sessions are promised, while links are cut and slowed and a failover takes writes back. */
class SessionReadsIT {

    private LocalDeployment redis;
    private final List<Rollback> rollbacks = new CopyOnWriteArrayList<>();
    private Lockstep cache;

    @BeforeEach
    void start() {
        redis = LocalRedis.sentinel().replicas(2).password("s3cret").links(true).start();
        cache = Lockstep.builder(redis.uri())
                .listener(new LockstepListener() {
                    @Override
                    public void onRollback(Rollback rollback) {
                        rollbacks.add(rollback);
                    }
                })
                .connect();
    }

    @AfterEach
    void stop() {
        cache.close();
        redis.close();
    }

    @Test
    void sixteenSessionsReadTheirWritesMostlyFromReplicas() throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(16);
        try {
            List<Callable<Integer>> users = new ArrayList<>();
            for (int i = 0; i < 16; i++) {
                int user = i;
                users.add(() -> readAndWrite(user, 500));
            }
            int wrong = 0;
            for (Future<Integer> result : threads.invokeAll(users)) {
                wrong += result.get();
            }
            assertThat(wrong).isZero();
            assertThat(cache.stats().replicaReads()).isGreaterThan(16 * 500 * 9 / 10 / 2);
        } finally {
            threads.shutdownNow();
        }
    }

    private int readAndWrite(int user, int calls) {
        Random random = new Random(user);
        Session session = cache.newSession();
        int written = 0;
        int wrong = 0;
        for (int i = 0; i < calls; i++) {
            if (i == 0 || random.nextInt(10) == 0) {
                session.primary().sync().set("user:" + user, Integer.toString(++written));
            } else {
                String seen = session.session().sync().get("user:" + user);
                wrong += Integer.toString(written).equals(seen) ? 0 : 1;
            }
        }
        return wrong;
    }

    @Test
    void aSlowReplicaIsWaitedForAndNeverBelievedEarly() {
        // With the default of 500 ms, a stall of the machine would send reads to the primary.
        Duration patience = Duration.ofSeconds(20);
        try (Lockstep patient =
                Lockstep.builder(redis.uri()).replicaPatience(patience).connect()) {
            await().atMost(patience).until(() -> {
                patient.replica().sync().get("key");
                return patient.stats().replicaReads() > 0;
            });
            long before = patient.stats().replicaReads();
            redis.replicas()
                    .forEach(replica -> redis.link(redis.primary(), replica).slow(Duration.ofMillis(100)));
            for (int i = 0; i < 20; i++) {
                patient.primary().sync().set("key", "v" + i);
                assertThat(patient.replica().sync().get("key")).isEqualTo("v" + i);
            }
            assertThat(patient.stats().replicaReads() - before)
                    .as("with %d fallbacks", patient.stats().fallbacks())
                    .isEqualTo(20);
            assertThat(patient.stats().staleAnswersPrevented()).isPositive();
        }
    }

    @Test
    void aReadThatRacesThePositionOfItsWriteStillGoesToAReplica() {
        Duration patience = Duration.ofSeconds(20);
        Deployment deployment = Deployment.parse(redis.uri()).toBuilder()
                .socketTimeout(patience)
                .timeout(patience.multipliedBy(2))
                .build();
        try (Lockstep patient =
                Lockstep.builder(deployment).replicaPatience(patience).connect()) {
            await().atMost(patience).until(() -> {
                patient.replica().sync().get("key");
                return patient.stats().replicaReads() > 0;
            });
            long before = patient.stats().primaryReads();

            for (int i = 0; i < 3_000; i++) {
                patient.primary().sync().set("key", "v" + i);
                patient.replica().sync().get("key");
            }

            assertThat(patient.stats().primaryReads()).isEqualTo(before);
        }
    }

    @Test
    void aJoinedSessionSharesItsSightWithTheViewsAndTakesOnWhatOthersSaw() {
        redis.replicas().forEach(replica -> redis.link(redis.primary(), replica).slow(Duration.ofMillis(100)));
        try (Lockstep elsewhere = Lockstep.connect(redis.uri())) {
            for (int i = 0; i < 10; i++) {
                Session joined = cache.newJoinedSession();
                cache.primary().sync().set("one", "v" + i);
                assertThat(joined.session().sync().get("one")).isEqualTo("v" + i);
                assertThat(joined.hasWritten()).isFalse();

                joined.session().sync().set("two", "v" + i);
                assertThat(cache.session().sync().get("two")).isEqualTo("v" + i);
                assertThat(joined.hasWritten()).isTrue();

                Session other = elsewhere.newSession();
                other.primary().sync().set("three", "v" + i);
                joined.continueFrom(other.token());
                assertThat(joined.session().sync().get("three")).isEqualTo("v" + i);
            }
        }
    }

    @Test
    void whenNoReplicaCanCatchUpThePrimaryAnswersAndThatIsCounted() {
        redis.replicas().forEach(replica -> redis.link(redis.primary(), replica).cut());
        for (int i = 0; i < 5; i++) {
            cache.primary().sync().set("key", "v" + i);
            assertThat(cache.replica().sync().get("key")).isEqualTo("v" + i);
        }
        assertThat(cache.stats().fallbacks()).isPositive();

        redis.replicas().forEach(replica -> redis.link(redis.primary(), replica).heal());
        long before = cache.stats().replicaReads();
        await().atMost(Duration.ofSeconds(20)).until(() -> {
            cache.primary().sync().set("key", "again");
            assertThat(cache.replica().sync().get("key")).isEqualTo("again");
            return cache.stats().replicaReads() > before;
        });
    }

    @Test
    void aTokenContinuesASessionInAnotherProcess() {
        LocalServer slow = redis.replicas().get(0);
        redis.link(redis.primary(), slow).cut();
        Session here = cache.newSession();
        here.primary().sync().set("handed-over", "new");
        String token = here.token().toString();

        try (Lockstep elsewhere = Lockstep.connect(redis.uri())) {
            Session there = elsewhere.newSession(SessionToken.parse(token));
            for (int i = 0; i < 20; i++) {
                assertThat(there.session().sync().get("handed-over")).isEqualTo("new");
                assertThat(there.replica().sync().get("handed-over")).isEqualTo("new");
            }
        }
    }

    @Test
    void aTokenOfWhatNobodyHasSeenDoesNotKeepAUserFromReplicas() {
        cache.primary().writing(Durability.replicas(2)).sync().set("key", "value");
        Session real = cache.newSession();
        real.primary().sync().set("other", "value");
        String[] parts = real.token().toString().split("~", -1);
        for (String forged : List.of(
                String.join("~", parts[0], parts[1], parts[2], "9".repeat(18)),
                String.join("~", parts[0], parts[1], "f".repeat(40), "5"),
                String.join("~", parts[0], "another", parts[2], "5"))) {
            Session session = cache.newSession(SessionToken.parse(forged));
            // Where the primary is becomes known with its first answer, or a moment later.
            await(forged).atMost(Duration.ofSeconds(20)).until(() -> primaryReads(session, 1) == 0);
            assertThat(primaryReads(session, 20)).as(forged).isZero();
        }
        assertThat(rollbacks).as("a listener cannot tell them from true ones").isNotEmpty();
        assertThat(cache.stats().rollbacks()).isZero();
    }

    /** How many of some reads the primary answers. */
    private long primaryReads(Session session, int reads) {
        long before = cache.stats().primaryReads();
        for (int i = 0; i < reads; i++) {
            assertThat(session.session().sync().get("key")).isEqualTo("value");
        }
        return cache.stats().primaryReads() - before;
    }

    @Test
    void aReadIsNeverOlderThanItsBound() throws Exception {
        LocalServer slow = redis.replicas().get(0);
        View<String, String> bounded = cache.session().reading(Consistency.boundedStaleness(Duration.ofMillis(100)));
        try (Lockstep writer = Lockstep.connect(redis.uri())) {
            writer.primary().sync().set("price", "0");
            redis.link(redis.primary(), slow).cut();
            for (int i = 1; i <= 30; i++) {
                writer.primary().sync().set("price", Integer.toString(i));
                Thread.sleep(120); // the bound itself: what was written before it must be seen
                assertThat(Integer.parseInt(bounded.sync().get("price"))).isEqualTo(i);
            }
        }
        assertThat(cache.stats().replicaReads()).isPositive();
    }

    @Test
    void anyMayBeOldAndAsksNobodyElse() {
        cache.primary().writing(Durability.replicas(2)).sync().set("key", "old");
        assertThat(cache.replica().sync().get("key")).isEqualTo("old");
        redis.replicas().forEach(replica -> redis.link(redis.primary(), replica).cut());
        cache.primary().sync().set("key", "new");

        // The control of all tests here: without a promise the old value is what replicas give.
        assertThat(cache.session().reading(Consistency.any()).sync().get("key")).isEqualTo("old");
        assertThat(cache.session().sync().get("key")).isEqualTo("new");
    }

    @Test
    void whatAFailoverTakesBackIsToldBeforeTheNextAnswer() {
        Session session = cache.newSession();
        Session failing = cache.newSession();
        session.primary().sync().set("key", "kept");
        failing.primary().sync().set("other", "kept");
        assertThat(session.replica().sync().get("key")).isEqualTo("kept");
        assertThat(failing.replica().sync().get("other")).isEqualTo("kept");
        loseWrites(() -> {
            session.primary().sync().set("key", "lost");
            failing.primary().sync().set("other", "lost");
            session.token();
            failing.token();
        });

        assertThat(session.primary().sync().get("key")).isEqualTo("kept");
        assertThat(rollbacks).anyMatch(rollback -> rollback.session() == session);
        assertThatThrownBy(() ->
                        failing.session().onRollback(OnRollback.FAIL).sync().get("other"))
                .isInstanceOf(StaleReadException.class)
                .hasMessageContaining("rolled back writes");
        assertThat(failing.session().onRollback(OnRollback.FAIL).sync().get("other"))
                .isEqualTo("kept");
    }

    @Test
    void aTokenThatAFailoverCutOffIsToldAtOnce() {
        Session session = cache.newSession();
        List<SessionToken> tokens = new ArrayList<>();
        loseWrites(() -> {
            session.primary().sync().set("key", "lost");
            tokens.add(session.token());
        });
        cache.primary().sync().get("key");
        rollbacks.clear();

        Session continued = cache.newSession(tokens.get(0));

        assertThat(rollbacks).hasSize(1).allMatch(rollback -> rollback.session() == continued);
        assertThat(continued.replica().sync().get("key")).isNull();
    }

    /** Acknowledged on the primary while no replica receives anything, then gone with it. */
    private void loseWrites(Runnable writes) {
        LocalServer primary = redis.primary();
        for (LocalServer replica : redis.replicas()) {
            redis.link(primary, replica).cut();
        }
        writes.run();
        primary.kill(); // and with it the bytes that the links hold
    }
}
