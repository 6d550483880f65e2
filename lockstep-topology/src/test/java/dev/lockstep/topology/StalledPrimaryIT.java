package dev.lockstep.topology;

import static dev.lockstep.topology.Watched.at;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A primary that is silent for less time than its sentinels allow. */
@Tag("long")
class StalledPrimaryIT {

    @Test
    void a_detached_replica_replaces_it_only_once_the_sentinels_miss_it() {
        try (Watched watched = new Watched(LocalRedis.sentinel().replicas(1).downAfter(Duration.ofMinutes(5)))) {
            watched.awaitReplicas(1);
            LocalServer primary = watched.servers.primary();
            LocalServer replica = watched.servers.replicas().get(0);
            primary.pause();
            watched.awaitNode(primary, node -> !node.reachable());
            replica.command("REPLICAOF", "NO", "ONE");
            watched.awaitNode(
                    replica, node -> node.info() != null && node.info().role() == Role.PRIMARY);

            assertThat(watched.primary()).isEqualTo(at(primary));

            primary.kill();
            watched.awaitPrimary(at(replica)::equals);
        }
    }
}
