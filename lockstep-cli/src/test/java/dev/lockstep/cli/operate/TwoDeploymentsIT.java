package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.cli.Run;
import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the commands and the client do with a URI whose first address belongs to another deployment. */
@Tag("long")
class TwoDeploymentsIT {

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void nothingWritesToADeploymentThatMayBeTheWrongOne(boolean isCluster, @TempDir Path temp) {
        LocalRedis plan = isCluster
                ? LocalRedis.cluster().shards(1).replicas(1)
                : LocalRedis.sentinel().replicas(1);
        try (LocalDeployment ours = plan.start();
                LocalDeployment theirs = plan.start()) {
            ours.primary().command("SET", "order", "ours");
            theirs.primary().command("SET", "order", "theirs");
            String stray = Deployment.parse(theirs.uri()).seeds().get(0).toString();
            List<NodeAddress> own = Deployment.parse(ours.uri()).seeds();
            String tied = ours.uri().replaceFirst("//[^#?]*", "//" + stray + "," + own.get(0));
            String outvoted = tied.replace(",", "," + own.get(1) + ",");
            String backup = temp.resolve("backup").toString();
            assertThat(Run.of("backup", "--from", ours.uri(), "--dir", backup, "--once")
                            .code())
                    .isZero();

            for (String uri : List.of(tied, outvoted)) {
                assertThat(List.of(
                                Run.of("restore", backup, "--to", uri, "--existing=wipe"),
                                Run.of("backup", "--from", uri, "--dir", temp + "/other", "--once"),
                                Run.of("switchover", uri)))
                        .allSatisfy(run -> {
                            assertThat(run.code()).as(run.err()).isOne();
                            assertThat(run.err()).contains("more than one deployment", stray);
                        });
                assertThat(Run.of("status", uri).out()).contains(stray, "ERROR");
            }
            assertThatThrownBy(() -> Lockstep.connect(tied).close()).hasMessageContaining("more than one deployment");
            assertThat(theirs.primary().command("GET", "order")).isEqualTo("theirs");

            try (Lockstep client = Lockstep.connect(outvoted)) {
                assertThat(client.primary().sync().get("order")).isEqualTo("ours");
            }
        }
    }
}
