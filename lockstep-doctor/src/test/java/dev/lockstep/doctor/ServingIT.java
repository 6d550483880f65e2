package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.ServerVersion;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What is found on real servers that will soon refuse clients, or have the wrong role. */
@Tag("long")
class ServingIT {

    private static final Duration BOUND = Duration.ofSeconds(30);

    private static Set<String> codes(LocalDeployment servers) {
        Report report = Doctor.examine(Deployment.parse(servers.uri(), Map.of()));
        return report.findings().stream().map(Finding::code).collect(Collectors.toSet());
    }

    @Test
    void connections_that_are_nearly_used_up() throws IOException {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            LocalServer server = servers.primary();
            server.command("CONFIG", "SET", "maxclients", "30");
            List<Socket> open = new ArrayList<>();
            try {
                while (open.size() < 26) {
                    open.add(new Socket(server.host(), server.port()));
                }
                assertThat(codes(servers)).contains("clients-full");
            } finally {
                for (Socket socket : open) {
                    socket.close();
                }
            }
        }
    }

    @Test
    void an_append_only_file_that_cannot_be_rewritten() throws IOException {
        try (LocalDeployment servers = LocalRedis.standalone().embeddedServer().start()) {
            LocalServer server = servers.primary();
            Path folder = Path.of(String.valueOf(((List<?>) server.command("CONFIG", "GET", "dir")).get(1)));
            Files.createDirectories(folder.resolve("appendonlydir/appendonly.aof.2.base.rdb/in the way"));
            server.command("BGREWRITEAOF");
            await().atMost(BOUND)
                    .until(() -> String.valueOf(server.command("INFO", "persistence"))
                            .contains("aof_last_bgrewrite_status:err"));
            assertThat(codes(servers)).contains("save-failed");
        }
    }

    @Test
    void a_replica_that_has_become_a_primary_of_its_own() {
        LocalRedis plan = LocalRedis.sentinel().replicas(1).downAfter(Duration.ofSeconds(59));
        try (LocalDeployment group = plan.start()) {
            group.replicas().get(0).command("REPLICAOF", "NO", "ONE");
            assertThat(codes(group)).contains("wrong-role", "no-replica");
        }
    }

    @Test
    void a_replica_that_was_flushed_and_a_replica_of_it() {
        try (LocalDeployment pair = LocalRedis.standalone().replicas(1).start();
                LocalDeployment further = LocalRedis.standalone().start()) {
            LocalServer replica = pair.replicas().get(0);
            LocalServer last = further.primary();
            pair.primary().command("EVAL", "for i = 1, 500 do redis.call('SET', i, i) end", "0");
            Patient.awaitFollowing(replica, pair.primary());
            last.command("REPLICAOF", replica.host(), Integer.toString(replica.port()));
            Patient.awaitFollowing(last, replica);
            Patient.set(replica, "replica-read-only", "no");
            replica.command("FLUSHALL");

            Report report = Patient.examine(pair.uri());

            assertThat(Patient.codes(report)).contains("replica-lacks-keys");
            assertThat(report.notChecked())
                    .filteredOn(rule -> rule.code().equals("replica-down"))
                    .singleElement()
                    .satisfies(rule -> assertThat(rule.where()).endsWith(":" + last.port()));
            replica.restartEmpty();
            Patient.awaitFollowing(replica, pair.primary());
        }
    }

    @Test
    void slots_that_nobody_has() {
        try (LocalDeployment cluster = LocalRedis.cluster().replicas(0).start()) {
            cluster.dataNodes().forEach(node -> node.command("CLUSTER", "DELSLOTS", "8"));
            await().atMost(BOUND).until(() -> codes(cluster).containsAll(Set.of("uncovered-slots", "cluster-down")));
        }
    }

    @Test
    void a_release_with_faults_that_are_known() {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            ServerVersion release = ServerVersion.parse(cluster.serverVersion().toLowerCase(Locale.ROOT));
            assertThat(codes(cluster).contains("known-bug"))
                    .as(release.toString())
                    .isEqualTo(
                            KnownBug.ALL.stream().anyMatch(bug -> !bug.affectsSentinels() && bug.isPresentIn(release)));
        }
    }
}
