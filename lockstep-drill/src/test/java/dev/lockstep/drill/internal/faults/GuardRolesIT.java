package dev.lockstep.drill.internal.faults;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.drill.DrillFixtures;
import dev.lockstep.drill.internal.faults.GuardShell.Ended;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The role that the guard gives a server with data of its own, and whether that reaches the server. The guard asks real servers, and
 * starts a program that prints its arguments.
 */
@Tag("long")
class GuardRolesIT {
    /** The build has no redis-cli. The guard calls it as: -h HOST -p PORT --raw COMMAND... */
    private static final String CLIENT = """
            #!/usr/bin/env bash
            [ "$1" != --version ] || exit 0
            exec 3<> "/dev/tcp/$2/$4" || exit
            printf '%s\\r\\nPING\\r\\n' "${*:6}" >&3
            exec sed -n -e '/^+PONG/q' -e '/^[*$]/!p' <&3
            """;

    @TempDir
    Path folder;

    @BeforeEach
    void installPrograms() throws IOException {
        shell().install("redis-cli", CLIENT);
        shell().install("redis-server", "#!/bin/sh\necho started \"$@\"\n");
    }

    @Test
    void afterAFailoverOnlyTheServerThatTheSentinelsNameStarts() throws Exception {
        try (LocalDeployment redis = DrillFixtures.started(LocalRedis.sentinel().replicas(1))) {
            LocalServer former = redis.primary();
            LocalServer promoted = redis.replicas().get(0);
            List<LocalServer> sentinels = redis.sentinels();
            String group = "--wait 0 --name mymaster --peer " + address(former) + "," + address(promoted);
            for (LocalServer sentinel : sentinels) {
                group += " --sentinel " + address(sentinel);
            }
            write(former, promoted);
            former.command("SAVE");
            sentinels.forEach(sentinel -> downAfter(sentinel, 600_000));
            former.kill();
            String older = group + withLog(former);
            guard(older).with(3, "may lack writes");
            // Sentinel never elects a replica whose link broke ten such periods earlier, and the guard may be slow.
            sentinels.forEach(sentinel -> downAfter(sentinel, 6000));
            until(() -> sentinels.stream().allMatch(sentinel -> info(sentinel).contains("=" + address(promoted))));
            sentinels.forEach(sentinel -> downAfter(sentinel, 1000));
            promoted.command("SET", "newer", "value");
            promoted.kill();
            String newer = group + withLog(promoted);
            String stale = "replicaof 127.0.0.1 " + former.port();

            guard(older).with(4, "The sentinels report " + address(promoted));
            guard(older + " --data " + former.directory().resolve("dump.rdb")).with(4, "may be older");
            for (String words : List.of("--" + stale, "'--" + stale + "'", "--" + stale.replace("replica", "slave"))) {
                Ended ended = guard(newer + " -- redis-server --dir 'a  b' " + words + " --port 1");
                assertThat(ended.with(0, "starts as the primary").out()).isEqualTo("started --dir a  b --port 1");
            }
            Files.writeString(folder.resolve("main"), "# " + stale + "\ninclude role*\nport 1");
            guard(newer + " -- redis-server main").with(0, "starts as the primary");
            Files.writeString(folder.resolve("role.txt"), "include main\r\n  " + stale + "\r\n");
            guard(newer + " -- redis-server main").with(2, "role.txt makes it a replica");
            guard(newer + " -- sh -c 'redis-server --" + stale + " \"$@\"'").with(2, "the command makes it a replica");

            sentinels.get(0).kill();
            guard(newer).with(0, "starts as the primary");
            sentinels.get(1).kill();
            guard(newer).with(4, "Too few sentinels");
            sentinels.get(2).kill();
            guard(older).with(4, "Too few sentinels");
            guard(older + " --first").with(0, "because of --first");
            former.restart();
            guard(newer + " -- redis-server --" + stale).with(3, "so its data may be older");
        }
    }

