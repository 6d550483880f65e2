package dev.lockstep.sync.internal.verify.live;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.verify.content.Expiry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class LateExpiriesTest {

    private static final DatabaseKey KEY = DatabaseKey.of(0, "key".getBytes(UTF_8));
    private static final Duration PATIENCE = Duration.ofNanos(100);

    private final List<DatabaseKey> asked = new ArrayList<>();
    private final LateExpiries late = new LateExpiries(asked::add);

    private boolean waitsAfterReading(long expiryAtSource, long now) {
        late.onKeysRead(Set.of(KEY), Map.of(KEY, Expiry.at(expiryAtSource)));
        return late.decideWhetherToWait(now, PATIENCE);
    }

    @Test
    void aKeyWhoseTtlIsRenewedAllTheTimeCostsOneMoreReading() {
        assertThat(waitsAfterReading(1_000, 0)).isTrue();
        assertThat(waitsAfterReading(2_000, 1)).isFalse();
        assertThat(asked).isEmpty();
    }

    @Test
    void aKeyThatStaysLateIsAskedForUntilThePatienceEnds() {
        assertThat(waitsAfterReading(1_000, 0)).isTrue();
        assertThat(waitsAfterReading(1_000, 10)).isTrue();
        assertThat(asked).containsExactly(KEY);
        assertThat(waitsAfterReading(1_000, 109)).isTrue();
        assertThat(waitsAfterReading(1_000, 110)).isFalse();
    }
}
