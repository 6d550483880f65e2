package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A promotion refuses a target that has lost data or its records, unless that is accepted. */
@Timeout(180)
class DamagedTargetPromotionIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private static Deployment at(LocalDeployment deployment) {
        return Deployment.parse(Copies.slow(deployment.uri()));
    }

    private static PromotionResult run(Promotion promotion) throws InterruptedException {
        return promotion.run(line -> {});
    }

    @Test
    void aTargetThatHasEvictedTheRecordsIsIncomplete() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = Copies.slow(source, target, spool);
            Copies.inStep(settings, BOUND).close();
            target.primary().command("DEL", MetadataKeys.UNNAMED.recordsKey());
            Promotion promotion = Promotion.of(at(target));

            assertThat(run(promotion).refusals()).singleElement().asString().contains("--accept-incomplete");
            assertThat(run(promotion.acceptIncomplete(true)).isPromoted()).isTrue();
            assertThatThrownBy(settings::start).hasMessageContaining("--overwrite-cut-over");
        }
    }

    @Tag("long")
    @ParameterizedTest
    @CsvSource({"16000, the target was emptied", "0, the target has no record"})
    void aTargetThatHasLostAShardIsIncomplete(int slot, String problem) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target =
                        LocalRedis.cluster().shards(2).replicas(0).start()) {
            Copies.fill(source, "key:", 100, 10);
            Copies.inStep(Copies.slow(source, target, spool), BOUND).close();
            target.primary(slot).command("FLUSHALL");

            PromotionResult refused = run(Promotion.of(at(target)));

            assertThat(refused.isPromoted()).isFalse();
            assertThat(refused.shards().get(0).problem()).contains(problem);
            assertThat(run(Promotion.of(at(target)).acceptIncomplete(true)).isPromoted())
                    .isTrue();
        }
    }
}
