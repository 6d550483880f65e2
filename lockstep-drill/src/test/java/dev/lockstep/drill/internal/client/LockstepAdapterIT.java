package dev.lockstep.drill.internal.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.DrillEndpoint;
import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Promise;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which guarantees a drill checks must not depend on how soon the client discovers the replicas. */
@Tag("long")
class LockstepAdapterIT {

    @ParameterizedTest
    @CsvSource({"false, true", "true, false"})
    void hiddenReplicasExcludeReplicaReadsOnlyWithoutAReaderEndpoint(boolean usesReader, boolean excluded) {
        try (LocalDeployment redis = LocalRedis.standalone().replicas(2).start();
                LocalEndpoint writer =
                        LocalEndpoint.like(EndpointKind.ELASTICACHE).start(redis.primary());
                LocalEndpoint reader =
                        LocalEndpoint.like(EndpointKind.ELASTICACHE).start(redis.replicas())) {
            var context = new ClientAdapter.Context(
                    usesReader ? List.of(writer.uri(), reader.uri()) : List.of(writer.uri()),
                    DrillEndpoint.USUAL,
                    Duration.ofSeconds(30),
                    System::nanoTime,
                    port -> false,
                    shard -> 0,
                    false);
            for (int i = 0; i < 10; i++) { // discovery races with the end of connect()
                try (var adapter = new LockstepAdapter(context)) {
                    assertThat(adapter.reports().unsupportedPromises().containsKey(Promise.REPLICA_READS))
                            .isEqualTo(excluded);
                }
            }
        }
    }
}
