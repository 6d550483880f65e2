package dev.lockstep.topology.internal.probe;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongUnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MonitorPollScheduleTest {

    private static final long SECOND = Duration.ofSeconds(1).toNanos();
    private static final List<Integer> NODES = IntStream.range(0, 200).boxed().toList();

    private final MonitorPollSchedule pace = new MonitorPollSchedule(Duration.ofSeconds(1), report -> {}, null, 0);

    @Test
    void polls_fall_on_the_same_moments_whenever_the_last_ones_were() {
        assertThat(pace.nextPollNanos(5 * SECOND, SECOND)).isEqualTo(6 * SECOND);
        assertThat(pace.nextPollNanos(6 * SECOND - 1, SECOND)).isEqualTo(6 * SECOND);
        assertThat(pace.nextPollNanos(-1, SECOND)).isZero();
    }

    @Test
    void polls_go_out_without_a_whole_turn_which_follows_for_an_answer_or_a_timeout() {
        List<String> done = new ArrayList<>();
        long timeout = SECOND / 2;
        LongUnaryOperator whole = now -> {
            done.add("whole");
            return pace.schedulePoll(pace.nextPollNanos(now, SECOND), later -> {
                done.add("poll");
                return later + timeout;
            });
        };

        assertThat(pace.runCycle(whole, false, 0)).isEqualTo(SECOND);
        assertThat(pace.runCycle(whole, false, SECOND)).isEqualTo(SECOND + timeout);
        assertThat(pace.runCycle(whole, true, SECOND + 1)).isEqualTo(2 * SECOND);
        assertThat(pace.runCycle(whole, false, 2 * SECOND)).isEqualTo(2 * SECOND + timeout);
        pace.runCycle(whole, false, 2 * SECOND + timeout);

        assertThat(done).containsExactly("whole", "poll", "whole", "poll", "whole");
    }

    @Test
    void at_rest_one_node_a_second_reports_its_map_until_each_has() {
        List<Integer> asked = new ArrayList<>();
        for (long now = 0; now <= 200 * SECOND; now += SECOND / 4) {
            asked.addAll(pace.selectForMapRefresh(NODES, false, now));
        }
        assertThat(asked).containsExactlyInAnyOrderElementsOf(NODES);
    }

    @Test
    void after_a_change_all_report_but_a_large_cluster_rests_between_two_rounds() {
        assertThat(pace.selectForMapRefresh(NODES, true, 10 * SECOND)).isEqualTo(NODES);
        assertThat(pace.selectForMapRefresh(NODES, true, 11 * SECOND)).hasSize(1);
        assertThat(pace.selectForMapRefresh(NODES, false, 19 * SECOND)).hasSize(1);
        assertThat(pace.selectForMapRefresh(NODES, false, 20 * SECOND)).isEqualTo(NODES);
        assertThat(pace.selectForMapRefresh(NODES, false, 40 * SECOND)).hasSize(1);
    }

    @Test
    void without_nodes_none_is_chosen() {
        assertThat(pace.selectForMapRefresh(List.of(), false, 5 * SECOND)).isEmpty();
    }
}
