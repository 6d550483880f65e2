package dev.lockstep.client;

import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import io.lettuce.core.event.connection.ReconnectFailedEvent;
import io.lettuce.core.resource.ClientResources;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Connections for messages, after their server has been away. */
@SuppressWarnings("deprecation") // the oldest supported Lettuce has only EventBus.get()
class MessagesIT {

    @Test
    void theyAreTriedAgainSoonHoweverLongTheServerWasAway() {
        ClientResources resources = ClientResources.create();
        try (LocalDeployment server = LocalRedis.standalone().start();
                Lockstep cache = Lockstep.builder(server.uri())
                        .clientResources(resources)
                        .connect()) {
            AtomicInteger attempts = new AtomicInteger();
            resources
                    .eventBus()
                    .get()
                    .ofType(ReconnectFailedEvent.class)
                    .subscribe(event -> attempts.incrementAndGet());
            cache.pubSub().sync().subscribe("news");

            server.primary().kill();

            await("what takes Lettuce alone three minutes")
                    .atMost(Duration.ofSeconds(60))
                    .until(() -> attempts.get() >= 20);
        } finally {
            resources.shutdown();
        }
    }
}
