package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.topology.Promise;
import io.lettuce.core.RedisReadOnlyException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The client's only address leads to replicas. */
@Timeout(180)
class ReplicaEndpointIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @Tag("long")
    @Test
    void readsWorkAndWritesAreRefusedUntilTheAddressLeadsToAPrimary() {
        try (Service service = new Service(2);
                LogLines log = new LogLines("dev.lockstep")) {
            LocalEndpoint readers = service.endpoint(EndpointKind.PLAIN, service.replicas.toArray(LocalServer[]::new));
            Lockstep cache = service.connect(readers);
            var calls = cache.primary().within(BOUND).sync();
            service.first.command("SET", "price", "70");
            service.closing(cache.pubSub()).sync().subscribe("news");

            await().atMost(BOUND).until(() -> "70".equals(calls.get("price")));
            assertThat(cache.problem()).isNull();
            assertThatThrownBy(() -> calls.set("price", "80")).isInstanceOf(RedisReadOnlyException.class);
            assertThatThrownBy(() -> calls.blpop(1, "jobs")).isInstanceOf(RedisReadOnlyException.class);
            assertThat(calls.scan().getKeys()).containsExactly("price");
            assertThat(log.containing("WARN", ":" + readers.port()))
                    .singleElement()
                    .asString()
                    .contains("leads to a replica");

            readers.moveTo(service.first);
            await().atMost(BOUND)
                    .ignoreException(RedisReadOnlyException.class)
                    .until(() -> calls.set("price", "80") != null);
            await().atMost(BOUND).until(() -> !cache.topology().unkeptPromises().containsKey(Promise.DURABLE_WRITES));
        }
    }

    @Test
    void aWriteAtTheStartWaitsForThePromotion() {
        try (Service service = new Service(1)) {
            Lockstep cache = service.connect(service.endpoint(EndpointKind.PLAIN, service.replicas.get(0)));
            var write = cache.primary().within(BOUND).async().incr("orders").toCompletableFuture();
            await().atMost(BOUND).until(() -> cache.stats().callsRetried() > 0 || write.isDone());

            service.promote();

            assertThat(write.join()).isOne();
        }
    }
}
