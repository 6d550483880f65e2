package dev.lockstep.topology;

import static dev.lockstep.topology.Watched.at;
import static dev.lockstep.topology.Watched.until;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Switchovers after which a node cannot follow the new primary, for a reason that could not be seen before. */
@Tag("long")
class SwitchoverReversalIT {

    private static final String SECRET = "data-secret";

    private static LocalRedis group() {
        return LocalRedis.sentinel().password(SECRET).quickDemotion(true);
    }

    private static LocalRedis cluster() {
        return LocalRedis.cluster().shards(1).replicas(2).password(SECRET);
    }

    /** A node logs in at its primary as a user of its own, whom these servers know. */
    private static void ownUser(LocalServer node, List<LocalServer> known) {
        known.forEach(
                server -> server.command(("ACL SETUSER own on >" + SECRET + " +ping +replconf +psync").split(" ")));
        node.command("CONFIG", "SET", "masteruser", "own");
    }

    /** This user may not run ACL or CONFIG, so the switchover finds a wrong login only after the promotion. */
    private static String withoutConfig(LocalDeployment servers) {
        servers.dataNodes()
                .forEach(node -> node.command(("ACL SETUSER app on >" + SECRET + " ~* +@all -config -acl").split(" ")));
        return servers.uri().replace("://:", "://app:");
    }

    /** While the sentinels get the order, the target forgets this user. */
    private static SwitchoverException failure(String uri, LocalServer target) {
        SwitchoverException failure = catchThrowableOfType(
                SwitchoverException.class,
                () -> SentinelSwitchoverIT.switchTo(uri, at(target), line -> {
                    if (line.contains("Starting the failover")) {
                        target.command("ACL", "SETUSER", "own", "off");
                    }
                }));
        assertThat(failure).as("it succeeded").isNotNull();
        assertThat(failure.getMessage()).doesNotContain(SECRET);
        return failure;
    }

    private static boolean follows(LocalServer replica, LocalServer primary) {
        String info = String.valueOf(replica.command("INFO", "replication"));
        return info.contains("master_port:" + primary.port()) && info.contains("master_link_status:up");
    }

    @Test
    void a_group_goes_back_if_only_a_replica_cannot_follow() {
        try (LocalDeployment servers = group().start()) {
            LocalServer old = servers.primary();
            List<LocalServer> replicas = servers.replicas();
            LocalServer target = replicas.get(0);
            ownUser(replicas.get(1), servers.dataNodes());
            try (Writers writers = new Writers(servers, "written", servers::primary)) {
                SwitchoverException failure = failure(servers.uri(), target);

                assertThat(failure)
                        .hasMessageContainingAll(
                                "The switchover was rolled back: replica " + at(replicas.get(1))
                                        + " would be unable to replicate from " + at(target),
                                "WRONGPASS",
                                at(old) + " is the primary again",
                                "redis-cli -h 127.0.0.1 -p " + target.port() + " ACL SETUSER");
                assertThat(failure.changed()).as(failure.getMessage()).isFalse();
                assertThat(servers.primary()).isEqualTo(old);
                assertThat(replicas).allMatch(replica -> follows(replica, old));
                writers.awaitMore();
            }
            assertThat(servers.dataNodes())
                    .allMatch(node -> String.valueOf(node.command("CONFIG", "GET", "replica-priority"))
                            .contains("100"));

            target.command("ACL", "SETUSER", "own", "on");
            assertThat(SentinelSwitchoverIT.switchTo(servers.uri(), at(target), line -> {})
                            .remarks())
                    .isEmpty();
        }
    }

    @Test
    void a_group_does_not_go_back_to_a_primary_that_lacks_what_was_written_since() {
        try (LocalDeployment servers = group().start()) {
            LocalServer old = servers.primary();
            LocalServer target = servers.replicas().get(0);
            ownUser(old, servers.dataNodes());
            try (Writers writers = new Writers(servers, "written", servers::primary)) {
                SwitchoverException failure = failure(servers.uri(), target);

                assertThat(failure)
                        .hasMessageContainingAll(
                                at(target) + " is the primary now, and no acknowledged write was lost",
                                "replica " + at(old) + " would be unable to replicate from " + at(target),
                                "not rolled back: " + at(old) + " is missing the writes that " + at(target)
                                        + " has accepted since",
                                "redis-cli -h 127.0.0.1 -p " + target.port() + " ACL SETUSER");
                assertThat(failure.changed()).isTrue();
                assertThat(servers.primary()).isEqualTo(target);
                writers.awaitMore();
            }
            target.command("ACL", "SETUSER", "own", "on"); // as the line does
            until("the old primary follows", () -> follows(old, target));
        }
    }

    @Test
    void a_shard_of_a_cluster_goes_back_if_only_a_replica_cannot_follow() {
        try (LocalDeployment servers = cluster().start()) {
            LocalServer old = servers.primary();
            List<LocalServer> replicas = servers.replicas();
            LocalServer target = replicas.get(0);
            ownUser(replicas.get(1), List.of(old));
            String uri = withoutConfig(servers);
            try (Writers writers = new Writers(servers, "written", servers::primary)) {
                SwitchoverException failure = failure(uri, target);

                assertThat(failure)
                        .hasMessageContainingAll(
                                "The switchover was rolled back: " + at(replicas.get(1)) + " could not replicate from "
                                        + at(target),
                                at(old) + " is the primary again",
                                "\"Unable to AUTH\"");
                assertThat(failure.changed()).as(failure.getMessage()).isFalse();
                assertThat(servers.primary()).isEqualTo(old);
                until("all follow it", () -> replicas.stream().allMatch(replica -> follows(replica, old)));
                writers.awaitMore();
            }
        }
    }

    @Test
    void a_shard_of_a_cluster_does_not_go_back_to_a_primary_that_lacks_what_was_written_since() {
        try (LocalDeployment servers = cluster().start()) {
            LocalServer old = servers.primary();
            LocalServer target = servers.replicas().get(0);
            ownUser(old, List.of(old));
            String uri = withoutConfig(servers);
            try (Writers writers = new Writers(servers, "written", servers::primary)) {
                SwitchoverException failure = failure(uri, target);

                assertThat(failure)
                        .hasMessageContainingAll(
                                at(target) + " is the primary now, and no acknowledged write was lost",
                                at(old) + " could not replicate from " + at(target),
                                "not rolled back: " + at(old) + " is missing the writes that " + at(target)
                                        + " has accepted since");
                assertThat(failure.changed()).isTrue();
                assertThat(servers.primary()).isEqualTo(target);
                writers.awaitMore();
            }
        }
    }
}
