package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Child;
import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.BackupState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The commands that make, check and restore a backup, on real servers: what they print, and how they end. */
@Tag("long")
class BackupCommandIT {
    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final String SLOW = "?connectTimeout=5000ms&socketTimeout=5000ms";

    @TempDir
    private Path temp;

    private static LocalDeployment source() {
        return LocalRedis.standalone()
                .password("s3cret")
                .config("repl-diskless-sync-delay", "0")
                .start();
    }

    private static JsonNode json(Run run) {
        return JsonMapper.shared().readTree(run.out());
    }

    @Test
    void aBackupIsMadeCheckedAndRestored() throws IOException {
        try (LocalDeployment source = source();
                LocalDeployment target = LocalRedis.standalone().start()) {
            String from = source.uri() + SLOW;
            String to = target.uri() + SLOW;
            String folder = temp.resolve("backup").toString();
            source.primary().command("SET", "key", "value");
            assertThat(Run.of("status", from, "--backup", folder).out())
                    .contains("WARNING: there is no backup in " + folder);

            Run made = Run.of("backup", "--from", from, "--dir", folder, "--once");
            assertThat(made.code()).as(made.err()).isZero();
            assertThat(made.out()).endsWith("not ACL users or server configuration.\n");
            assertThat(Run.of("backup", "--from", from, "--dir", temp + "/other", "--once", "--json")
                            .code())
                    .isZero();

            Run status = Run.of("status", from, "--backup", folder, "--fail-on=warn");
            assertThat(status.code()).isZero();
            assertThat(status.out())
                    .contains(" in " + folder + ": latest restore point")
                    .doesNotContain("s3cret");

            Run deep = Run.of("verify", folder, "--deep", "--from", from, "--to", to, "--json");
            assertThat(deep.code()).as(deep.err()).isZero();
            assertThat(json(deep).at("/deep/verdict").asString()).isEqualToIgnoringCase("equal");

            assertThat(Run.of("restore", folder, "--to", to).code())
                    .as("the target has keys")
                    .isEqualTo(1);
            Run restored = Run.of("restore", folder, "--to", to, "--existing=wipe", "--expiry=as-then");
            assertThat(target.primary().command("GET", "key")).isEqualTo("value");
            assertThat(restored.out()).endsWith("Restore complete.\n");
            String printedSeconds =
                    restored.out().replaceFirst("(?s).*Restore point: \\S+ \\(Unix time (\\S+)\\).*", "$1");
            assertThat(Run.of("restore", folder, "--until", printedSeconds, "--into", temp + "/into")
                            .out())
                    .contains("(Unix time " + printedSeconds + ")");
            assertThat(Run.of("restore", folder, "--to", to, "--existing=wipe", "--json")
                            .code())
                    .isZero();

            Run old = Run.of("status", from, "--backup", folder, "--backup-age=1ms", "--fail-on=warn", "--json");
            assertThat(old.code()).isEqualTo(3);
            assertThat(json(old).at("/findings/0/kind").asString()).isEqualTo("backup-old");

            try (Stream<Path> runs = Files.list(Path.of(folder, "shard-0"))) {
                Files.delete(runs.findFirst().orElseThrow().resolve("appendonlydir/appendonly.aof.1.base.rdb"));
            }
            assertThat(Run.of("verify", folder, "--max-age=26h").code()).isEqualTo(3);
            assertThat(Run.of("doctor", from, "--backup", folder).out())
                    .contains("WARN no-backup", "WARN backup-damaged");
            assertThat(Run.of("doctor", from, "--backup", folder, "--fix-script")
                            .out())
                    .contains("lockstep verify " + folder);
            assertThat(Run.of("verify", folder).code()).isEqualTo(3);
            assertThat(Run.of("verify", folder, "--json").code()).isEqualTo(3);

            Path head = Files.writeString(Path.of(folder, "lockstep-backup"), "lockstep-backup 3\n");
            Run doctor = Run.of("doctor", from, "--backup", folder, "--json");
            JsonNode newer = json(doctor).at("/backups/0/findings/0");
            assertThat(newer.get("code").asString()).isEqualTo("backup-unreadable");
            assertThat(newer.get("seen").asString()).contains("format 3");
            assertThat(Run.of("backup", "--from", from, "--dir", head.toString())
                            .err())
                    .contains("is a file; expected");
        }
    }

