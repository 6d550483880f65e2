package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Which releases have which faults. */
class KnownBugTest {

    private static boolean isIn(String product, String numbers) {
        return KnownBug.ALL.stream().anyMatch(bug -> bug.isIn(Release.parse(product, numbers)));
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

    @Test
    void a_release_is_read_as_servers_tell_it() {
        assertThat(Release.parse("Redis", "7.0.15"))
                .hasToString("Redis 7.0.15")
                .isEqualTo(new Release("Redis", 700, 15));
        assertThat(Release.parse("Redis", "7.4-rc1").line()).isEqualTo(704);
        assertThat(Release.parse("Redis", "").line()).isZero();
    }
}
