package dev.lockstep.doctor;

import static dev.lockstep.doctor.Patient.BOUND;
import static dev.lockstep.doctor.Patient.NEVER;
import static dev.lockstep.doctor.Patient.awaitFollowing;
import static dev.lockstep.doctor.Patient.set;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/** The cures that {@link CuresIT} cannot mix with others: they need load, a further server, or a choice. */
@Tag("long")
@ParameterizedClass(allowZeroInvocations = true)
@MethodSource("setUps")
class PrecautionsIT extends InEachSetUp {

    /** Only in a campaign. */
    static Stream<SetUp> setUps() {
        return SetUp.chosen().filter(any -> SetUp.CAMPAIGN > 0);
    }

    private void awaitGone(LocalDeployment servers, String code) {
        await().atMost(BOUND)
                .untilAsserted(
                        () -> assertThat(Patient.examine(setUp.uri(servers)).findings())
                                .extracting(Finding::code)
                                .doesNotContain(code));
    }

    private void isCured(LocalDeployment servers, String code) {
        shell.choose(cure(servers, code).replaceAll("(?m)^.*allkeys-lru.*$", ""));
        awaitGone(servers, code);
    }

    @Test
    void buffers_that_hold_less_than_is_written() {
        LocalRedis plan = LocalRedis.standalone()
                .replicas(1)
                .config("repl-backlog-size", "16kb")
                .config("client-output-buffer-limit", "replica 256kb 0 0");
        try (LocalDeployment servers = start(plan)) {
            LocalServer primary = servers.primary();
            AtomicBoolean over = new AtomicBoolean();
            CompletableFuture<Void> writer = CompletableFuture.runAsync(
                    () -> await().atMost(BOUND.multipliedBy(4))
                            .until(() -> primary.command("SET", "key", "x".repeat(10_000)) == null || over.get()),
                    task -> new Thread(task).start());
            try {
                isCured(servers, "replica-buffer-small");
                isCured(servers, "backlog-small");
            } finally {
                over.set(true);
                writer.join();
            }
            awaitFollowing(servers.replicas().get(0), primary);
        }
    }

    @Test
    void memory_that_is_nearly_full_and_the_choices_beside_it() {
        try (LocalDeployment servers = start(LocalRedis.standalone().replicas(1).config("repl-backlog-size", "16kb"))) {
            LocalServer primary = servers.primary();
            IntStream.range(0, 30).forEach(i -> primary.command("SETRANGE", "key" + i, "1000000", "x"));
            long used = Fields.ofInfo(String.valueOf(primary.command("INFO"))).number("used_memory", 0);
            servers.dataNodes().forEach(node -> set(node, "maxmemory", Long.toString(used / 100 * 105)));
            isCured(servers, "memory-full");

            set(primary, "maxmemory-policy", "volatile-lru");
            for (String code : List.of("nothing-to-evict", "no-fence")) {
                shell.choose(cure(servers, code));
                awaitGone(servers, code);
            }
            assertThat(primary.command("SET", "after", "1")).isEqualTo("OK");
            assertThat(primary.command("DBSIZE")).isEqualTo(31L);
            awaitFollowing(servers.replicas().get(0), primary);
        }
    }

    @Test
    void connections_that_are_nearly_used_up() throws IOException {
        List<Socket> open = new ArrayList<>();
        try (LocalDeployment servers = start(LocalRedis.standalone().config("maxclients", "100"))) {
            LocalServer server = servers.primary();
            while (open.size() < 90) {
                open.add(new Socket(server.host(), server.port()));
            }
            isCured(servers, "clients-full");
        } finally {
            for (Socket socket : open) {
                socket.close();
            }
        }
    }

    private static void awaitReplicasKnown(LocalServer sentinel) {
        await().atMost(BOUND)
                .untilAsserted(() -> assertThat((List<?>) sentinel.command("SENTINEL", "REPLICAS", "mymaster"))
                        .hasSize(2));
    }

    @Test
    void a_sentinel_that_came_back_as_another_one() {
        try (LocalDeployment group = start(LocalRedis.sentinel().downAfter(NEVER))) {
            assumeTrue(Patient.isBefore7(group), "later sentinels drop the old identity themselves");
            group.sentinels().get(2).restartEmpty();
            isCured(group, "dead-sentinels");
            Patient.awaitHealth(setUp.uri(group));
            group.sentinels().forEach(PrecautionsIT::awaitReplicasKnown);
        }
    }

    @Test
    void sentinels_that_are_gone_for_good() {
        try (LocalDeployment group = start(LocalRedis.sentinel().downAfter(Patient.SOON))) {
            LocalServer last = group.sentinels().get(0);
            shell.choose(cure(group, "sentinel-file"));
            group.sentinels().stream().skip(1).forEach(LocalServer::kill);
            shell.choose(cure(group, "no-quorum"));
            assertThat((List<?>) last.command("SENTINEL", "SENTINELS", "mymaster"))
                    .isEmpty();
            awaitReplicasKnown(last);
        }
    }

    @Test
    void a_replica_that_is_gone_for_good() {
        try (LocalDeployment group = start(LocalRedis.sentinel().downAfter(NEVER))) {
            group.replicas().get(0).kill();
            isCured(group, "replica-down");
            Patient.awaitHealth(setUp.uri(group));
            await().atMost(BOUND)
                    .untilAsserted(() -> assertThat(group.sentinels())
                            .allSatisfy(sentinel -> assertThat(sentinel.command("INFO", "sentinel"))
                                    .asString()
                                    .contains("slaves=1,sentinels=3")));
        }
    }

    @Test
    void a_slot_that_its_owner_has_forgotten() {
        try (LocalDeployment cluster = start(LocalRedis.cluster().nodeTimeout(Patient.SOON))) {
            LocalServer primary = cluster.primary(0);
            primary.command("SET", "{bar}", "paid");
            primary.command("CLUSTER", "DELSLOTS", "8");
            shell.choose(cure(cluster, "disputed-slots"));
            Patient.awaitHealth(setUp.uri(cluster));
            assertThat(primary.command("GET", "{bar}")).isEqualTo("paid");
        }
    }

    @Test
    void a_primary_without_a_replica() {
        try (LocalDeployment servers = start(LocalRedis.standalone().replicas(1))) {
            LocalServer primary = servers.primary();
            LocalServer spare = servers.replicas().get(0);
            spare.command("REPLICAOF", "NO", "ONE");
            primary.command("SET", "order", "paid");
            shell.choose(cure(servers, "no-replica").replace("NEW_HOST -p 6379", spare.host() + " -p " + spare.port()));
            awaitFollowing(spare, primary);
            assertThat(spare.command("GET", "order")).isEqualTo("paid");
        }
    }

    @Test
    void a_shard_without_a_replica() {
        try (LocalDeployment cluster = start(LocalRedis.cluster().nodeTimeout(Patient.SOON))) {
            LocalServer primary = cluster.primary(0);
            LocalServer spare = cluster.replicas(primary).get(0);
            String id = String.valueOf(spare.command("CLUSTER", "MYID"));
            spare.command("CLUSTER", "RESET", "HARD");
            // Newer servers pass CLUSTER FORGET on, so a node may already have dropped this id.
            cluster.dataNodes().forEach(node -> catchThrowable(() -> node.command("CLUSTER", "FORGET", id)));
            primary.command("SET", "{bar}", "paid");
            shell.choose(cure(cluster, "no-replica").replace("NEW_HOST:6379", spare.host() + ":" + spare.port()));
            awaitFollowing(spare, primary);
            assertThat(spare.command("DBSIZE")).isEqualTo(1L);
        }
    }
}
