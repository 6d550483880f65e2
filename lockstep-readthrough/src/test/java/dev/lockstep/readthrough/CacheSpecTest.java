package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class CacheSpecTest {

    private static final CacheSpec<String> SPEC = CacheSpec.of(ValueCodec.text());

    @Test
    void refusesWhatDoesNotFitTogether() {
        CacheSpec<String> always = SPEC.refreshAhead(Duration.ofMinutes(54));
        assertThatThrownBy(always::validate)
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContainingAll("refreshAhead (3240 s)", "expiry (1 h)");
        assertThatCode(always.expiry(Duration.ofHours(2))::validate).doesNotThrowAnyException();

        CacheSpec<String> slow = SPEC.near(100, Duration.ofMillis(51));
        assertThatThrownBy(slow::validate)
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContainingAll("51 ms", "50 ms", "soon-equal");
        assertThatCode(slow.agreement(Agreement.SOON_EQUAL)::validate).doesNotThrowAnyException();
    }

    @Test
    void refusesWhatNoNearCacheCanDo() {
        assertThatThrownBy(() -> SPEC.near(0, Duration.ofMillis(50))).hasMessageContaining("at least 1");
        assertThatThrownBy(() -> SPEC.near(100, Duration.ofMillis(19))).hasMessageContaining("between 20 ms and");
    }
}
