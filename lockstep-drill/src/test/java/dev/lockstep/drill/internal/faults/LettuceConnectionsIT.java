package dev.lockstep.drill.internal.faults;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.DrillFixtures;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import io.lettuce.core.resource.ClientResources;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class LettuceConnectionsIT {

    @Test
    void connectsAfterAHandshakeHasTimedOut() {
        try (LocalDeployment redis = DrillFixtures.started(LocalRedis.cluster().replicas(0))) {
            ClientResources resources = ClientResources.create();
            redis.primaries().forEach(primary -> primary.command("CLIENT", "PAUSE", "4000"));

            LettuceConnections connections = LettuceConnections.open(redis.uri(), Duration.ofSeconds(1), resources);
            try {
                assertThat(connections.primary().set("key", "value")).isEqualTo("OK");
            } finally {
                connections.closeAction().run();
            }
        }
    }
}
