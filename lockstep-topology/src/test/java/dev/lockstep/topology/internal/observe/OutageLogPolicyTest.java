package dev.lockstep.topology.internal.observe;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What is logged about a shard without a primary, as seconds go by. */
class OutageLogPolicyTest {

    private static final long SECOND = 1_000_000_000;

    private final OutageLogPolicy outage = new OutageLogPolicy();
    private final List<String> reported = new ArrayList<>();

    private void look(boolean answers, double lastSeen, double now) {
        OutageLogPolicy.Line line = outage.update(answers, nanos(lastSeen), () -> "is away", nanos(now));
        if (line != null) {
            reported.add((line.warning() ? "WARN " : "INFO ") + line.text());
        }
    }

    private static long nanos(double seconds) {
        return (long) (seconds * SECOND);
    }

    @Test
    void one_warning_and_one_line_when_it_is_over() {
        look(true, 9.9, 10);
        look(false, 10, 10.5);
        look(false, 10, 11);
        look(false, 10, 20);
        look(true, 10, 30.2);
        look(true, 30.2, 30.3);

        assertThat(reported).containsExactly("WARN is away", "INFO has a reachable primary again after 20.2 s");
    }

    @Test
    void a_short_one_is_not_told_and_the_next_long_one_is_told_again() {
        look(false, 10, 10.9);
        look(true, 10, 10.95);
        assertThat(reported).isEmpty();

        look(false, 20, 21);
        look(true, 20, 22);
        look(false, 30, 31);
        assertThat(reported).hasSize(3);
    }
}
