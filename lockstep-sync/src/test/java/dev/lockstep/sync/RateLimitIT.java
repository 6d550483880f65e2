package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RateLimitIT {

    private static final int KEYS = 1_000;
    private static final int VALUE_BYTES = 100;

    @TempDir
    Path spool;

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aSecondOfTheSnapshotArrivesInAtLeastTenBatches(boolean limitsBytes) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", KEYS, VALUE_BYTES);
            SyncSettings settings = Copies.slow(source, target, spool);

            Copies.inStep(
                            limitsBytes ? settings.bytesPerSecond(KEYS * VALUE_BYTES) : settings.keysPerSecond(KEYS),
                            Duration.ofSeconds(60))
                    .close();

            assertThat(target.primary().calls("mset")).isBetween(10L, 20L);
        }
    }
}
