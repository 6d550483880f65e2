package dev.lockstep.topology.internal.observe;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class ConnectionMismatchTrackerTest {

    private static final NodeAddress ADDRESS = new NodeAddress("cache", 6379);

    private final ConnectionMismatchTracker misses = new ConnectionMismatchTracker();

    private boolean movedAfterMissesAt(long... millis) {
        return LongStream.of(millis)
                .anyMatch(at ->
                        misses.recordMismatch(ADDRESS, Duration.ofMillis(at).toNanos()));
    }

    @Test
    void an_address_has_moved_if_several_connections_miss_for_half_a_second() {
        assertThat(movedAfterMissesAt(0, 1, 2, 3, 4, 499)).isFalse();
        assertThat(movedAfterMissesAt(500)).isTrue();
    }

    @Test
    void one_that_spreads_has_a_hit_in_between() {
        assertThat(movedAfterMissesAt(0, 100, 200, 300)).isFalse();
        misses.recordMatch(ADDRESS);
        assertThat(movedAfterMissesAt(500, 600, 700, 800)).isFalse();
    }

    @Test
    void misses_of_long_ago_do_not_count() {
        assertThat(movedAfterMissesAt(0, 1, 2, 3, 60_000)).isFalse();
    }
}