    @Test
    void aMonitorAndAnOperatorSeeTwoNightsAndAFlush() throws IOException {
        try (LocalDeployment source = source();
                LocalDeployment target = LocalRedis.standalone().start()) {
            String from = source.uri() + SLOW;
            String folder = temp.resolve("backup").toString();
            source.primary().command("SET", "key", "value");
            Run.of("backup", "--from", from, "--dir", folder, "--once", "--keep=90d");
            source.primary().command("FLUSHALL");
            assertThat(Run.of("backup", "--from", from, "--dir", folder, "--once", "--keep=7")
                            .err())
                    .contains("--keep 7 has no unit", "FLUSHALL", "--until before-flushall-");

            assertThat(Run.of("verify", folder).code()).as("a gap").isEqualTo(3);
            assertThat(Run.of("verify", folder, "--max-age=26h").code()).isZero();
            assertThat(Run.of("verify", folder, "--max-age=1ms").code()).isEqualTo(3);
            assertThat(Run.of("verify", folder + "-gone", "--max-age=26h").code())
                    .isEqualTo(3);

            assertThat(Run.of("verify", folder, "--max-age=26h", "--json").code())
                    .isZero();

            Run listed = Run.of("restore", folder, "--list", "--json");
            assertThat(listed.code()).isZero();
            JsonNode list = json(listed);
            assertThat(list.get("keepSeconds").asLong())
                    .isEqualTo(Duration.ofDays(90).toSeconds());
            assertThat(list.at("/periods/0/lastKeys").asLong()).isOne();
            String before = list.at("/incidents/0/moment").asString();
            assertThat(Run.of("restore", folder, "--list").out())
                    .contains("a gap, because the backup was not running", before, "(kept until you unpin it");
            assertThat(Run.of("restore", folder, "--until", before + "#1", "--to", target.uri() + SLOW)
                            .code())
                    .isZero();
            assertThat(target.primary().command("GET", "key")).isEqualTo("value");

            assertThat(Run.of("backup", "--dir", folder, "--release", before).code())
                    .isZero();
            assertThat(Run.of("restore", folder, "--list").out()).doesNotContain("until you unpin it");

            String inGap = Instant.parse(list.at("/gaps/0/from").asString())
                    .plusMillis(1)
                    .toString();
            Run salvaged = Run.of(
                    "restore", folder, "--until", inGap, "--salvage", "--existing=wipe", "--to", target.uri() + SLOW);
            assertThat(salvaged.code()).as(salvaged.err()).isEqualTo(3);
            assertThat(salvaged.out()).contains("Skipped: Writes to shard-0 after", "Partial restore: shards");
            assertThat(target.primary().command("GET", "key")).isEqualTo("value");
        }
    }

    /** A stored backup, since it has an exact moment, and a line that is added to it makes a gap. */
    @Test
    void momentsAndGapsAreToldAsReleased() throws IOException {
        Path stored = Path.of("../lockstep-sync/src/test/resources/backup-format-1");
        Path folder = temp.resolve("backup");
        try (Stream<Path> files = Files.walk(stored)) {
            for (Path file : files.toList()) {
                Files.copy(file, folder.resolve(stored.relativize(file)));
            }
        }
        assertThat(Run.of("restore", folder.toString(), "--until=marked", "--into", temp + "/into", "--json")
                        .code())
                .isZero();

        long later =
                BackupState.of(folder).latest().orElseThrow().plusSeconds(60).toEpochMilli();
        Files.writeString(folder.resolve("moments/1"), later + " 999999\n", StandardOpenOption.APPEND);
        assertThat(Run.of("verify", folder.toString(), "--json").code()).isEqualTo(3);
    }

    @Test
    void aCommandThatExceedsTheHeapCostsASnapshot() throws Exception {
        Path folder = temp.resolve("backup");
        try (LocalDeployment source = source();
                Child backup = Child.start(
                        temp,
                        Map.of("JAVA_TOOL_OPTIONS", "-Xmx64m"),
                        "backup",
                        "--from",
                        source.uri() + SLOW,
                        "--dir",
                        folder.toString())) {
            awaitMoment(folder);
            source.primary().command("SET", "large", "x".repeat(25 << 20));

            awaitMoment(folder);

            assertThat(backup.err()).contains("does not fit in the heap");
            assertThat(backup.end("TERM")).isZero();
        }
    }

