package dev.lockstep.spring.internal.database.follow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FollowedMethodsTest {
    @ParameterizedTest
    @ValueSource(strings = {"0", "-1", "shop:0", "10_0", "0-7", "SimpleKey [10, -1]", "店0"})
    void findsAPlaceholderId(String key) {
        assertThat(FollowedMethods.hasPlaceholderId(key)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "100", "07", "-12", "user-1", "1.0", "0.5", "a0"})
    void ignoresPartsOfOtherValues(String key) {
        assertThat(FollowedMethods.hasPlaceholderId(key)).isFalse();
    }
}
