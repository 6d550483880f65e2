package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.Child;
import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.StatefulRedisClusterConnection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** {@code sync} on real servers: what is printed, what is in the target then, and how it ends. */
@Timeout(120)
@TestInstance(Lifecycle.PER_CLASS)
@Tag("long")
class SyncCommandIT {
    private static final int KEYS = 500;

    /** The first connection of a JVM may take its time where others compile or test. */
    private static final String SLOW = "?connectTimeout=5000ms";

    @TempDir
    private Path temp;

    private LocalDeployment source;
    private LocalDeployment target;

    @BeforeAll
    void start() {
        // A PING that is on its way to the copy would show as lag in the last line.
        source = LocalRedis.standalone()
                .password("s3cret")
                .config("repl-ping-replica-period", "3600")
                .start();
        target = LocalRedis.cluster().replicas(0).start();
    }

    @AfterAll
    void stop() {
        source.close();
        target.close();
    }

    private String[] words(String spool, String... more) {
        List<String> words = List.of(
                "sync",
                "--from",
                source.uri() + SLOW,
                "--to",
                target.uri() + SLOW,
                "--spool",
                temp.resolve(spool).toString());
        return Stream.concat(words.stream(), Arrays.stream(more)).toArray(String[]::new);
    }

    private Run sync(String spool, String... more) {
        Run run = Run.of(words(spool, more));
        assertThat(run.out() + run.err()).doesNotContain("s3cret", "\tat ");
        return run;
    }

    /** The same value for every key at the source. */
    private void write(String value) {
        for (int i = 0; i < KEYS; i++) {
            assertThat(source.primary().command("SET", "key-" + i, value)).isEqualTo("OK");
        }
    }

    private void assertCopied(String value) {
        RedisClusterClient client = RedisClusterClient.create(
                target.uri().replaceFirst("-cluster", "").replaceFirst(",.*", ""));
        try (StatefulRedisClusterConnection<String, String> connection = client.connect()) {
            String[] keys = IntStream.range(0, KEYS).mapToObj(i -> "key-" + i).toArray(String[]::new);
            assertThat(connection.sync().mget(keys))
                    .as("the keys of the target")
                    .allMatch(found -> found.getValueOrElse("").equals(value));
        } finally {
            client.shutdown();
        }
    }

