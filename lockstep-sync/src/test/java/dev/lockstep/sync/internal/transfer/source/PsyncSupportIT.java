package dev.lockstep.sync.internal.transfer.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.internal.transfer.server.PsyncName;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NetworkThreads;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What a copy says of a source that it cannot ask for PSYNC. */
@Tag("long")
class PsyncSupportIT {

    @Test
    void aReplicaThatHasLostItsPrimaryIsNamed() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().replicas(1).start();
                NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(Deployment.parse(source.uri()), threads, "offer")) {
            int replica = source.replicas().get(0).port();
            await().until(() -> !access.shards().get(0).replicas().isEmpty());
            source.primary().kill();

            await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> {
                PsyncSupport offer = PsyncSupport.probe(access, access.shards(), PsyncName.DEFAULT);
                assertThat(offer.verdict()).isEqualTo(PsyncSupport.Verdict.NOT_READY);
                assertThat(offer.reason())
                        .startsWith("neither the primary nor an in-sync replica")
                        .contains(":" + replica + " REPLICA");
            });
        }
    }
}
