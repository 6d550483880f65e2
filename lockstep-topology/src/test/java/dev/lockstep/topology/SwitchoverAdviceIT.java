package dev.lockstep.topology;

import static dev.lockstep.topology.Watched.at;
import static dev.lockstep.topology.Watched.until;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.Electorate;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Common faults of a Sentinel group that show only in a switchover. They are reported beforehand, with their fixes. */
@Tag("long")
class SwitchoverAdviceIT {

    private static final String SECRET = "data-secret";

    private static Switchover switchOver(String uri) {
        return SentinelSwitchoverIT.switchTo(uri, null, line -> {});
    }

    private static String refusal(String uri) {
        SwitchoverException refusal = catchThrowableOfType(SwitchoverException.class, () -> switchOver(uri));
        assertThat(refusal).as("it succeeded").isNotNull();
        assertThat(refusal.changed()).isFalse();
        return assertThat(refusal.getMessage())
                .startsWith("The switchover was refused: ")
                .endsWith("Nothing was changed")
                .doesNotContain(SECRET)
                .actual();
    }

    @Test
    void replicas_without_the_password_of_their_primary_do_not_take_over() {
        try (LocalDeployment servers = LocalRedis.sentinel().quickDemotion(true).start()) {
            String uri = servers.uri().replace("://", "://:" + SECRET + "@");
            List<LocalServer> replicas = servers.replicas();
            LocalServer primary = servers.primary();
            servers.sentinels()
                    .forEach(sentinel -> sentinel.command("SENTINEL", "SET", "mymaster", "auth-pass", SECRET));
            servers.dataNodes().forEach(node -> node.command("CONFIG", "SET", "masterauth", SECRET));
            primary.command("CONFIG", "SET", "requirepass", SECRET);
            String[] words = {
                "replica " + at(replicas.get(1)) + " would be unable to replicate from " + at(replicas.get(0)),
                "AUTH <password> called without any password",
                "redis-cli -h 127.0.0.1 -p " + primary.port() + " ACL LIST | ",
                "redis-cli -h 127.0.0.1 -p " + replicas.get(0).port() + " ACL SETUSER\n"
            };
            // Until the sentinels have reconnected, that is the reason
            until("it says so", () -> List.of(words).stream().allMatch(refusal(uri)::contains));

            replicas.forEach(replica -> replica.command("CONFIG", "SET", "requirepass", SECRET));
            until("it succeeds", () -> {
                try {
                    return switchOver(uri).remarks().isEmpty();
                } catch (SwitchoverException tooEarly) {
                    return false;
                }
            });
        }
    }

    @Test
    void replicas_that_lack_the_user_of_the_others_do_not_take_over() {
        try (LocalDeployment servers =
                LocalRedis.sentinel().password(SECRET).quickDemotion(true).start()) {
            String user = "ACL SETUSER copier on >" + SECRET + " +ping +replconf";
            servers.primary().command((user + " +psync").split(" "));
            servers.dataNodes().forEach(node -> node.command("CONFIG", "SET", "masteruser", "copier"));
            assertThat(refusal(servers.uri())).contains("WRONGPASS", "ACL SETUSER");

            servers.replicas().forEach(replica -> replica.command(user.split(" ")));
            assertThat(refusal(servers.uri())).containsIgnoringCase("PSYNC").contains("ACL SETUSER");

            servers.replicas().forEach(replica -> replica.command((user + " +psync").split(" ")));
            LocalServer old = servers.primary();
            LocalServer replica = servers.replicas().get(0);
            Path file = Path.of(
                    String.valueOf(old.command("INFO", "server")).replaceAll("(?s).*config_file:([^\\r\\n]*).*", "$1"));
            List<String> reported = new CopyOnWriteArrayList<>();
            assertThat(SentinelSwitchoverIT.switchTo(servers.uri(), null, reported::add)
                            .remarks())
                    .isEmpty();

            assertThat(String.join("\n", reported))
                    .containsSubsequence(
                            "will run CONFIG REWRITE on " + at(replica),
                            "Writes are paused",
                            "Skipped CONFIG REWRITE on the old primary " + at(old));
            assertThat(file).content().doesNotContain("copier");
        }
    }

