package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Run;
import dev.lockstep.doctor.Doctor;
import dev.lockstep.doctor.Report;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** While a failover is pending, {@code status} and {@code doctor} advise to wait, and offer nothing that would race it. */
class FailoverAdviceIT {

    /** Longer than a test, so that the failover stays pending. */
    private static final Duration DETECTION = Duration.ofSeconds(60);

    private static final String[] MANUAL_STEPS = {"REPLICAOF NO ONE", "__sentinel__:hello", "FAILOVER "};

    private static String uri(LocalDeployment deployment) {
        String uri = deployment.uri();
        return uri.contains("#") ? uri.replace("#", "?timeout=2s#") : uri + "?timeout=2s";
    }

    /** All that doctor says about a missing primary. */
    private static String explained(String uri) {
        return Run.of("doctor", "--explain", "no-primary", uri).unwrapped();
    }

    private static void assertAdvisesToWait(LocalDeployment deployment, String who) {
        String advice = "Wait\\. " + who + " will fail over in about \\d+ s";
        Run doctor = Run.of("doctor", uri(deployment));
        assertThat(doctor.unwrapped()).containsPattern(advice).doesNotContain("replica-behind");
        assertThat(doctor.code()).isEqualTo(3);

        assertThat(Run.of("doctor", "--explain", "no-primary", uri(deployment)).unwrapped())
                .containsPattern(advice)
                .doesNotContain(MANUAL_STEPS);
        assertThat(Run.of("status", uri(deployment)).out())
                .containsPattern(advice)
                .doesNotContain("WARNING", "lockstep doctor");
    }

    @Test
    void withSentinel() {
        try (LocalDeployment group = LocalRedis.sentinel().downAfter(DETECTION).start()) {
            group.primary().kill();

            assertAdvisesToWait(group, "The sentinels");
        }
    }

    @Test
    void theWaitIsConditionalIfNoReplicaHasSlaveof() {
        LocalRedis plan = LocalRedis.sentinel().downAfter(DETECTION).config("rename-command", "SLAVEOF \"\"");
        try (LocalDeployment group = plan.start()) {
            group.primary().kill();

            for (String out :
                    List.of(explained(uri(group)), Run.of("status", uri(group)).out())) {
                assertThat(out)
                        .contains("Wait only if", "sentinel rename-command", "(SLAVEOF)", "will fail over in about")
                        .doesNotContain("Wait. ");
            }
        }
    }

    @Test
    void aPrimaryThatReplicatesItselfIsAReplicationLoop() {
        try (LocalDeployment group = LocalRedis.sentinel().downAfter(DETECTION).start()) {
            LocalServer primary = group.primary();
            LocalServer replica = group.replicas().get(0);
            primary.command("REPLICAOF", primary.host(), Integer.toString(primary.port()));
            assertThat(Run.of("doctor", uri(group)).unwrapped())
                    .contains(
                            primary.port() + ": the server replicates from itself, which is a replication loop",
                            "end the loop with REPLICAOF");

            primary.command("REPLICAOF", replica.host(), Integer.toString(replica.port()));
            assertThat(Run.of("doctor", uri(group)).unwrapped())
                    .contains("replicates from itself through " + replica.host() + ":" + replica.port());
        }
    }

    @Test
    void inACluster() {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            slowDown(cluster);
            cluster.primary(0).kill();

            assertAdvisesToWait(cluster, "The cluster");
        }
    }

    @Tag("long")
    @Test
    void inAClusterWhosePrimaryIsFrozen() {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            slowDown(cluster);
            cluster.primary(0).pause();

            await().atMost(DETECTION).until(() -> {
                String out = explained(uri(cluster));
                assertThat(out).doesNotContain(MANUAL_STEPS);
                return out.contains("Wait. The cluster will fail over");
            });
        }
    }

    @Tag("long")
    @Test
    void aClusterWithoutAMajorityGetsManualSteps() {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            slowDown(cluster);
            LocalServer last = cluster.primary(16383);
            cluster.primary(0).kill();
            last.kill();

            assertThat(explained(uri(cluster)))
                    .contains(
                            "a majority of the primaries must vote, but only 1 of 3 is up", "CLUSTER FAILOVER TAKEOVER")
                    .doesNotContain("Wait.");
        }
    }

    @Tag("long")
    @Test
    void aPrimaryThatReturnsWithANewNodeIdGetsManualSteps() {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            slowDown(cluster);
            LocalServer primary = cluster.primary(0);
            primary.command("CLUSTER", "RESET", "HARD");
            // The other nodes notice the new ID at their next ping.
            primary.kill();
            primary.restart();
            LocalServer other = cluster.dataNodes().stream()
                    .filter(node -> node != primary)
                    .findFirst()
                    .orElseThrow();

            await().atMost(DETECTION)
                    .untilAsserted(() -> assertThat(explained("redis-cluster://127.0.0.1:" + other.port()))
                            .contains("a node with a new ID", "CLUSTER FAILOVER FORCE"));
        }
    }

    @Tag("long")
    @Test
    void thePrimaryOfAShardThatIsEntirelyDownIsNamed() {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            slowDown(cluster);
            LocalServer primary = cluster.primary(0);
            cluster.replicas(primary).forEach(LocalServer::kill);
            primary.kill();

            assertThat(Run.of("status", uri(cluster)).out())
                    .contains("primary 127.0.0.1:" + primary.port() + " is unreachable")
                    .doesNotContain("replica 127.0.0.1:" + primary.port());
        }
    }

    @Tag("long")
    @Test
    void aClusterThatCannotFailOverIsReportedAsDown() {
        try (LocalDeployment cluster = LocalRedis.cluster().replicas(0).start()) {
            cluster.primary(0).kill();

            await().atMost(DETECTION)
                    .untilAsserted(
                            () -> assertThat(Run.of("doctor", uri(cluster)).out())
                                    .contains("Automatic failover is not possible", "ERROR cluster-down"));
        }
    }

    @Test
    void theReportForATerminalDoesNotSitOutTheFailover() {
        try (LocalDeployment group = LocalRedis.sentinel().downAfter(DETECTION).start()) {
            group.primary().kill();

            Report report = Doctor.examineNow(Deployment.parse(group.uri().replace("#", "?timeout=10m#")));

            assertThat(new DoctorSummary(0).add(report).lines().toString()).contains("Wait. ");
        }
    }

    @Tag("long")
    @Test
    void aClusterReplicaThatRestartedEmptyIsNotAwaited() {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            slowDown(cluster);
            LocalServer primary = cluster.primary(0);
            LocalServer replica = cluster.replicas(primary).get(0);
            primary.kill();
            replica.restart();

            await().atMost(DETECTION)
                    .untilAsserted(() -> assertThat(explained(uri(cluster)))
                            .contains("no replica has synced since its restart", "Warning: the best replica"));
        }
    }

    @Tag("long")
    @Test
    void aFormerPrimaryOfAClusterIsStillShown() {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            LocalServer primary = cluster.primary(0);
            primary.kill();

            await().atMost(DETECTION)
                    .untilAsserted(() -> assertThat(
                                    Run.of("status", uri(cluster)).out())
                            .contains("NOTE: the cluster still lists the failed node 127.0.0.1:" + primary.port()));
        }
    }

    private static void slowDown(LocalDeployment cluster) {
        cluster.dataNodes()
                .forEach(node ->
                        node.command("CONFIG", "SET", "cluster-node-timeout", Long.toString(DETECTION.toMillis())));
    }
}
