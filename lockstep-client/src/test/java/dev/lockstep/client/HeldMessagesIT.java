package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.RedisFuture;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class HeldMessagesIT {

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @Test
    void aMessagePublishedDuringAnOutageReachesTheClientsOwnSubscriber() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Lockstep client = Lockstep.connect(redis.uri())) {
            client.pubSub().sync().subscribe("news");
            LocalServer server = redis.primary();
            server.kill();
            await().atMost(TIMEOUT).until(() -> client.problem() != null);

            RedisFuture<Long> receivers =
                    client.primary().within(TIMEOUT).async().publish("news", "hello");
            server.restart();

            assertThat(receivers.toCompletableFuture()).succeedsWithin(TIMEOUT).isEqualTo(1L);
        }
    }
}
