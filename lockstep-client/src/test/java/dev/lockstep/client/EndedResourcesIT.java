package dev.lockstep.client;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import io.lettuce.core.RedisException;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.Transports;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Closing ends, whatever the application does to the threads that it has lent. */
@Tag("long")
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class EndedResourcesIT {

    private static void closeAfter(Consumer<ClientResources> harm, Runnable afterwards) {
        ClientResources resources = ClientResources.create();
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            Lockstep cache =
                    Lockstep.builder(redis.uri()).clientResources(resources).connect();
            var messages = cache.pubSub();
            var own = cache.exclusive();
            var waiting = cache.primary().within(Duration.ofHours(1)).async().blpop(0, "empty");

            harm.accept(resources);
            messages.close();
            own.close();
            cache.close();

            assertThatThrownBy(() -> waiting.get(5, SECONDS)).hasCauseInstanceOf(RedisException.class);
        } finally {
            afterwards.run();
            resources.shutdown(0, 0, SECONDS);
        }
    }

    @RepeatedTest(2)
    void whileTheyAreShutDown() {
        closeAfter(resources -> resources.shutdown(0, 0, SECONDS), () -> {});
    }

    @Test
    void afterTheyWereShutDown() {
        closeAfter(resources -> resources.shutdown(0, 0, SECONDS).awaitUninterruptibly(20, SECONDS), () -> {});
    }

    @Test
    void whileTheyStandStill() {
        CompletableFuture<Void> closed = new CompletableFuture<>();
        closeAfter(
                resources -> resources
                        .eventLoopGroupProvider()
                        .allocate(Transports.eventLoopGroupClass())
                        .forEach(loop -> loop.execute(closed::join)),
                () -> closed.complete(null));
    }
}