    private String fullCopies() {
        return String.valueOf(source.primary().command("INFO", "stats"))
                .lines()
                .filter(line -> line.startsWith("sync_full:"))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void namedCopiesShareATargetIfTheirKeysAreApart() {
        try (LocalDeployment from = LocalRedis.standalone()
                        .config("repl-diskless-sync-delay", "0")
                        .start();
                LocalDeployment shared = LocalRedis.standalone().start()) {
            from.primary().command("SET", "key", "1");
            if (!String.valueOf(shared.primary().command("INFO", "server")).contains("redis_version:6.")) {
                shared.primary()
                        .command("FUNCTION", "LOAD", "#!lua name=other\nredis.register_function('f', function() end)");
            }
            String spool = temp.resolve("named").toString();
            String pair = " --from " + from.uri() + SLOW + " --to " + shared.uri() + SLOW + " --copy-name ";
            String sync = "sync --until-caught-up --spool " + spool + pair;
            assertThat(Run.of((sync + "a --map-prefix =a:").split(" ", -1)).code())
                    .isZero();
            Run refused = Run.of((sync + "b").split(" ", -1));
            assertThat(refused.code()).isEqualTo(1);
            assertThat(refused.err()).contains("sync 'a'", "sync 'b'");
            assertThat(Run.of((sync + "b:").split(" ", -1)).code()).isEqualTo(2);
            assertThat(Run.of((sync + "b --map-prefix =b:").split(" ", -1)).code())
                    .isZero();
            assertThat(Run.of(("verify" + pair + "a --map-prefix =a:").split(" ", -1))
                            .code())
                    .isZero();
        }
    }

    @Test
    void exchangedSidesTakeNothingAway() {
        try (LocalDeployment empty = LocalRedis.standalone().start();
                LocalDeployment full = LocalRedis.standalone().start()) {
            full.primary().command("SET", "precious", "1");
            String[] words = {
                "sync",
                "--until-caught-up",
                "--from",
                empty.uri() + SLOW,
                "--to",
                full.uri() + SLOW,
                "--spool",
                temp.resolve("exchanged").toString()
            };
            Run run = Run.of(words);
            assertThat(run.code()).isEqualTo(1);
            assertThat(run.err()).contains("The target already has 1 key", "not swapped");
            assertThat(Run.of(with(words, "--dry-run")).out()).contains("not swapped");
            Run replacing = Run.of(with(words, "--existing", "replace"));
            assertThat(replacing.code()).isEqualTo(1);
            assertThat(replacing.err()).contains("The source is empty, but the target is not");
            assertThat(Run.of(with(words, "--existing", "wipe", "--dry-run")).out())
                    .contains("The source is empty, but the target is not");
            assertThat(full.primary().command("GET", "precious")).isEqualTo("1");

            Run wanted = Run.of(with(words, "--existing", "replace", "--no-fail-on-empty"));
            assertThat(wanted.code()).isZero();
            assertThat(wanted.err())
                    .contains("The target already has 1 key. Keys that are not in the source will be deleted.");
            assertThat(full.primary().command("EXISTS", "precious")).isEqualTo(0L);
        }
    }

    @Test
    void aCopyIsMadeAndGoneOnWithAndEndsAsAsked() throws Exception {
        write("first");
        Run first = sync("spool", "--until-caught-up", "--json");
        assertThat(first.code()).as(first.err()).isZero();
        assertCopied("first");
        List<String> reported = first.out().lines().toList();
        JsonNode last = JsonMapper.shared().readTree(reported.get(reported.size() - 1));
        assertThat(last.propertyNames())
                .containsExactly("schemaVersion", "from", "to", "elapsedMillis", "inStep", "shards", "member");
        assertThat(last.get("from").asString()).contains("***");
        assertThat(last.get("inStep").asBoolean()).isTrue();
        JsonNode shard = last.get("shards").get(0);
        assertThat(shard.propertyNames())
                .containsExactly(
                        "shard",
                        "phase",
                        "snapshotBytes",
                        "snapshotTotalBytes",
                        "keys",
                        "keysPerSecond",
                        "bytesPerSecond",
                        "secondsLeft",
                        "commands",
                        "lagBytes",
                        "lagMillis",
                        "problem");
        assertThat(shard.get("phase").asString()).isEqualTo("LIVE");
        assertThat(shard.get("keys").asInt()).isEqualTo(KEYS);
        assertThat(shard.get("lagBytes").asLong()).isZero();
        assertThat(shard.get("problem").isNull()).isTrue();

        write("second");
        String copies = fullCopies();
        Run second = sync("another-spool", "--until-caught-up");
        assertThat(second.code()).as(second.err()).isZero();
        assertThat(second.out()).contains(": live, lag 0 B, ");
        assertThat(second.err()).contains("Done: the target has caught up with the source.");
        assertCopied("second");
        assertThat(fullCopies()).as("none is needed to go on").isEqualTo(copies);

        String[] words = words("spool");
        words[2] = words[2].replace(":s3cret@", "");
        try (Child child = Child.start(temp, Map.of("LOCKSTEP_SOURCE_AUTH", "s3cret"), words)) {
            String line = child.line();
            while (line != null && !line.contains(": live, lag 0 B")) {
                line = child.line();
            }
            assertThat(line).as(child.err()).isNotNull();
            assertThat(fullCopies()).as("nor with what an older spool holds").isEqualTo(copies);
            Run refused = sync("third-spool");
            assertThat(refused.code()).isEqualTo(1);
            assertThat(refused.out()).isEmpty();
            assertThat(refused.err())
                    .containsOnlyOnce("warning: The password in the URI")
                    .contains("\nlockstep: Another process is copying to this target: process " + child.pid() + " on ");
            assertThat(child.end("TERM")).isZero();
            assertThat(child.err()).isEmpty();
        }
    }

    @Test
    void whereNothingListensItCannotConnect() {
        Run target = Run.of("sync", "--from", source.uri() + SLOW, "--to", "redis://:s3cret@127.0.0.1:1");
        assertThat(target.code()).isEqualTo(4);
        assertThat(target.err()).contains("127.0.0.1:1", "connection refused").doesNotContain("s3cret", "\tat ");
        Run source = Run.of("sync", "--from", "redis://127.0.0.1:1", "--to", this.target.uri() + SLOW);
        assertThat(source.code()).isEqualTo(4);
        assertThat(source.out()).isEmpty();
    }

    @Test
    void aDeploymentIsNotCopiedIntoItself() {
        Run run =
                Run.of("sync", "--from", source.uri() + SLOW, "--to", source.uri() + SLOW, "--spool", temp + "/itself");
        assertThat(run.code()).isEqualTo(1);
        assertThat(run.err())
                .containsOnlyOnce("warning: The password in the URI")
                .contains("\nlockstep: Target server 127.0.0.1:"
                        + source.primary().port() + " is also part of the source")
                .doesNotContain("s3cret", "\tat ");
    }

    @Test
    void whatATargetCannotHoldEndsTheCopyAndIsNamed() {
        try (LocalDeployment several = LocalRedis.standalone().start();
                LocalDeployment one = LocalRedis.cluster().shards(1).replicas(0).start()) {
            several.primary().command("SET", "elsewhere", "1");
            assertThat(several.primary().command("MOVE", "elsewhere", "1")).isEqualTo(1L);
            Run run = Run.of(
                    "sync", "--from", several.uri() + SLOW, "--to", one.uri() + SLOW, "--spool", temp + "/several");
            assertThat(run.code()).isEqualTo(1);
            assertThat(run.err())
                    .contains(
                            "lockstep: The source has keys in database 1, but the target cluster has database 0 only. Select database 0")
                    .doesNotContain("\tat ");
        }
    }

    @Test
    void aDryRunTellsWhatStandsInTheWayAndChangesNothing() throws IOException {
        try (LocalDeployment other = LocalRedis.standalone().start()) {
            other.primary().command("SET", "key", "1");
            String[] words = {
                "sync", "--dry-run", "--from", source.uri() + SLOW, "--to", other.uri() + SLOW, "--spool", temp + "/dry"
            };
            Run clear = Run.of(with(words, "--existing", "replace"));
            assertThat(clear.code()).as(clear.err()).isZero();
            assertThat(clear.out())
                    .startsWith("ok       The source has 1 primary running redis ")
                    .contains("\nwarning  The target has 1 key. Sync will remove any keys that do not exist in"
                            + " the source.")
                    .endsWith("No blocking problems found. Nothing was changed.\n");
            Run full = Run.of(with(words, "--json"));
            assertThat(full.code()).isEqualTo(1);
            JsonNode json = JsonMapper.shared().readTree(full.out());
            assertThat(json.get("ready").asBoolean()).isFalse();
            assertThat(json.get("findings").toString()).contains("\"FAILS\",\"seen\":\"The target already has 1 key");
            assertThat(clear.out() + full.out()).doesNotContain("s3cret");
            assertThat(other.primary().command("DBSIZE")).isEqualTo(1L);
            assertThat(temp.resolve("dry")).doesNotExist();
        }
    }

    @Test
    void aCutOverEndsTheCopyOnlyIfBothAreEqual() throws IOException {
        try (LocalDeployment other = LocalRedis.standalone().start()) {
            String[] words = {
                "sync", "--from", source.uri() + SLOW, "--to", other.uri() + SLOW, "--spool", temp + "/over"
            };
            assertThat(Run.of(with(words, "--until-caught-up")).code()).isZero();
            other.primary().command("SET", "extra", "1");
            Run differing = Run.of(with(words, "--cut-over", "--hold", "1s", "--json"));
            assertThat(differing.code()).as(differing.err()).isEqualTo(3);
            assertThat(differing.out()).contains("\"cutOver\":false", "\"key\":\"extra\"");
            other.primary().command("DEL", "extra");
            Run done = Run.of(with(words, "--cut-over", "--hold", "1s", "--leave-source-open"));
            assertThat(done.code()).as(done.err()).isZero();
            assertThat(done.out())
                    .contains(
                            "\nPausing writes on all source primaries ...\n",
                            "\nEQUAL: ",
                            "Point the application to redis://127.0.0.1:"
                                    + other.primary().port())
                    .endsWith("and stay paused for another 10s. After that, the source accepts writes again, and they"
                            + " will not reach the target.\n");
            assertThat(done.out() + differing.out()).doesNotContain("s3cret");
            assertThat(other.primary().command("DEL", "lockstep:ck:{1bz}:ended"))
                    .as("the mark")
                    .isEqualTo(1L);
            assertThat(other.primary().command("DBSIZE"))
                    .isEqualTo(source.primary().command("DBSIZE"));
        }
    }

    private static String[] with(String[] words, String... more) {
        return Stream.concat(Arrays.stream(words), Arrays.stream(more)).toArray(String[]::new);
    }

    @Test
    void aSpoolThatIsNoFolderIsAFailure() throws Exception {
        Files.writeString(temp.resolve("file"), "not a folder");
        Run run = sync("file", "--until-caught-up");
        assertThat(run.code()).isEqualTo(1);
        assertThat(run.err()).contains("\nlockstep: Cannot use the spool directory " + temp.resolve("file"));
    }
}
