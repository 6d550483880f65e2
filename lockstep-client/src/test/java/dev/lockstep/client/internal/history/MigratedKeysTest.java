package dev.lockstep.client.internal.history;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class MigratedKeysTest {

    private final MigratedKeys keys = new MigratedKeys();

    @Test
    void aKeyIsKeptForTenSecondsAfterItsLastRedirect() {
        keys.add(7, KeyBuckets.ALL, 0);
        keys.add(7, KeyBuckets.ALL, SECONDS.toNanos(5));

        keys.evictExpired(SECONDS.toNanos(15));
        assertThat(keys.containsAny(7, KeyBuckets.ALL)).isTrue();
        assertThat(keys.containsAny(8, KeyBuckets.ALL)).isFalse();

        keys.evictExpired(SECONDS.toNanos(15) + 1);
        assertThat(keys.containsAny(7, KeyBuckets.ALL)).isFalse();
    }
}
