package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What is found on real servers that have the fault, and that nothing is where there is none. */
class DoctorIT {

    private static final Duration BOUND = Duration.ofSeconds(30);
    /** Nobody takes over while a test has a group in a bad way. */
    private static final Duration NEVER = Duration.ofSeconds(59);

    private static Report examine(LocalDeployment servers) {
        return Doctor.examine(Deployment.parse(servers.uri(), Map.of()).toBuilder()
                .connectTimeout(Duration.ofSeconds(5))
                .timeout(Duration.ofSeconds(60))
                .build());
    }

    private static Set<String> codes(Report report) {
        return report.findings().stream()
                .filter(finding -> finding.severity() != Severity.NOTE)
                .map(Finding::code)
                .collect(Collectors.toSet());
    }

    private static void set(LocalServer server, String name, String value) {
        assertThat(server.command("CONFIG", "SET", name, value)).isEqualTo("OK");
    }

    @Test
    void a_group_and_a_cluster_that_are_well() {
        try (LocalDeployment group = LocalRedis.sentinel().password("x").start();
                LocalDeployment cluster = LocalRedis.cluster().start()) {
            for (LocalDeployment servers : List.of(group, cluster)) {
                Report report = examine(servers);
                assertThat(codes(report)).as(report.toString()).isEmpty();
                assertThat(report.notChecked()).isEmpty();
                assertThat(report.servers()).isEqualTo(6);
                assertThat(report.findings()).extracting(Finding::code).contains("loss-now");
            }
        }
    }

    @Tag("long")
    @Test
    void settings_of_data_nodes_that_lose_data_or_hold_a_failover_up() {
        try (LocalDeployment group = LocalRedis.sentinel()
                .config("rename-command", "SCRIPT OTHERNAME")
                .downAfter(NEVER)
                .start()) {
            LocalServer primary = group.primary();
            set(primary, "appendonly", "no");
            set(primary, "save", "");
            set(primary, "min-replicas-to-write", "5");
            set(primary, "maxmemory", "1mb");
            set(primary, "repl-ping-replica-period", "70");
            for (LocalServer replica : group.replicas()) {
                set(replica, "replica-priority", "0");
                set(replica, "replica-read-only", "no");
                set(replica, "replica-ignore-maxmemory", "no");
                set(replica, "maxmemory", "500mb");
            }
            set(group.replicas().get(0), "masterauth", "s3cret");

            Report report = examine(group);
            assertThat(codes(report))
                    .as(report.toString())
                    .contains(
                            "empty-restart",
                            "writes-refused",
                            "replication-timeout-short",
                            "nobody-may-take-over",
                            "replica-writable",
                            "replica-drops-keys",
                            "passwords-differ",
                            "memory-differs",
                            "settings-differ",
                            "renamed-commands");
            assertThat(report.toString()).doesNotContain("s3cret");
        }
    }

    @Test
    void a_group_that_has_lost_servers() {
        try (LocalDeployment group =
                LocalRedis.sentinel().downAfter(Duration.ofMillis(500)).start()) {
            LocalServer one = group.replicas().get(0);
            LocalServer other = group.replicas().get(1);
            String name = "mymaster";
            group.sentinels().get(0).command("SENTINEL", "SET", name, "quorum", "3");
            group.sentinels().get(1).kill();
            group.sentinels().get(2).kill();
            other.kill();
            one.command("REPLICAOF", "127.0.0.1", "1");
            await().atMost(BOUND)
                    .until(() -> examine(group).findings().stream()
                            .map(Finding::code) // some are notes in the first seconds after a start
                            .collect(Collectors.toSet())
                            .containsAll(Set.of(
                                    "no-quorum",
                                    "sentinel-down",
                                    "down-after",
                                    "replica-down",
                                    "no-replica",
                                    "replica-behind")));
        }
    }

