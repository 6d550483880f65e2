package dev.lockstep.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.watch.internal.model.WatchState;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code watch} restarts while the only address of its URI is dead. */
@Tag("long")
class FallbackSeedsIT {

    @TempDir
    Path history;

    private Watching watch(String uri) {
        return new Watching(history, settings -> settings.deployment("shop", Deployment.parse(uri)));
    }

    @ParameterizedTest
    @ValueSource(strings = {"redis-cluster", "redis", "redis-sentinel"})
    void itFindsTheOtherServersAndReportsAFlush(String scheme) {
        boolean hasSentinels = scheme.equals("redis-sentinel");
        try (LocalDeployment servers = (hasSentinels
                        ? LocalRedis.sentinel().primaryName("shop")
                        : LocalRedis.cluster().shards(1))
                .replicas(1)
                .start()) {
            LocalServer primary = servers.primaries().get(0);
            LocalServer seed = (hasSentinels ? servers.sentinels() : servers.replicas()).get(0);
            String uri = scheme + "://" + seed.host() + ":" + seed.port() + (hasSentinels ? "#shop" : "");
            primary.command("EVAL", "for i = 1, 500 do redis.call('SET', '{a}' .. i, 1) end", "1", "{a}");
            try (Watching watch = watch(uri)) {
                watch.untilWhole(1);
                watch.untilDeployment(now -> now.shards().get(0).data() != null);
            }
            seed.kill();
            primary.command("FLUSHALL");
            try (Watching watch = watch(uri)) {
                assertThat(Watching.codes(watch.untilDeployment(now -> now.examined()
                                        && Watching.codes(now.findings()).contains("data-lost"))
                                .findings()))
                        .doesNotContain("no-primary");
            }
        }
    }

    @Tag("full")
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void itTrustsNeitherAnotherProcessNorTheNodesOfAnotherUri(boolean otherUri) {
        try (LocalDeployment servers =
                LocalRedis.cluster().shards(1).replicas(1).start()) {
            LocalServer primary = servers.primaries().get(0);
            LocalServer seed = servers.replicas().get(0);
            String prefix = "redis-cluster://" + seed.host() + ":";
            try (Watching watch = watch(prefix + (otherUri ? primary : seed).port())) {
                watch.untilWhole(1);
            }
            seed.kill();
            if (!otherUri) {
                primary.restartEmpty();
            }
            try (Watching watch = watch(prefix + seed.port())) {
                assertThat(watch.untilDeployment(WatchState.DeploymentState::examined)
                                .reached())
                        .isFalse();
            }
        }
    }
}