    @Test
    void replicas_at_which_applications_could_not_log_in_or_write_do_not_take_over() {
        try (LocalDeployment servers =
                LocalRedis.sentinel().replicas(1).quickDemotion(true).start()) {
            LocalServer replica = servers.replicas().get(0);
            String[] user = ("ACL SETUSER shop on >" + SECRET + " ~* +@all").split(" ");
            servers.primary().command(user);
            replica.command("CONFIG", "SET", "min-replicas-to-write", "2");
            replica.command("CONFIG", "SET", "maxmemory", "1000");
            assertThat(refusal(servers.uri()))
                    .contains(
                            "user shop would be unable to authenticate to " + at(replica),
                            "--accept-differences",
                            "ACL SETUSER shop resetkeys",
                            "CONFIG SET min-replicas-to-write 1\n",
                            "CONFIG SET maxmemory 0\n");

            replica.command(user);
            replica.command("CONFIG", "SET", "min-replicas-to-write", "1");
            replica.command("CONFIG", "SET", "maxmemory", "0");
            List<String> reported = new CopyOnWriteArrayList<>();
            SentinelSwitchoverIT.switchTo(servers.uri(), null, reported::add);
            assertThat(reported).anyMatch(line -> line.contains("min-replicas-to-write is '1', not '0'"));
        }
    }

    @Test
    void in_a_cluster_too_a_user_who_is_not_connected_stops_it() {
        try (LocalDeployment servers = LocalRedis.cluster().shards(1).start()) {
            servers.primary().command("ACL", "SETUSER", "nightly", "on", ">" + SECRET);

            assertThat(refusal(servers.uri())).contains("user nightly ", "--accept-differences");
        }
    }

    @Test
    void a_replica_that_would_keep_less_data_does_not_take_over() {
        try (LocalDeployment servers = LocalRedis.cluster().shards(1).start()) {
            LocalServer primary = servers.primary();
            LocalServer replica = servers.replicas().get(0);
            primary.command("CONFIG", "SET", "appendonly", "no");
            replica.command("CONFIG", "SET", "appendonly", "no");
            primary.command("CONFIG", "SET", "save", "3600 1");
            replica.command("CONFIG", "SET", "save", "");
            assertThat(refusal(servers.uri())).contains("would save nothing to disk", "CONFIG SET save");

            primary.command("CONFIG", "SET", "appendonly", "yes");
            replica.command("CONFIG", "SET", "maxmemory", "1gb");
            replica.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
            assertThat(refusal(servers.uri()))
                    .contains("CONFIG SET appendonly yes", "CONFIG SET maxmemory-policy noeviction");

            replica.command("CONFIG", "SET", "appendonly", "yes");
            replica.command("CONFIG", "SET", "maxmemory", "0");
            assertThat(switchOver(servers.uri()).to()).isEqualTo(at(replica));
        }
    }

    @Test
    void who_may_not_list_the_clients_of_a_cluster_is_not_stopped_if_the_users_are_alike() {
        try (LocalDeployment servers = LocalRedis.cluster().shards(1).start()) {
            assertThat(switchOver(withoutClientList(servers)).remarks()).isEmpty();
        }
    }

    /** The URI of a user who may not call CLIENT LIST. */
    private static String withoutClientList(LocalDeployment servers) {
        String user = "ACL SETUSER blind on >" + SECRET + " ~* +@all -client +client|id +client|setname";
        servers.dataNodes().forEach(node -> node.command(user.split(" ")));
        return servers.uri().replace("://", "://blind:" + SECRET + "@");
    }

    @Test
    void a_sentinel_that_cannot_write_its_file_is_named() throws IOException {
        try (LocalDeployment servers =
                LocalRedis.sentinel().replicas(1).quickDemotion(true).start()) {
            assumeFalse(servers.serverVersion().contains(" 6."), "Redis 6.2 only logs it");
            LocalServer sentinel = servers.sentinels().get(0);
            Path file = Path.of(String.valueOf(sentinel.command("INFO", "server"))
                    .replaceFirst("(?s).*config_file:([^\r]*).*", "$1"));
            Files.delete(file);
            Files.createDirectory(file); // rights would not stop root
            List<String> reported = new CopyOnWriteArrayList<>();
            SentinelSwitchoverIT.switchTo(servers.uri(), null, reported::add);
            assertThat(reported)
                    .filteredOn(line -> line.contains("cannot write its configuration file"))
                    .singleElement()
                    .asString()
                    .contains(":" + sentinel.port());
        }
    }