    @Tag("long")
    @Test
    void what_a_primary_writes_is_more_than_its_buffers_hold() throws Exception {
        try (LocalDeployment servers = LocalRedis.standalone().replicas(1).start()) {
            LocalServer primary = servers.primary();
            set(primary, "repl-backlog-size", "16384");
            set(primary, "client-output-buffer-limit", "replica 1mb 0 0");
            set(primary, "maxmemory", "1gb");
            set(primary, "maxmemory-policy", "volatile-lru");
            Path snapshot = Path.of(String.valueOf(((List<?>) primary.command("CONFIG", "GET", "dir")).get(1)))
                    .resolve("dump.rdb");
            Files.deleteIfExists(snapshot);
            Files.createDirectories(snapshot.resolve("in-the-way"));
            Patient.beginSave(primary);
            await().atMost(BOUND)
                    .until(() -> String.valueOf(primary.command("INFO", "persistence"))
                            .contains("rdb_last_bgsave_status:err"));
            Thread writer = new Thread(() -> {
                while (!Thread.currentThread().isInterrupted()) {
                    primary.command("SET", "key", "x".repeat(100_000));
                }
            });
            writer.start();
            try {
                Report report = examine(servers);
                assertThat(codes(report))
                        .as(report.toString())
                        .contains("backlog-small", "replica-buffer-small", "nothing-to-evict", "save-failed");
            } finally {
                writer.interrupt();
                writer.join(); // before its server is gone
            }
        }
    }

    @Tag("long")
    @Test
    void a_cluster_in_disorder() {
        try (LocalDeployment cluster = LocalRedis.cluster().shards(2).start()) {
            LocalServer one = cluster.primary(0);
            LocalServer other = cluster.primary(16383);
            String id = String.valueOf(other.command("CLUSTER", "MYID"));
            one.command("CLUSTER", "SETSLOT", "7", "MIGRATING", id);
            one.command("CLUSTER", "DELSLOTS", "8");
            set(cluster.replicas(other).get(0), "cluster-replica-no-failover", "yes");
            set(one, "cluster-node-timeout", "100000");
            Report report = examine(cluster);
            assertThat(codes(report))
                    .as(report.toString())
                    .contains("open-slots", "disputed-slots", "few-primaries", "nobody-may-take-over", "node-timeout");
        }
    }

    @Tag("long")
    @Test
    void a_cluster_with_several_databases_is_told_not_to_move_slots_atomically() {
        assumeThat(LocalRedis.cluster().supportsClusterDatabases())
                .as("databases in a cluster")
                .isTrue();
        try (LocalDeployment cluster =
                LocalRedis.cluster().replicas(0).clusterDatabases(2).start()) {
            assertThat(examine(cluster).findings()).extracting(Finding::code).contains("cluster-databases");
        }
    }

    @Test
    void a_deployment_without_a_primary_is_examined_all_the_same() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            server.primary().kill();
            Report report = Doctor.examine(Deployment.parse(server.uri() + "?timeout=9s", Map.of()));
            assertThat(codes(report)).containsExactly("no-primary");
            assertThat(Severity.ERROR.isReached(report.findings())).isTrue();
        }
    }

    @Tag("long")
    @Test
    void what_a_user_may_not_ask_is_not_checked_and_the_right_is_named() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            server.primary().command("ACL", "SETUSER", "eye", "on", ">pw", "+ping", "+info");
            String uri = server.uri().replace("redis://", "redis://eye:pw@");
            assertThat(Doctor.examine(Deployment.parse(uri, Map.of())).notChecked())
                    .anySatisfy(rule -> {
                        assertThat(rule.code()).isEqualTo("clients-full");
                        assertThat(rule.why()).contains("+config|get");
                    });
            server.primary().command(("ACL SETUSER eye " + Doctor.RIGHTS).split(" ", -1));
            assertThat(Doctor.examine(Deployment.parse(uri, Map.of())).notChecked())
                    .isEmpty();
        }
    }

    @Tag("long")
    @Test
    void a_vote_that_may_not_be_tried_is_not_checked() {
        try (LocalDeployment group = LocalRedis.sentinel().start()) {
            assumeFalse(Patient.isBefore7(group), "an ACL cannot take one subcommand away");
            group.sentinels().get(0).command("ACL", "SETUSER", "default", "-sentinel|config");
            assertThat(Doctor.examine(Deployment.parse(group.uri(), Map.of())).notChecked())
                    .singleElement()
                    .satisfies(rule -> {
                        assertThat(rule.code()).isEqualTo("sentinel-cannot-vote");
                        assertThat(rule.where())
                                .endsWith(":" + group.sentinels().get(0).port());
                        assertThat(rule.why()).contains("sentinel|config");
                    });
        }
    }
}
