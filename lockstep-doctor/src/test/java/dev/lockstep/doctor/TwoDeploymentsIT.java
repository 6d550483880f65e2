package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The report on a URI whose first address belongs to another deployment. */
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
}
