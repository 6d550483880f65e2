package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.Child;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Commands and keys that the heap cannot hold, or not all at once. */
@Tag("long")
class SmallHeapIT {
    private static final int LARGE = 40 << 20;

    @TempDir
    private Path temp;

    private Path largeFile() throws IOException {
        return Files.writeString(
                temp.resolve("large.aof"),
                "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$" + LARGE + "\r\n" + "x".repeat(LARGE) + "\r\n");
    }

    private Child start(String... args) throws IOException {
        return Child.start(temp, Map.of("JAVA_TOOL_OPTIONS", "-Xmx40m"), args);
    }

    private static void assertNoVerdict(Child child) throws Exception {
        assertThat(child.end()).as(child.err()).isEqualTo(1);
        assertThat(child.err())
                .contains("Out of memory reading", "large.aof at byte 0", "JDK_JAVA_OPTIONS=-Xmx")
                .doesNotContainIgnoringCase("damage", "sound", "\tat ");
    }

    @Test
    void theFileAndTheCureAreNamedBeforeTheTargetChanges() throws Exception {
        Path file = largeFile();
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            target.primary().command("SET", "living", "1");
            String to = "--to=" + target.uri() + "?connectTimeout=5000ms";
            try (Child verify = start("verify", file.toString());
                    Child load = start("sync", "--from=file:" + file, to, "--existing=wipe", "--salvage")) {
                assertNoVerdict(verify);
                assertNoVerdict(load);
            }
            assertThat(target.primary().command("GET", "living")).isEqualTo("1");
        }
    }

    private static void setLongKey(LocalDeployment servers, String value) {
        servers.primary().command("SET", "k".repeat(LARGE), value);
    }

    @Test
    void aKeyNameBeyondTheHeapIsNotBlamedOnTheServer() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            setLongKey(source, "1");
            String from = "--from=" + source.uri() + "?connectTimeout=5000ms";
            String to = "--to=" + target.uri() + "?connectTimeout=5000ms";
            for (String[] args : List.of(
                    new String[] {"verify", from, to},
                    new String[] {"sync", from, to, "--way=key-by-key", "--spool=" + temp.resolve("spool")})) {
                try (Child child = start(args)) {
                    assertThat(child.end()).as(child.err()).isEqualTo(1);
                    assertThat(child.err())
                            .contains("ran out of memory", "JDK_JAVA_OPTIONS=-Xmx")
                            .doesNotContain("available", "\tat ");
                }
            }
        }
    }

    @Test
    void aKeyNameBeyondTheHeapCanBeLeftOutOfACopy() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            setLongKey(source, "1");
            source.primary().command("SET", "other", "1");
            try (Child sync = start(
                    "sync",
                    "--from=" + source.uri() + "?connectTimeout=5000ms",
                    "--to=" + target.uri() + "?connectTimeout=5000ms",
                    "--exclude=kkk*",
                    "--until-caught-up",
                    "--spool=" + temp.resolve("spool"))) {
                assertThat(sync.end()).as(sync.err()).isZero();
            }
            assertThat(target.primary().command("GET", "other")).isEqualTo("1");
        }
    }

    @Test
    void aLongKeyNameIsComparedAndAbbreviated() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            setLongKey(source, "1");
            setLongKey(target, "2");
            try (Child verify = Child.start(
                    temp,
                    Map.of("JAVA_TOOL_OPTIONS", "-Xmx1g"),
                    "verify",
                    "--from=" + source.uri() + "?connectTimeout=5000ms",
                    "--to=" + target.uri() + "?connectTimeout=5000ms")) {
                assertThat(verify.line()).as(verify.err()).startsWith("DIFFERENT: 1 key compared, 1 different");
                StringBuilder report = new StringBuilder();
                for (String line = verify.line(); line != null; line = verify.line()) {
                    report.append(line);
                }
                assertThat(report.length()).isLessThan(1_000);
                assertThat(report).contains("k… (" + LARGE + " bytes) (SHA-1 ", "different content");
            }
        }
    }

    @Test
    void aWrongChecksumStillMeansDamage() throws Exception {
        largeFile();
        Files.writeString(temp.resolve("a.manifest"), "file large.aof seq 1 type i sha256 " + "0".repeat(64));
        try (Child verify = start("verify", temp.toString())) {
            assertThat(verify.end()).as(verify.err()).isEqualTo(3);
        }
    }

    @Tag("full")
    @Test
    void moreKeysThanTheHeapTracksFitIntoTheirServerAgain() throws Exception {
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer server = target.primary();
            server.command("EVAL", "for i = 1, 220000 do redis.call('SET', 'k:' .. i, 'v') end", "0");
            server.command("SAVE");
            Path file = Files.copy(server.directory().resolve("dump.rdb"), temp.resolve("dump.rdb"));
            long used = Long.parseLong(
                    String.valueOf(server.command("INFO", "memory")).replaceFirst("(?s).*used_memory:(\\d+).*", "$1"));
            server.command("CONFIG", "SET", "maxmemory", "" + used * 10 / 9);
            server.command("FLUSHALL");
            server.command("SET", "k:1", "own");

            try (Child load = start(
                    "sync",
                    "--from=file:" + file,
                    "--to=" + target.uri() + "?connectTimeout=5000ms",
                    "--existing=keep")) {
                assertThat(load.end()).as(load.err()).isZero();
                assertThat(load.err()).contains("too small to track all keys in the files", "'k:1'");
            }
            assertThat(server.command("DBSIZE")).isEqualTo(220_000L);
            assertThat(server.command("GET", "k:1")).isEqualTo("own");
        }
    }

    @Tag("full")
    @Test
    void shardsTakeTurnsWithLargeCommandsWhileTheTargetStalls() throws Exception {
        try (LocalDeployment source =
                        LocalRedis.cluster().shards(12).replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start();
                Child sync = Child.start(
                        temp,
                        Map.of("JAVA_TOOL_OPTIONS", "-Xmx64m"),
                        "sync",
                        "--from=" + source.uri() + "?connectTimeout=5000ms",
                        "--to=" + target.uri() + "?connectTimeout=5000ms",
                        "--spool=" + temp.resolve("spool"))) {
            for (String value : List.of("small", "x".repeat(5 << 20))) {
                target.primary().command("CLIENT", "PAUSE", value.length() > 5 ? "4000" : "0", "WRITE");
                for (int shard = 0; shard < 12; shard++) {
                    String key = keyOfShard(source, shard);
                    source.primaries().get(shard).command("SET", key, value);
                }
                Awaitility.await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> {
                    assertThat((List<?>) target.primary().command("KEYS", "key:*"))
                            .as(sync.err())
                            .hasSize(12)
                            .allMatch(key -> Long.valueOf(value.length())
                                    .equals(target.primary().command("STRLEN", String.valueOf(key))));
                });
            }
            assertThat(sync.err()).doesNotContain("OutOfMemoryError");
        }
    }

    @Tag("full")
    @Test
    void lateWritesAreRepairedAmongMoreExpiryTimesThanTheHeapTracks() throws Exception {
        String visit =
                "for i = ARGV[1], ARGV[2], ARGV[3] do redis.call('INCR', 'k:' .. i) redis.call('PEXPIRE', 'k:' .. i, ARGV[4]) end";
        ConditionFactory soon = Awaitility.await().atMost(Duration.ofSeconds(90));
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer primary = source.primary();
            LocalServer replica = source.addReplica();
            for (int first = 0; first < 400_000; first += 10_000) {
                primary.command("EVAL", visit, "0", "" + first, "" + (first + 9_999), "1", "40000");
            }
            try (Child sync = start(
                    "sync",
                    "--from=" + source.uri(),
                    "--to=" + target.uri(),
                    "--spool=" + temp.resolve("spool"),
                    "--log")) {
                soon.until(() -> sync.err().contains(": live"));
                replica.command("CLIENT", "PAUSE", "600000", "WRITE");
                primary.command("EVAL", visit, "0", "0", "399999", "100", "3600000");
                soon.until(() -> target.primary().command("GET", "k:399999") == null);
                replica.command("CLIENT", "UNPAUSE");

                String sum =
                        "local sum = 0 for i = 0, 399999, 100 do sum = sum + (redis.call('GET', 'k:' .. i) or 0) end return sum";
                soon.untilAsserted(() -> assertThat(target.primary().command("EVAL", sum, "0"))
                        .as(sync.err())
                        .isEqualTo(8_000L));
                assertThat(sync.err()).contains("than can be tracked in the heap");
                assertThat(primary.calls("dump")).isGreaterThanOrEqualTo(4_000);
            }
        }
    }

    private static String keyOfShard(LocalDeployment cluster, int shard) {
        LocalServer primary = cluster.primaries().get(shard);
        for (int number = 0; ; number++) {
            long slot = (Long) Objects.requireNonNull(primary.command("CLUSTER", "KEYSLOT", "key:" + number));
            if (cluster.primary((int) slot).equals(primary)) {
                return "key:" + number;
            }
        }
    }
}