    @Test
    void nor_does_a_replica_in_a_cluster_that_lacks_a_changed_password() {
        try (LocalDeployment servers =
                LocalRedis.cluster().shards(1).password(SECRET).start()) {
            servers.primary().command("ACL", "SETUSER", "default", ">newer");
            assertThat(refusal(servers.uri()))
                    .contains("user default would be unable to authenticate")
                    .doesNotContain("newer");
        }
    }

    @Test
    void who_may_not_see_the_logins_is_told_how_to_grant_it() {
        try (LocalDeployment servers =
                LocalRedis.sentinel().password(SECRET).quickDemotion(true).start()) {
            servers.dataNodes()
                    .forEach(node -> node.command(("ACL SETUSER app on >" + SECRET + " ~* +@all -config").split(" ")));
            String uri = servers.uri().replace("://:", "://app:");
            String refusal = refusal(uri);
            for (LocalServer node : servers.dataNodes()) {
                assertThat(refusal)
                        .contains("\n  redis-cli -h 127.0.0.1 -p " + node.port() + " ACL SETUSER app '+config|get'\n");
                node.command("ACL", "SETUSER", "app", "+config|get");
            }
            assertThat(switchOver(uri).remarks()).isEmpty();
        }
    }

    @Test
    void a_replica_that_announces_an_address_of_its_neighbours_is_not_called_dead() {
        try (Watched watched = new Watched(LocalRedis.sentinel().replicas(1).quickDemotion(true))) {
            LocalServer replica = watched.servers.replicas().get(0);
            LocalServer primary = watched.servers.primary();
            NodeAddress announced = new NodeAddress("127.0.0.77", replica.port());
            replica.command("CONFIG", "SET", "replica-announce-ip", announced.host());
            primary.command("CLIENT", "KILL", "TYPE", "replica"); // it announces itself when it connects

            String[] words = {
                "in sync with its primary, but unreachable from this host",
                "addressTranslation=" + announced + "=HOST:PORT",
                "replica-announce-ip"
            };
            until(
                    "status says so",
                    () -> watched.shard().replicas().stream()
                            .filter(node -> node.address().equals(announced) && node.problem() != null)
                            .anyMatch(node -> List.of(words).stream().allMatch(node.problem()::contains)));
            until(
                    "the sentinels have heard of it",
                    () -> watched.servers.sentinels().stream()
                            .allMatch(sentinel -> String.valueOf(sentinel.command("SENTINEL", "REPLICAS", "mymaster"))
                                    .contains(announced.host())));
            assertThat(refusal(watched.servers.uri())).contains(words);
        }
    }

    @Test
    void sentinels_that_are_gone_for_good_are_to_be_forgotten() {
        try (Watched watched = new Watched(LocalRedis.sentinel().replicas(1).quickDemotion(true))) {
            LocalServer primary = watched.servers.primary();
            for (int i = 1; i <= 4; i++) { // as sentinels in containers that were replaced have introduced themselves
                primary.command(
                        "PUBLISH",
                        "__sentinel__:hello",
                        "127.0.0.1," + i + "," + String.valueOf(i).repeat(40) + ",0,mymaster,127.0.0.1,"
                                + primary.port() + ",0");
            }
            String[] words = {
                "only 3 of 7 sentinels are reachable", "30 s apart", "SENTINEL RESET mymaster\\; sleep 30\n"
            };
            until(
                    "the watcher sees it",
                    () -> Electorate.of(watched.watcher.sentinels())
                            .count()
                            .toString()
                            .equals("only 3 of 7 sentinels are reachable"));
            assertThat(refusal(watched.servers.uri())).contains(words);
        }
    }
}
