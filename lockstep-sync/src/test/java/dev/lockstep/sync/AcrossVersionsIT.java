package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.format.internal.rdb.EveryEncoding;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.ByteArrayCodec;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Copies between servers of two releases, both ways: equal, or a message that names what cannot cross. One is that of
 * {@code -Dlockstep.server-bin=FILE}, as in every test; the other that of {@code -Dlockstep.other-server-bin=FILE}, else
 * the Redis 7.0 that comes along. Where both are of one release, there is nothing to test.
 */
class AcrossVersionsIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final String REFUSAL =
            "The key 'with:times' .database 0. cannot be copied: the value .RDB type 2[245]. has hash field TTLs, .*--lose field-expiry.*--exclude.*";

    @TempDir
    Path spool;

    private static LocalDeployment one() {
        return started(LocalRedis.standalone());
    }

    private static LocalDeployment other() {
        String given = System.getProperty("lockstep.other-server-bin", "");
        LocalRedis plan = LocalRedis.standalone();
        return started(given.isBlank() ? plan.embeddedServer() : plan.serverBin(Path.of(given)));
    }

    private static LocalDeployment started(LocalRedis plan) {
        LocalDeployment deployment = plan.start();
        if (!Releases.knows(deployment, "FUNCTION")) {
            return deployment;
        }
        // Only from 7.0 on there are lists of one encoding, which DEBUG makes small enough for a test.
        deployment.close();
        return plan.config("enable-debug-command", "yes").start();
    }

    private Sync start(LocalDeployment source, LocalDeployment target) {
        return settings(source, target).start();
    }

    private SyncSettings settings(LocalDeployment source, LocalDeployment target) {
        assumeFalse(source.serverVersion().equals(target.serverVersion()), "Both are of one release");
        return Sync.from(Copying.patient(source)).to(Copying.patient(target)).spool(spool);
    }

    @Test
    void whatOneHasTheOtherGets() throws Exception {
        try (LocalDeployment source = one();
                LocalDeployment target = other()) {
            becomesEqual(source, target);
        }
    }

    @Test
    void whatTheOtherHasOneGets() throws Exception {
        try (LocalDeployment source = other();
                LocalDeployment target = one()) {
            becomesEqual(source, target);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aClaimOfADeletedEntryLeavesTheSamePendingEntries(boolean fromOne) throws InterruptedException {
        try (LocalDeployment source = fromOne ? one() : other();
                LocalDeployment target = fromOne ? other() : one();
                Sync sync = start(source, target)) {
            Copies.awaitInStep(sync, BOUND);
            for (String line : List.of(
                    "XADD s 1-1 f v",
                    "XADD s 2-1 f v",
                    "XGROUP CREATE s g 0",
                    "XREADGROUP GROUP g first STREAMS s >",
                    "XDEL s 1-1",
                    "XCLAIM s g second 0 1-1 2-1")) {
                source.primary().command(line.split(" ", -1));
            }
            Object pending = source.primary().command("XPENDING", "s", "g");
            await().atMost(BOUND)
                    .ignoreExceptions()
                    .untilAsserted(() -> assertThat(target.primary().command("XPENDING", "s", "g"))
                            .isEqualTo(pending));
            assertThat(Verify.between(Copying.patient(source), Copying.patient(target))
                            .run()
                            .differences())
                    .isEmpty();
        }
    }

    private void becomesEqual(LocalDeployment source, LocalDeployment target) throws Exception {
        boolean functions = Releases.knows(source, "FUNCTION") && Releases.knows(target, "FUNCTION");
        if (Releases.knows(source, "FUNCTION")) {
            writeEveryEncoding(source, Releases.knows(source, "HPEXPIREAT") && Releases.knows(target, "HPEXPIREAT"));
            if (!functions) {
                source.primary().command("FUNCTION", "FLUSH");
            }
        }
        try (Sync sync = start(source, target);
                Writer writer = new Writer(source)) {
            Copies.awaitInStep(sync, BOUND);
            DataSet.write(writer, 0);
            DataSet.write(writer, 1);
            DataSet.change(writer);
            DataSet.cross(writer);
            Copies.awaitInStep(sync, BOUND);
            VerifyResult verified = Verify.between(Copying.patient(source), Copying.patient(target))
                    .run();
            assertThat(verified.verdict()).as(verified.toString()).isEqualTo(VerifyResult.Verdict.EQUAL);
            long keys = 0;
            try (Comparison comparison = new Comparison(source, target)) {
                for (int database = 0; database < 10; database++) {
                    assertThat(comparison.differences(database)).isEmpty();
                }
                keys = comparison.keys();
            }
            if (functions) {
                assertThat(String.valueOf(target.primary().command("FUNCTION", "LIST")))
                        .contains("f1", "f2");
            }
            System.out.printf("%s to %s: %,d keys equal%n", source.serverVersion(), target.serverVersion(), keys);
        }
    }

    private static void writeEveryEncoding(LocalDeployment to, boolean fieldTtls) {
        RedisClient client =
                RedisClient.create(RedisURI.create("127.0.0.1", to.primary().port()));
        try {
            RedisCommands<byte[], byte[]> redis =
                    client.connect(ByteArrayCodec.INSTANCE).sync();
            new EveryEncoding(redis, fieldTtls).write();
        } finally {
            client.shutdown();
        }
    }

    @Test
    void aTypeThatTheTargetDoesNotKnowIsNamed() {
        try (LocalDeployment source = one();
                LocalDeployment target = other()) {
            writeFieldTtl(source, target);
            try (Sync sync = start(source, target)) {
                assertThatThrownBy(() -> sync.awaitInStep(BOUND))
                        .isInstanceOf(SyncException.class)
                        .hasMessageMatching(REFUSAL);
            }
        }
    }

    @Test
    void aTypeThatComesLaterIsNamed() throws Exception {
        try (LocalDeployment source = one();
                LocalDeployment target = other();
                Sync sync = start(source, target)) {
            Copies.awaitInStep(sync, BOUND);
            writeFieldTtl(source, target);
            assertThatThrownBy(() -> sync.await(Duration.ofMillis(50), now -> {}))
                    .isInstanceOf(SyncException.class)
                    .hasMessageContainingAll("key 'with:times'", "--lose field-expiry");
        }
    }

    @Test
    @Tag("long")
    void aLossThatIsAllowedIsToldOnceAndADryRunNamesItsKey() throws Exception {
        try (LocalDeployment source = one();
                LocalDeployment target = other()) {
            assumeTrue(Releases.knows(source, "HPEXPIREAT") && !Releases.knows(target, "HPEXPIREAT"));
            source.primary().command("HSET", "plain", "a", "1");
            assertThat(settings(source, target).preflight().findings().toString())
                    .contains("supports all values currently in the source");
            writeFieldTtl(source, target);
            source.primary().command("COPY", "with:times", "again");
            assertThat(settings(source, target).exclude("again").preflight().obstacles())
                    .singleElement()
                    .asString()
                    .contains("'with:times'", "--lose field-expiry");
            List<String> warnings = new CopyOnWriteArrayList<>();
            SyncSettings lossy = settings(source, target).lose("field-expiry").listener(Releases.collecting(warnings));
            assertThat(lossy.preflight().obstacles()).isEmpty();
            try (Sync sync = Copies.inStep(lossy, BOUND)) {
                assertThat(target.primary().command("HMGET", "with:times", "a", "b"))
                        .hasToString("[1, 2]");
                assertThat(target.primary().command("HMGET", "again", "a", "b")).hasToString("[1, 2]");
                assertThat(warnings)
                        .as(sync.progress().toString())
                        .singleElement()
                        .asString()
                        .contains("--lose field-expiry");
                Verify verify = Verify.between(Deployment.parse(source.uri()), Deployment.parse(target.uri()));
                assertThat(verify.run().differing()).isEqualTo(2);
                assertThat(verify.lose("field-expiry").run().verdict()).isEqualTo(VerifyResult.Verdict.EQUAL);
            }
        }
    }

    @Test
    @Tag("long")
    void aDryRunSaysWhatItDidNotRead() throws Exception {
        try (LocalDeployment source = one();
                LocalDeployment target = other()) {
            writeFieldTtl(source, target);
            source.primary().command("HSET", "with:times", "large", "x".repeat(2 << 20));
            assertThat(settings(source, target).preflight().findings().toString())
                    .contains("Only a sample", "skipped 1 of these", "reports 1 hash key with field TTLs");
        }
    }

    @Test
    @Tag("long")
    void aHashWhoseFieldsExpiredOnTheWayDoesNotStopTheCopy() throws Exception {
        try (LocalDeployment source = one();
                LocalDeployment target = other()) {
            assumeTrue(Releases.knows(source, "HPEXPIREAT") && Releases.knows(target, "HPEXPIREAT"));
            LocalServer server = source.primary();
            server.command("DEBUG", "SET-ACTIVE-EXPIRE", "0");
            server.command("HSETEX", "all", "PX", "1", "FIELDS", "2", "a", "1", "b", "2");
            server.command("HSET", "some", "stays", "1");
            server.command("HSETEX", "some", "PX", "1", "FIELDS", "1", "a", "1");
            try (Sync sync = start(source, target)) {
                Copies.awaitInStep(sync, BOUND);
                assertThat(target.primary().command("HGETALL", "all")).hasToString("[]");
                assertThat(target.primary().command("HGETALL", "some")).hasToString("[stays, 1]");
            }
        }
    }

    private static void writeFieldTtl(LocalDeployment source, LocalDeployment target) {
        assumeTrue(
                Releases.knows(source, "HPEXPIREAT") && !Releases.knows(target, "HPEXPIREAT"),
                "No type that only one knows");
        LocalServer server = source.primary();
        server.command("HSET", "with:times", "a", "1", "b", "2");
        server.command("HPEXPIRE", "with:times", "7200000", "FIELDS", "1", "a");
    }
}