    /** A limit on the size of files stands for the full disk, since only root may make a small file system. */
    @Test
    void aBackupGoesOnAfterWritesHaveFailed() throws Exception {
        Path folder = temp.resolve("backup");
        try (LocalDeployment source = source();
                LocalDeployment target = LocalRedis.standalone().start();
                Child backup = Child.start(
                        temp,
                        Map.of(),
                        "backup",
                        "--from",
                        source.uri() + SLOW,
                        "--dir",
                        folder.toString(),
                        "--moment-every=2s")) {
            awaitMoment(folder);
            limitFiles(backup, "50000");
            source.primary().command("APPEND", "key", "x".repeat(100_000));
            await().atMost(BOUND).until(() -> backup.err().contains("cannot write to the spool"));
            limitFiles(backup, "unlimited");

            awaitMoment(folder);

            assertThat(Run.of("restore", folder.toString(), "--to", target.uri() + SLOW)
                            .code())
                    .isZero();
            assertThat(target.primary().command("STRLEN", "key")).isEqualTo(100_000L);
            await().atMost(BOUND).until(() -> !BackupState.of(folder).moments().isEmpty());
        }
    }

    private static void limitFiles(Child child, String bytes) throws IOException, InterruptedException {
        Process limit = new ProcessBuilder("prlimit", "--pid=" + child.pid(), "--fsize=" + bytes + ":").start();
        assertThat(limit.waitFor()).isZero();
    }

    private static void awaitMoment(Path folder) {
        Instant later = Instant.now().plusSeconds(1);
        await().atMost(BOUND)
                .until(() -> BackupState.find(folder)
                        .flatMap(BackupState::latest)
                        .filter(later::isBefore)
                        .isPresent());
    }

    private static void enqueue(LocalServer server, int jobs, String data) {
        server.command(
                "EVAL",
                "for i = 1, ARGV[1] do local id = redis.call('INCR', 'bull:mail:id')"
                        + " redis.call('HSET', 'bull:mail:' .. id, 'data', ARGV[2]) redis.call('LPUSH', 'bull:mail:wait', id) end",
                "0",
                "" + jobs,
                data);
    }

    private static List<Object> work(LocalServer server, String queue) {
        return Stream.generate(() -> server.command("RPOP", queue + "wait"))
                .takeWhile(Objects::nonNull)
                .map(id -> server.command("HGET", queue + id, "data"))
                .toList();
    }

    @Test
    void theGuidesRecipeBringsAQueueBackBesideItsProducer() throws IOException {
        try (LocalDeployment source = source()) {
            LocalServer server = source.primary();
            String uri = source.uri() + SLOW;
            String folder = temp.resolve("backup").toString();
            Path list = temp.resolve("kept.tsv");
            enqueue(server, 1_000, "before");
            server.command("MSET", "price", "old", "tab\there", "old");
            Run.of("backup", "--from", uri, "--dir", folder, "--once");
            server.command("FLUSHALL");
            enqueue(server, 1, "after");
            server.command("SET", "tab\there", "new");
            Map<String, String> ours = Map.of(
                    "/var/backups/redis",
                    folder,
                    "redis://10.0.0.1:6379",
                    uri,
                    "kept.tsv",
                    list.toString(),
                    "MOMENT",
                    BackupState.of(Path.of(folder)).latest().orElseThrow().toString());

            List<Run> runs = Files.readAllLines(Path.of("../docs/reference/backup.md")).stream()
                    .filter(line -> line.startsWith("lockstep restore") && line.contains("MOMENT"))
                    .map(line -> Run.of(Stream.of(line.replaceAll("['\"]", "").split(" ", -1))
                            .skip(1)
                            .map(word -> ours.getOrDefault(word, word))
                            .toArray(String[]::new)))
                    .toList();

            assertThat(runs)
                    .hasSize(3)
                    .allSatisfy(run -> assertThat(run.code()).as(run.err()).isZero());
            assertThat(runs.get(0).err())
                    .containsSubsequence("4 keys", "list: 'bull:mail:wait'", "hash:", "counter: 'bull:mail:id'");
            List<String> lines = Files.readAllLines(list);
            assertThat(lines.subList(1, 3)).containsOnly("list\t0\tbull:mail:wait", "hash\t0\tbull:mail:1");
            assertThat(lines.subList(3, lines.size()))
                    .containsOnly("counter\t0\tbull:mail:id", "string\t0\ttab\\x09here");
            assertThat(work(server, "restored:mail:")).hasSize(1_000).containsOnly("before");
            assertThat(work(server, "bull:mail:")).containsExactly("after");
            assertThat(server.command("GET", "price")).isEqualTo("old");

            Run overwriting = Run.of(
                    "restore", folder, "--to", uri, "--existing=keep", "--kept-keys", folder + "/lockstep-backup");
            assertThat(overwriting.err()).contains("would overwrite");
            assertThat(overwriting.code()).isEqualTo(2);
        }
    }
}