    @Test
    void sentinelsThatHaveLostTheirFilesVouchForNobody() throws Exception {
        try (LocalDeployment redis = DrillFixtures.started(LocalRedis.sentinel().replicas(1))) {
            LocalServer primary = redis.primary();
            LocalServer replica = redis.replicas().get(0);
            LocalServer sentinel = redis.sentinels().get(0);
            String alone = "--wait 0 --name mymaster --sentinel " + address(sentinel);
            String group = alone + " --peer " + address(primary) + "," + address(replica);
            write(primary, replica);
            redis.sentinels().stream().skip(1).forEach(LocalServer::kill);
            replica.kill();
            primary.kill();
            String first = withLog(primary);
            String second = withLog(replica);

            guard(group + first).with(0, "starts as the primary");
            primary.restart();
            guard(group + second).with(0, "starts as its replica");

            sentinel.command("SENTINEL", "RESET", "mymaster");
            guard(group + second).with(0, "see --sentinel-files");
            guard("--sentinel-files " + group + second).with(3, "may have lost their files");
            primary.kill();
            guard("--sentinel-files " + group + first).with(4, "may have lost their files");
            guard(alone + first).with(0, "starts as the primary");
        }
    }

    @Test
    void aWriteDoesNotMakeAnEmptyPrimaryTheNewerOne() throws Exception {
        try (LocalDeployment redis =
                DrillFixtures.started(LocalRedis.standalone().replicas(1))) {
            LocalServer primary = redis.primary();
            LocalServer replica = redis.replicas().get(0);
            write(primary, replica);
            replica.kill();
            String options = "--wait 0 --peer " + address(primary) + withLog(replica)
                    + " -- redis-server --replicaof 127.0.0.1 " + primary.port();

            primary.kill();
            primary.restartEmpty();
            primary.command("SET", "other", "value");
            guard(options).with(3, "has started empty");
        }
    }

    @Test
    void withoutSentinelsOnlyItsConfigurationMakesAServerFollowARestartedPrimary() throws Exception {
        try (LocalDeployment redis =
                DrillFixtures.started(LocalRedis.standalone().replicas(1))) {
            LocalServer primary = redis.primary();
            LocalServer replica = redis.replicas().get(0);
            write(primary, replica);
            replica.kill();
            primary.kill();
            primary.restart();
            String options = "--wait 0 --peer " + address(primary) + withLog(replica);
            String follow = "--replicaof 127.0.0.1 " + primary.port();

            guard(options + " -- redis-server").with(3, "so its data may be older");
            assertThat(guard(options).with(0, "starts as configured").out()).isEmpty();
            guard(options + " -- redis-server " + follow).with(0, "as its replica");
            shell().run("find *.aof -exec touch {} +").with(0, "");
            assertThat(guard(options + " -- redis-server").out()).isEqualTo("started " + follow);
        }
    }

    @Test
    void aPrimaryWhoseReplicasAllAnswerNeedsNoSentinel() throws Exception {
        try (LocalDeployment redis =
                DrillFixtures.started(LocalRedis.standalone().replicas(1))) {
            LocalServer primary = redis.primary();
            LocalServer replica = redis.replicas().get(0);
            write(primary, replica);
            String set = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n";
            String whole = "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n" + set;
            Files.writeString(folder.resolve("torn.aof"), whole + set.substring(0, 10));
            Files.writeString(folder.resolve("short.aof"), whole + set.substring(0, 13));
            Files.setLastModifiedTime(
                    Files.writeString(folder.resolve("copied.aof"), whole),
                    FileTime.from(Instant.now().minusSeconds(2)));
            primary.kill();
            // Nothing answers at the primary's address.
            String options = "--wait 0 --name mymaster --sentinel " + address(primary) + " --peer " + address(replica)
                    + withLog(primary);

            guard(options).with(0, "ends before the replica lost its link").with(0, "has its data in");
            for (String suspect : List.of("torn.aof", "short.aof", "copied.aof")) {
                guard(options + " --data " + suspect).with(0, "may lack writes");
            }
            until(() -> info(replica).contains("master_link_status:down"));
            Files.writeString(folder.resolve("whole.aof"), whole);
            for (String trusted : List.of(" --data whole.aof", " --trust-log")) {
                assertThat(guard(options + trusted).with(0, "has its data in").said())
                        .doesNotContain("may lack");
            }
            // A replica that has restarted has only files of its own.
            replica.kill();
            replica.restart();
            assertThat(guard(options).with(0, "has its data in").said()).doesNotContain("may lack");
            replica.kill();
            Files.createFile(folder.resolve("first"));
            guard(options + " --first-file first").with(4, "Too few sentinels");
            assertThat(folder.resolve("first")).doesNotExist();
        }
    }

