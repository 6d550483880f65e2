package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.topology.Promise;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A user who may not run {@code INFO}. */
@Timeout(180)
class WithoutInfoIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    private static String uriWithoutInfo(LocalDeployment redis, String uri) {
        redis.dataNodes()
                .forEach(node ->
                        node.command("ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all", "-@dangerous"));
        return uri.replace("://", "://app:secret@");
    }

    @Test
    void callsAndSubscriptionsWorkAndTheLogSaysOnceWhatIsMissing() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                LogLines log = new LogLines("dev.lockstep");
                Lockstep cache = Lockstep.connect(uriWithoutInfo(redis, redis.uri()));
                var subscriber = cache.pubSub()) {
            subscriber.sync().subscribe("news");

            assertThat(cache.primary().sync().publish("news", "hello")).isOne();
            assertThat(cache.session().sync().set("key", "1")).isEqualTo("OK");
            assertThat(cache.session().sync().get("key")).isEqualTo("1");
            assertThat(cache.topology().unkeptPromises()).containsKey(Promise.LOSSES_REPORTED);
            assertThat(log.containing("WARN", ":" + redis.primary().port()))
                    .singleElement()
                    .asString()
                    .contains("not allowed to run INFO");
        }
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aFailoverIsFollowed(boolean cluster) {
        try (LocalDeployment redis = cluster
                        ? LocalRedis.cluster().start()
                        : LocalRedis.sentinel().start();
                Lockstep cache = Lockstep.connect(uriWithoutInfo(
                        redis, cluster ? "redis://127.0.0.1:" + redis.primary(0).port() : redis.uri()))) {
            var calls = cache.primary().within(BOUND).sync();
            assertThat(calls.set("b", "1")).isEqualTo("OK");

            (cluster ? redis.primary(3300) : redis.primary()).kill();
            await().atMost(BOUND).until(() -> cache.problem() != null);

            assertThat(calls.set("b", "2")).isEqualTo("OK");
            assertThat(calls.get("b")).isEqualTo("2");
        }
    }
}
