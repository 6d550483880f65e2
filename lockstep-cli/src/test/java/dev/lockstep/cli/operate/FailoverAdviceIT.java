package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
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

    private static void assertAdvisesToWait(LocalDeployment deployment, String who) {
        String advice = "Wait: " + who + " will fail over in about \\d+ s";
        Run doctor = Run.of("doctor", uri(deployment));
        assertThat(doctor.out()).containsPattern(advice).doesNotContain(MANUAL_STEPS);
        assertThat(doctor.code()).isEqualTo(3);

        assertThat(Run.of("doctor", "--format", "short", uri(deployment)).out())
                .containsPattern(advice)
                .doesNotContain("replica-behind");
        assertThat(Run.of("status", uri(deployment)).out())
                .containsPattern(advice)
                .doesNotContain("WARNING", "lockstep doctor");
    }

    @Test
    void withSentinel() {
        try (LocalDeployment group = LocalRedis.sentinel().downAfter(DETECTION).start()) {
            group.primary().kill();

            assertAdvisesToWait(group, "the sentinels");
        }
    }

    @Test
    void inACluster() {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            slowDown(cluster);
            cluster.primary(0).kill();

            assertAdvisesToWait(cluster, "the cluster");
        }
    }

    @Tag("long")
    @Test
    void inAClusterWhosePrimaryIsFrozen() {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            slowDown(cluster);
            cluster.primary(0).pause();

            await().atMost(DETECTION).until(() -> {
                String out = Run.of("doctor", uri(cluster)).out();
                assertThat(out).doesNotContain(MANUAL_STEPS);
                return out.contains("Wait: the cluster will fail over");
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

            assertThat(Run.of("doctor", uri(cluster)).out())
                    .contains(
                            "a majority of the primaries must be up, but 2 of 3 are down", "CLUSTER FAILOVER TAKEOVER")
                    .doesNotContain("Wait:");
        }
    }

    private static void slowDown(LocalDeployment cluster) {
        cluster.dataNodes()
                .forEach(node ->
                        node.command("CONFIG", "SET", "cluster-node-timeout", Long.toString(DETECTION.toMillis())));
    }
}
