package dev.lockstep.readthrough.internal.cache.read;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.TestConfigs;
import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.format.Payload;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class ExpiringPayloadTest {

    private static final CacheSpec<String> SPEC =
            CacheSpec.of(ValueCodec.text()).expiry(Duration.ofSeconds(100)).absence(Duration.ofSeconds(10));

    private static ExpiringPayload of(String payload, CacheSpec<?> spec, double random) {
        return ExpiringPayload.of(
                payload, TestConfigs.of(spec), new TimeAndRandom(() -> 0, () -> 1_000_000, () -> random, () -> "word"));
    }

    @Test
    void endsUpToATenthEarlier() {
        assertThat(of("=red", SPEC, 0)).isEqualTo(new ExpiringPayload("=red", 100_000));
        assertThat(of("=red", SPEC, 0.5)).isEqualTo(new ExpiringPayload("=red", 95_000));
        assertThat(of("-", SPEC, 0)).isEqualTo(new ExpiringPayload("-", 10_000));
        assertThat(of("-", SPEC.absence(Duration.ZERO), 0)).isEqualTo(new ExpiringPayload("-", 0));
    }

    @Test
    void saysWhenToRefresh() {
        CacheSpec<String> ahead = SPEC.refreshAhead(Duration.ofSeconds(20));
        assertThat(of("=red", ahead, 0.5))
                .isEqualTo(new ExpiringPayload(Payload.withRefreshTime("=red", 1_075_000), 95_000));
        assertThat(of("-", ahead, 0)).as("stays for less than that").isEqualTo(new ExpiringPayload("-", 10_000));
    }
}
