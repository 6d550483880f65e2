package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The report on a URI with an address that belongs to another deployment. */
@Tag("long")
class TwoDeploymentsIT {

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void the_stray_address_is_named_and_no_fix_touches_its_deployment(boolean cluster) {
        LocalRedis plan = cluster
                ? LocalRedis.cluster().replicas(0)
                : LocalRedis.sentinel().replicas(1);
        try (LocalDeployment ours = plan.start();
                LocalDeployment theirs = plan.start()) {
            String stray = Deployment.parse(theirs.uri()).seeds().get(0).toString();

            List<Finding> findings = Doctor.examine(Deployment.parse(ours.uri().replace("://", "://" + stray + ",")))
                    .findings();

            assertThat(findings)
                    .filteredOn(finding -> finding.code().equals("two-deployments"))
                    .map(Finding::server)
                    .containsExactly(stray);
            theirs.servers()
                    .forEach(server -> assertThat(findings)
                            .map(Finding::cure)
                            .noneMatch(cure -> cure.matches("(?s).*\\b" + server.port() + "\\b.*")));
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void no_fix_makes_a_replica_of_a_reader_endpoint_with_unrelated_data(boolean isReplica) {
        try (LocalDeployment ours = LocalRedis.sentinel().replicas(1).start();
                LocalDeployment theirs = LocalRedis.sentinel().replicas(1).start()) {
            theirs.primary().command("SET", "order", "paid");
            String stray = "127.0.0.1:" + (isReplica ? theirs.replicas().get(0) : theirs.primary()).port();

            List<Finding> findings = Doctor.examine(Deployment.parse(
                            "redis://127.0.0.1:" + ours.primary().port() + "?readerEndpoint=" + stray))
                    .findings();

            assertThat(findings)
                    .filteredOn(finding -> finding.cure().contains("two deployments"))
                    .map(Finding::server)
                    .containsExactly(stray);
            assertThat(findings).map(Finding::cure).noneMatch(cure -> cure.contains("REPLICAOF"));
        }
    }
}
