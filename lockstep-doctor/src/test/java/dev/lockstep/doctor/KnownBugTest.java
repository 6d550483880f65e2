package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.internal.ServerVersion;
import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which releases have which faults. */
class KnownBugTest {

    private static boolean isIn(String product, String numbers) {
        return KnownBug.ALL.stream()
                .anyMatch(
                        bug -> bug.isPresentIn(ServerVersion.parse(product.toLowerCase(Locale.ROOT) + " " + numbers)));
    }

    @Test
    void a_fault_is_in_those_releases_of_its_line_that_came_before_it_was_mended() {
        assertThat(isIn("Redis", "7.0.12")).isTrue();
        assertThat(isIn("Redis", "7.0.13")).isFalse();
        assertThat(isIn("Redis", "7.2.5")).isTrue();
        assertThat(isIn("Redis", "7.4.0")).isFalse();
        assertThat(isIn("Valkey", "7.0.12")).isFalse();
        assertThat(isIn("Valkey", "9.0.0")).isTrue();
        assertThat(isIn("Valkey", "9.0.5")).isTrue();
        assertThat(isIn("Redis", "8.6.1")).isTrue();
        assertThat(isIn("Redis", "9.0.0")).isFalse();
    }

    @ParameterizedTest
    @CsvSource({
        "redis 7.0.1, redis 7.0.15, true",
        "redis 7.0.15, redis 7.2.0, false",
        "redis 8.0.2, redis 7.4.0, true",
        "valkey 9.0.0, redis 7.2.4, true",
        "valkey 9.0.0, redis 7.4.0, false",
        "redis 7.2.4, valkey 8.1.1, true",
        "redis 7.0.15, valkey 7.2.5, false",
        "redis 8.0.2, valkey 9.0.0, false",
    })
    void a_replica_follows_a_primary_whose_snapshots_it_reads(String replica, String primary, boolean follows) {
        assertThat(ReleaseRules.canFollow(ServerVersion.parse(replica), ServerVersion.parse(primary)))
                .isEqualTo(follows);
    }
}