    @Test
    void aCommandThatWouldDropTheDecisionIsRefused() throws Exception {
        shell().install("drops.sh", "#!/bin/sh\n# no \"$@\"\nexec redis-server\n");
        shell().install("passes.sh", "#!/bin/sh\nexec \"$@\"\n");
        try (LocalDeployment redis =
                DrillFixtures.started(LocalRedis.standalone().replicas(1))) {
            LocalServer primary = redis.primary();
            LocalServer replica = redis.replicas().get(0);
            replica.kill();
            String options = "--wait 0 --self " + address(replica) + " --peer " + address(primary);
            String follow = "--replicaof 127.0.0.1 " + primary.port();

            for (String command : List.of(
                    "sh -c 'redis-server --requirepass " + GuardShell.SECRET + "'",
                    "/bin/bash -o pipefail -euc redis-server",
                    "env A=b passes.sh sh -c -- redis-server",
                    "sh -c 'redis-server \"$@\" --replicaof other 1'",
                    "flock lock -c redis-server",
                    "drops.sh",
                    "passes.sh sh -e ./drops.sh")) {
                Ended ended = guard(options + " -- " + command);
                assertThat(ended.with(2, "would drop " + follow).out()).isEmpty();
            }
            for (String command : List.of(
                    "sh -c 'exec redis-server \"$@\"'",
                    "bash -ec 'redis-server \"${@}\"' name",
                    "flock lock nice passes.sh redis-server",
                    "sh -c 'redis-server " + follow + "'")) {
                assertThat(guard(options + " -- " + command).out()).as(command).isEqualTo("started " + follow);
            }
            primary.kill();
            Ended alone = guard(options + " --first -- sh -c redis-server");
            assertThat(alone.with(0, "After a failover the guard will refuse").out())
                    .isEqualTo("started");
        }
    }

    /** The options of a dead server, with a copy of its log that was last written before any server here started. */
    private String withLog(LocalServer server) throws Exception {
        Path dir = server.directory();
        Path log = dir.resolve(Files.exists(dir.resolve("appendonlydir")) ? "appendonlydir" : "appendonly.aof");
        String copy = server.name() + ".aof";
        shell().run("cp -R '" + log + "' " + copy + " && find " + copy + " -exec touch -t 200001010000 {} +")
                .with(0, "");
        return " --self " + address(server) + " --data " + copy;
    }

    private static void write(LocalServer primary, LocalServer replica) {
        primary.command("SET", "key", "value");
        until(() -> {
            String info = info(replica);
            return info.contains("db0:keys=1,")
                    && info.contains("aof_rewrite_in_progress:0")
                    && info.contains("aof_rewrite_scheduled:0")
                    && info.contains("aof_buffer_length:0");
        });
    }

    private static void downAfter(LocalServer sentinel, int millis) {
        sentinel.command("SENTINEL", "SET", "mymaster", "down-after-milliseconds", Integer.toString(millis));
    }

    private static String info(LocalServer server) {
        return String.valueOf(server.command("INFO"));
    }

    private static void until(Callable<Boolean> condition) {
        await().atMost(60, SECONDS).until(condition);
    }

    private static String address(LocalServer server) {
        return server.host() + ":" + server.port();
    }

    private GuardShell shell() {
        return new GuardShell(folder, Map.of());
    }

    private Ended guard(String options) throws Exception {
        return shell().run(GuardShell.GUARD + options);
    }
}
