package dev.lockstep.doctor;

import static dev.lockstep.doctor.Patient.BOUND;
import static dev.lockstep.doctor.Patient.NEVER;
import static dev.lockstep.doctor.Patient.awaitFinding;
import static dev.lockstep.doctor.Patient.awaitFollowing;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Outages in which a wrong line would destroy data: what is pasted loses nothing, and what is offered as a choice works. */
@Tag("long")
class DecisionsIT {

    @TempDir
    Path folder;

    private Shell shell;

    @BeforeEach
    void open() throws IOException {
        shell = new Shell(folder);
    }

    private static String chosen(String cure) {
        return cure.replace("\n# ", "\n");
    }

    private static void awaitNamed(LocalDeployment group, LocalServer primary) {
        await().atMost(BOUND)
                .untilAsserted(() -> assertThat(group.sentinels())
                        .allSatisfy(sentinel -> assertThat(
                                        sentinel.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"))
                                .isEqualTo(List.of("127.0.0.1", Integer.toString(primary.port())))));
    }

    private static LocalDeployment pod() {
        return LocalRedis.sentinel()
                .replicas(0)
                .sentinels(1)
                .quorum(1)
                .downAfter(NEVER)
                .start();
    }

    /** As pods that started at once: each sentinel watches a primary of its own, and the first one's is empty. */
    @Test
    void of_three_primaries_the_one_with_the_data_stays() {
        try (LocalDeployment first = pod();
                LocalDeployment second = pod();
                LocalDeployment third = pod()) {
            List<LocalDeployment> pods = List.of(first, second, third);
            List<LocalServer> nodes =
                    pods.stream().map(LocalDeployment::primary).toList();
            LocalServer holder = nodes.get(1);
            holder.command("SET", "order", "paid");
            List<String> sentinels = pods.stream()
                    .map(pod -> "127.0.0.1:" + pod.sentinels().get(0).port())
                    .toList();

            shell.paste(
                    awaitFinding("redis-sentinel://" + String.join(",", sentinels) + "#mymaster", "wrong-role")
                            .cure(),
                    false);

            pods.forEach(pod -> awaitNamed(pod, holder));
            awaitFollowing(nodes.get(0), holder);
            awaitFollowing(nodes.get(2), holder);
            assertThat(holder.command("GET", "order")).isEqualTo("paid");
        }
    }

    @Test
    void two_primaries_with_data_of_their_own_are_saved_and_left_to_the_operator() throws IOException {
        LocalRedis plan = LocalRedis.sentinel().replicas(1).downAfter(NEVER);
        try (LocalDeployment group = plan.start()) {
            LocalServer primary = group.primary();
            LocalServer rival = group.replicas().get(0);
            rival.command("ACL", "SETUSER", "default", "-slaveof"); // or the sentinels would end it
            rival.command("REPLICAOF", "NO", "ONE");
            primary.command("SET", "ours", "1");
            rival.command("MSET", "theirs", "1", "more", "2");

            String cure = awaitFinding(group.uri(), "wrong-role").cure();
            shell.paste(cure, false);

            assertThat(cure).contains("You must decide", "and lose 2 keys of", "and lose 1 key of");
            assertThat(Stream.of(primary, rival).map(server -> server.command("DBSIZE")))
                    .containsExactly(1L, 2L);
            try (Stream<Path> files = Files.list(folder)) {
                assertThat(files.filter(file -> file.toString().endsWith(".rdb")))
                        .hasSize(2);
            }

            String choice = Stream.of(cure.split("To keep ", -1))
                    .filter(each -> each.startsWith("127.0.0.1:" + rival.port()))
                    .findFirst()
                    .orElseThrow();
            shell.paste(chosen(choice), false);
            awaitNamed(group, rival);
            awaitFollowing(primary, rival);
            assertThat(primary.command("GET", "theirs")).isEqualTo("1");
        }
    }

    @Test
    void the_last_sentinel_keeps_its_replicas_and_can_promote_one() {
        try (LocalDeployment group = LocalRedis.sentinel().replicas(1).start()) {
            LocalServer replica = group.replicas().get(0);
            LocalServer last = group.sentinels().get(0);
            group.sentinels().stream().skip(1).forEach(LocalServer::kill);
            group.primary().kill();
            String uri = group.uri();

            assertThat(awaitFinding(uri, "no-quorum").cure())
                    .contains("Start those")
                    .doesNotContain("RESET", "no more");
            String cure = awaitFinding(uri, "no-primary").cure();
            shell.paste(cure, false);
            assertThat(replica.command("ROLE")).asString().contains("slave");
            assertThat((List<?>) last.command("SENTINEL", "REPLICAS", "mymaster"))
                    .hasSize(1);

            shell.paste(chosen(cure), false);
            await().atMost(BOUND)
                    .ignoreExceptions()
                    .until(() -> String.valueOf(replica.command("ROLE")).contains("master"));
        }
    }

    /** To sentinels a replica with the priority 0 is "no good slave", as one that was cut off for long. */
    @Test
    void a_replica_that_no_sentinel_would_choose_can_be_promoted_by_hand() {
        try (LocalDeployment group = LocalRedis.sentinel()
                .config("replica-priority", "0")
                .downAfter(NEVER)
                .start()) {
            List<LocalServer> replicas = group.replicas();
            LocalServer primary = group.primary();
            primary.command("SET", "order", "paid");
            replicas.forEach(replica -> awaitFollowing(replica, primary));
            primary.kill();

            shell.paste(chosen(awaitFinding(group.uri(), "no-primary").cure()), false);

            LocalServer promoted = replicas.stream()
                    .filter(replica -> String.valueOf(replica.command("ROLE")).contains("master"))
                    .findFirst()
                    .orElseThrow();
            awaitNamed(group, promoted);
            replicas.stream().filter(other -> other != promoted).forEach(other -> awaitFollowing(other, promoted));
            assertThat(promoted.command("GET", "order")).isEqualTo("paid");
        }
    }

    @Test
    void a_shard_whose_replica_does_not_take_over_by_itself() {
        LocalRedis plan = LocalRedis.cluster()
                .config("cluster-replica-no-failover", "yes")
                .nodeTimeout(Duration.ofSeconds(5));
        try (LocalDeployment cluster = plan.start()) {
            LocalServer primary = cluster.primary(0);
            LocalServer replica = cluster.replicas(primary).get(0);
            primary.kill();

            shell.paste(chosen(awaitFinding(cluster.uri(), "no-primary").cure()), false);

            await().atMost(BOUND)
                    .until(() -> String.valueOf(replica.command("ROLE")).contains("master"));
        }
    }

    @Test
    void a_script_that_does_not_end() throws IOException {
        try (LocalDeployment servers = LocalRedis.standalone()
                        .password(Shell.SECRET)
                        .config("lua-time-limit", "100")
                        .start();
                Socket caller = new Socket("127.0.0.1", servers.primary().port())) {
            LocalServer server = servers.primary();
            server.command("SET", "order", "paid");
            caller.getOutputStream()
                    .write(("AUTH " + Shell.SECRET + "\r\nEVAL \"while true do end\" 0\r\n")
                            .getBytes(StandardCharsets.UTF_8));

            shell.paste(awaitFinding(servers.uri(), "no-primary").cure(), true);

            await().atMost(BOUND).ignoreExceptions().until(() -> "paid".equals(server.command("GET", "order")));
        }
    }

    @Test
    void a_server_without_a_free_connection() throws IOException {
        List<Socket> open = new ArrayList<>();
        try (LocalDeployment servers =
                LocalRedis.standalone().config("maxclients", "10").start()) {
            LocalServer server = servers.primary();
            while (open.size() < 12) {
                open.add(new Socket(server.host(), server.port()));
            }
            String cure = awaitFinding(servers.uri(), "no-primary").cure();
            for (Socket socket : open.subList(0, 4)) {
                socket.close();
            }

            shell.paste(cure, false);

            assertThat(server.command("CONFIG", "GET", "maxclients")).isEqualTo(List.of("maxclients", "20"));
        } finally {
            for (Socket socket : open) {
                socket.close();
            }
        }
    }

    @Test
    void a_disk_that_takes_no_snapshot() throws IOException {
        try (LocalDeployment servers =
                LocalRedis.standalone().config("save", "3600 1").start()) {
            LocalServer server = servers.primary();
            Path data = Path.of(String.valueOf(((List<?>) server.command("CONFIG", "GET", "dir")).get(1)));
            Path obstacle = Files.createDirectories(data.resolve("dump.rdb"));
            server.command("BGSAVE");
            String cure = awaitFinding(servers.uri(), "writes-refused").cure();
            assertThat(cure).contains(data.toString());
            Files.delete(obstacle);

            shell.paste(cure, false);

            await().atMost(BOUND).ignoreExceptions().until(() -> "OK".equals(server.command("SET", "a", "1")));
        }
    }

    @Test
    void a_replica_of_another_group() {
        try (LocalDeployment group =
                        LocalRedis.sentinel().replicas(1).downAfter(NEVER).start();
                LocalDeployment other = LocalRedis.standalone().start()) {
            LocalServer primary = group.primary();
            LocalServer replica = group.replicas().get(0);
            other.primary().command("SET", "theirs", "1");
            replica.command("ACL", "SETUSER", "default", "-slaveof"); // or the sentinels would call it back
            replica.command(
                    "REPLICAOF", "127.0.0.1", Integer.toString(other.primary().port()));

            Finding finding = awaitFinding(group.uri(), "foreign-replica");
            shell.paste(finding.cure(), false);

            assertThat(finding.seen()).endsWith(":" + other.primary().port());
            awaitFollowing(replica, primary);
            assertThat(other.primary().command("GET", "theirs")).isEqualTo("1");
        }
    }
}
