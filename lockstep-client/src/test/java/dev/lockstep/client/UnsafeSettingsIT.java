package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Servers whose settings make offsets tell less than they seem to. */
@Timeout(60)
class UnsafeSettingsIT {

    private final List<UnsafeSetting> reported = new CopyOnWriteArrayList<>();

    private Lockstep connect(LocalDeployment redis) {
        return Lockstep.builder(redis.uri())
                .listener(new LockstepListener() {
                    @Override
                    public void onUnsafeSetting(UnsafeSetting setting) {
                        reported.add(setting);
                    }
                })
                .connect();
    }

    @Test
    void eachServerThatHasOneIsToldOnce() {
        try (LocalDeployment redis = LocalRedis.standalone()
                        .replicas(1)
                        .config("replica-ignore-maxmemory", "no")
                        .start();
                Lockstep cache = connect(redis)) {
            await().atMost(Duration.ofSeconds(20)).until(() -> reported.size() == 2);
            assertThat(reported)
                    .extracting(setting -> setting.node().port())
                    .containsExactlyInAnyOrderElementsOf(
                            redis.dataNodes().stream().map(node -> node.port()).toList());
            assertThat(reported.get(0))
                    .hasToString("Unsafe setting on " + reported.get(0).node()
                            + ": with replica-ignore-maxmemory no, a replica evicts keys that its primary"
                            + " still has, so reads can miss existing keys. Change the setting to yes");
            assertThat(cache.primary().sync().ping()).isEqualTo("PONG");
        }
    }

    @Test
    void ordinaryServersHaveNone() {
        try (LocalDeployment redis = LocalRedis.standalone().replicas(1).start()) {
            long before = configCalls(redis);
            try (Lockstep cache = connect(redis)) {
                // The client reads two settings from each of the two servers.
                await().atMost(Duration.ofSeconds(20)).until(() -> configCalls(redis) - before >= 4);
                // These replies follow those of CONFIG GET on the same connections.
                cache.primary().sync().set("key", "value");
                assertThat(cache.replica().sync().get("key")).isEqualTo("value");
                assertThat(reported).isEmpty();
            }
        }
    }

    private static long configCalls(LocalDeployment redis) {
        Pattern calls = Pattern.compile("cmdstat_config[^:]*:calls=(\\d+)");
        return redis.dataNodes().stream()
                .flatMap(node -> calls.matcher(String.valueOf(node.command("INFO", "commandstats")))
                        .results())
                .mapToLong(match -> Long.parseLong(match.group(1)))
                .sum();
    }
}
