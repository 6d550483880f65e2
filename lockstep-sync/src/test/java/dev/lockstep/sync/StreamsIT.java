package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.rdb.DumpPayload;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.ByteArrayCodec;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Streams across releases, and what of them no server replicates. With {@code -Dlockstep.newer-server-bin=FILE} that server is the
 * source; else payloads that Redis 8.6.2 and 8.8.0 gave for DUMP stand for it.
 */
@Tag("long")
class StreamsIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private static final String NEWER = "lockstep.newer-server-bin";

    /** Two entries, a group whose consumer c has the first pending, and a group that has read nothing. */
    static final String OF_8_6 =
            "GgEQAAAAAAAAAAEAAAAAAAAAASgoAAAADwACAQABAQGBZgIAAQIBAAEAAYF2AgQBAgEAAQEBgXcCBAH/AgECAQEAAAICAWcBAQEBAAAAAAAAAAEAAAAAAAAAAfdSQK+iAQAAAQEBY/dSQK+iAQAA91JAr6IBAAABAAAAAAAAAAEAAAAAAAAAAQFoAQKB//////////8AAEBkQGQAAAANADMNAsX7JGCs";

    private static final String OF_8_8 =
            "GwEQAAAAAAAAAAEAAAAAAAAAASgoAAAADwACAQABAQGBZgIAAQIBAAEAAYF2AgQBAgEAAQEBgXcCBAH/AgECAQEAAAICAWcBAQEBAAAAAAAAAAEAAAAAAAAAAdhMQK+iAQAAAQEBY9hMQK+iAQAA2ExAr6IBAAABAAAAAAAAAAEAAAAAAAAAAQABaAECgf//////////AAAAQGRAZAAAAA4AFbVi/T5Td6I=";
    static final String WITH_IDMP =
            "GwEQAAAAAAAAAAEAAAAAAAAAATw8AAAAFAADAQABAQGBZgIAAQIBAAEAAYF2AgQBAgEAAQEBgXcCBAECAfT5TUCvogEAAAnf/wKBeAIEAf8DgQAAAaKvQE36AAEBAAADAgFnAQEBAQAAAAAAAAABAAAAAAAAAAFXTUCvogEAAAEBAWNXTUCvogEAAFdNQK+iAQAAAQAAAAAAAAABAAAAAAAAAAEAAWgBAoH//////////wAAAEBkQGQBAXABAW2BAAABoq9ATfoAAQAOADBMpJAJDYJw";
    private static final String GIVEN_BACK =
            "GwEQAAAAAAAAAAEAAAAAAAAAASgoAAAADwACAQABAQGBZgIAAQIBAAEAAYF2AgQBAgEAAQEBgXcCBAH/AgECAQEAAAICAWcBAQEBAAAAAAAAAAEAAAAAAAAAAQAAAAAAAAAAAQEBY+RNQK+iAQAA5E1Ar6IBAAAAAQAAAAAAAAABAAAAAAAAAAEBaAECgf//////////AAAAQGRAZAAAAA4ASfqBvnQUyRE=";

    private static byte[] cut(String payload, RdbFormat target) {
        return DumpPayload.forTarget(Base64.getDecoder().decode(payload), target, Set.of(), warning -> {});
    }

    private static byte[] lossy(String payload, RdbFormat target) {
        return DumpPayload.forTarget(
                Base64.getDecoder().decode(payload), target, EnumSet.allOf(Loss.class), warning -> {});
    }

    @Test
    void newerStreamsAreCutToEveryFormThatThisServerReads() {
        try (LocalDeployment target = LocalRedis.standalone().start();
                RedisClient client = RedisClient.create(
                        RedisURI.create("127.0.0.1", target.primary().port()))) {
            RedisCommands<byte[], byte[]> redis =
                    client.connect(ByteArrayCodec.INSTANCE).sync();
            byte[] key = {'s'};
            redis.set(key, key);
            RdbFormat own = RdbFormat.ofPayload(redis.dump(key));
            for (RdbFormat form : Stream.of(9, 10, 11, 12, 13, 80)
                    .map(RdbFormat::new)
                    .filter(own::supports)
                    .toList()) {
                for (String payload : List.of(OF_8_6, OF_8_8)) {
                    redis.del(key);
                    redis.restore(key, 0, cut(payload, form));
                    LocalServer server = target.primary();
                    assertThat(server.command("XRANGE", "s", "-", "+")).hasToString("[[1-1, [f, v]], [1-2, [f, w]]]");
                    assertThat(server.command("XPENDING", "s", "g")).hasToString("[1, 1-1, 1-1, [[c, 1]]]");
                    assertThat(server.command("XPENDING", "s", "h")).asString().startsWith("[0,");
                }
                redis.del(key);
                redis.restore(key, 0, lossy(GIVEN_BACK, form));
                assertThat(target.primary().command("XPENDING", "s", "g"))
                        .hasToString("[1, 1-1, 1-1, [[lockstep-released, 1]]]");
                redis.del(key);
                redis.restore(key, 0, lossy(WITH_IDMP, form));
                assertThat(redis.xlen(key)).isEqualTo(3);
            }
        }
    }

    @Test
    void whatTheCutWouldLoseIsRefusedByName() {
        assertThatThrownBy(() -> cut(GIVEN_BACK, RdbFormat.REDIS_8_6))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContainingAll("XNACK", "--lose released-entries", "--exclude");
        assertThatThrownBy(() -> cut(WITH_IDMP, new RdbFormat(80)))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContainingAll("IDMP", "--lose duplicate-ids", "--exclude");
        assertThat(cut(WITH_IDMP, RdbFormat.REDIS_8_6)).startsWith(26);
    }

    private static void run(LocalDeployment at, String... lines) {
        for (String line : lines) {
            at.primary().command(line.split(" ", -1));
        }
    }

    private static void work(LocalDeployment source, String key) {
        for (int i = 1; i <= 300; i++) {
            run(source, "XADD " + key + " MAXLEN ~ 250 " + i + "-1 field " + i);
        }
        run(
                source,
                "XGROUP CREATE " + key + " g 0",
                "XGROUP CREATE " + key + " h $",
                "XREADGROUP GROUP g one COUNT 5 STREAMS " + key + " >",
                "XREADGROUP GROUP g two COUNT 5 STREAMS " + key + " >",
                "XAUTOCLAIM " + key + " g two 0 - COUNT 2",
                "XDEL " + key + " 299-1");
    }

    private static VerifyResult verify(LocalDeployment source, LocalDeployment target) throws InterruptedException {
        return Verify.between(Copying.patient(source), Copying.patient(target)).run();
    }

    @Test
    void aCutOverAsksForNoMoreThanAReplicaGets() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
            work(source, "jobs");
            run(source, "XREADGROUP GROUP h idle STREAMS jobs 0", "XREADGROUP GROUP g one STREAMS jobs 0");
            CutOver end = sync.cutOver(
                    Duration.ofSeconds(10),
                    () -> verify(source, target).verdict() == VerifyResult.Verdict.EQUAL,
                    text -> {});
            assertThat(end.done()).isTrue();
            assertThat(Contents.of(target, 1, 0)).containsKey("0 jobs");
            assertThat(target.primary().command("DBSIZE")).as("with the mark").isEqualTo(2L);
        }
    }

    @Test
    void whatOnlyTheSourceHasHidesNothingThatOnlyTheTargetHas() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            for (LocalDeployment each : List.of(source, target)) {
                run(
                        each,
                        "XADD s 1-1 f v",
                        "XADD s 1-2 f v",
                        "XGROUP CREATE s g 0",
                        "XREADGROUP GROUP g c STREAMS s >");
            }
            run(
                    source,
                    "XGROUP CREATECONSUMER s g a",
                    "XGROUP CREATECONSUMER s g b",
                    "XCLAIM s g c 0 1-1 RETRYCOUNT 9");
            run(target, "XGROUP CREATECONSUMER s g foreign", "XCLAIM s g c 0 1-2 RETRYCOUNT 2");
            assertThat(verify(source, target).toString())
                    .contains("1 consumer is only in the target", "2 entries differ");
        }
    }

    private static LocalDeployment newer() {
        return LocalRedis.standalone()
                .serverBin(Path.of(System.getProperty(NEWER)))
                .start();
    }

    @Test
    @EnabledIfSystemProperty(named = NEWER, matches = ".+")
    void theStreamsOfANewerServerAreCopiedAndFollowed() throws InterruptedException {
        try (LocalDeployment source = newer();
                LocalDeployment target = LocalRedis.standalone().start()) {
            work(source, "before");
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                work(source, "after");
                run(source, "XCFGSET before IDMP-DURATION 50");
                await().atMost(BOUND).untilAsserted(() -> {
                    Copies.awaitInStep(sync, BOUND);
                    VerifyResult result = verify(source, target);
                    assertThat(result.verdict()).as(result.toString()).isEqualTo(VerifyResult.Verdict.EQUAL);
                });
            }
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:1");
        }
    }

    @ParameterizedTest
    @CsvSource({"XNACK, XNACK s g FAIL IDS 1 1-1, XNACK", "XCFGSET, XADD s IDMP producer message * f v, IDMP"})
    @EnabledIfSystemProperty(named = NEWER, matches = ".+")
    void whatOnlyTheNewerServerCanHoldStopsTheCopy(String since, String line, String name) throws InterruptedException {
        try (LocalDeployment source = newer();
                LocalDeployment target = LocalRedis.standalone().start();
                LocalDeployment second = LocalRedis.standalone().start()) {
            assumeTrue(Releases.knows(source, since) && !Releases.knows(target, since));
            run(source, "XADD s 1-1 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >");
            try (Sync live = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                run(source, line);
                awaitStop(live, name);
            }
            try (Sync first = Copies.slow(source, second, spool).start()) {
                awaitStop(first, name);
            }
        }
    }

    @Test
    @EnabledIfSystemProperty(named = NEWER, matches = ".+")
    void arraysAreCopiedToAServerThatHasThemAndNamedElsewhere() throws InterruptedException {
        try (LocalDeployment source = newer();
                LocalDeployment same = newer();
                LocalDeployment older = LocalRedis.standalone().start()) {
            assumeTrue(Releases.knows(source, "ARSET") && !Releases.knows(older, "ARSET"));
            run(source, "ARMSET a 0 x 1 7 2 1.5 100000 a-text-of-some-length", "ARINSERT a y");
            run(source, "XADD s 1-1 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >");
            run(source, "XNACK s g FAIL IDS 1 1-1", "XADD s IDMP producer message * f v");
            Copies.inStep(Copies.slow(source, same, spool.resolve("same")), BOUND)
                    .close();
            String[] read = {"ARMGET", "a", "0", "1", "2", "100000"};
            assertThat(same.primary().command(read)).isEqualTo(source.primary().command(read));
            run(source, "ARSET a-large-one 0 " + "x".repeat(2 << 20));
            assertThat(Copies.slow(source, older, spool).preflight().obstacles().toString())
                    .contains(
                            "key 'a'",
                            "key 'a-large-one'",
                            "an array (RDB type 28)",
                            "key 's'",
                            "--lose released-entries --lose duplicate-ids");
            List<String> warnings = new ArrayList<>();
            Copies.inStep(
                            Copies.slow(source, older, spool)
                                    .exclude("a*")
                                    .lose("released-entries", "duplicate-ids")
                                    .listener(Releases.collecting(warnings)),
                            BOUND)
                    .close();
            assertThat(older.primary().command("XPENDING", "s", "g"))
                    .hasToString("[1, 1-1, 1-1, [[lockstep-released, 1]]]");
            assertThat(warnings).filteredOn(text -> text.contains("--lose")).hasSize(2);
            run(source, "DEL a a-large-one");
            assertThat(verify(source, older).verdict()).isEqualTo(VerifyResult.Verdict.EQUAL);
            run(source, "XCLAIM s g c 0 1-1");
            assertThat(verify(source, older).verdict()).isEqualTo(VerifyResult.Verdict.DIFFERENT);
        }
    }

    private static void awaitStop(Sync sync, String name) {
        await().atMost(BOUND)
                .untilAsserted(() -> assertThatThrownBy(() -> sync.awaitInStep(Duration.ZERO))
                        .hasMessageContainingAll("key 's'", name, "--exclude"));
    }
}
