package dev.lockstep.topology.internal.probe;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongUnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MonitorPaceTest {

    private static final long SECOND = Duration.ofSeconds(1).toNanos();
    private static final List<Integer> NODES = IntStream.range(0, 200).boxed().toList();

    private final MonitorPace pace = new MonitorPace(Duration.ofSeconds(1), report -> {}, null, 0);

    @Test
    void polls_fall_on_the_same_moments_whenever_the_last_ones_were() {
        assertThat(pace.nextPoll(5 * SECOND, SECOND)).isEqualTo(6 * SECOND);
        assertThat(pace.nextPoll(6 * SECOND - 1, SECOND)).isEqualTo(6 * SECOND);
        assertThat(pace.nextPoll(-1, SECOND)).isZero();
    }

    @Test
    void polls_go_out_without_a_whole_turn_which_follows_for_an_answer_or_a_timeout() {
        List<String> done = new ArrayList<>();
        long timeout = SECOND / 2;
        LongUnaryOperator whole = now -> {
            done.add("whole");
            return pace.rest(pace.nextPoll(now, SECOND), later -> {
                done.add("poll");
                return later + timeout;
            });
        };

        assertThat(pace.turn(whole, false, 0)).isEqualTo(SECOND);
        assertThat(pace.turn(whole, false, SECOND)).isEqualTo(SECOND + timeout);
        assertThat(pace.turn(whole, true, SECOND + 1)).isEqualTo(2 * SECOND);
        assertThat(pace.turn(whole, false, 2 * SECOND)).isEqualTo(2 * SECOND + timeout);
        pace.turn(whole, false, 2 * SECOND + timeout);

        assertThat(done).containsExactly("whole", "poll", "whole", "poll", "whole");
    }

    @Test
    void at_rest_one_node_a_second_reports_its_map_until_each_has() {
        List<Integer> asked = new ArrayList<>();
        for (long now = 0; now <= 200 * SECOND; now += SECOND / 4) {
            asked.addAll(pace.choose(NODES, false, now));
        }
        assertThat(asked).containsExactlyInAnyOrderElementsOf(NODES);
    }

    @Test
    void after_a_change_all_report_but_a_large_cluster_rests_between_two_rounds() {
        assertThat(pace.choose(NODES, true, 10 * SECOND)).isEqualTo(NODES);
        assertThat(pace.choose(NODES, true, 11 * SECOND)).hasSize(1);
        assertThat(pace.choose(NODES, false, 19 * SECOND)).hasSize(1);
        assertThat(pace.choose(NODES, false, 20 * SECOND)).isEqualTo(NODES);
        assertThat(pace.choose(NODES, false, 40 * SECOND)).hasSize(1);
    }

    @Test
    void without_nodes_none_is_chosen() {
        assertThat(pace.choose(List.of(), false, 5 * SECOND)).isEmpty();
    }
}
