package dev.lockstep.topology.internal.decide;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * The decision when another deployment has taken the place of the one that was known: A was its primary in epoch 5, last
 * verified at time 1000. Now one sentinel of three is reached, and names B in epoch 0.
 */
class RecreatedDeploymentTest {

    private static final NodeAddress A = new NodeAddress("a", 1);
    private static final NodeAddress B = new NodeAddress("b", 2);
    private static final AcceptedPrimary A_IN_5 = new AcceptedPrimary(A, false, "h", 5, 1000, Set.of());
    private static final long LATE = 1000 + PrimaryDecision.GRACE_PERIOD_NANOS;

    private final HistoryGraph histories = new HistoryGraph();
    private final Map<NodeAddress, NodeState> nodes = new HashMap<>();
    private boolean strangers = true;

    RecreatedDeploymentTest() {
        primary(A, "h", null, false);
        primary(B, "other", null, true);
    }

    private void primary(NodeAddress node, String history, @Nullable String parent, boolean answers) {
        ReplicationInfo info = PrimaryDecisionTest.info(Role.PRIMARY, history, parent, 100, null);
        histories.learn(info);
        nodes.put(node, PrimaryDecisionTest.sight(node, info, answers, 1500, 1500));
    }

    private AcceptedPrimary decide(long now) {
        List<NamedPrimary> words = List.of(new NamedPrimary(B, 0));
        return PrimaryDecision.of(A_IN_5, new ShardObservations(nodes, words, 3, strangers, true, histories), now)
                .accepted();
    }

    @Test
    void one_sentinel_of_the_new_group_is_enough_when_the_old_primary_stays_away() {
        assertThat(decide(LATE - 1).primary()).isEqualTo(A);
        assertThat(decide(LATE)).isEqualTo(new AcceptedPrimary(B, false, "other", 0, LATE, Set.of()));
    }

    @Test
    void a_sentinel_of_the_old_group_is_not() {
        strangers = false;

        assertThat(decide(LATE).primary()).isEqualTo(A);
    }

    @Test
    void an_old_primary_is_not_taken_though_its_sentinel_has_lost_its_memory() {
        histories.continues("h", "before", 100);
        primary(B, "before", null, true);
        assertThat(decide(LATE).primary()).isEqualTo(A);

        primary(B, "restarted", "before", true);
        assertThat(decide(LATE).primary()).isEqualTo(A);
    }

    @Test
    void a_primary_that_answers_stays() {
        primary(A, "h", null, true);

        assertThat(decide(LATE).primary()).isEqualTo(A);
    }

    @Test
    void a_new_primary_that_does_not_answer_is_not_taken() {
        primary(B, "other", null, false);

        assertThat(decide(LATE).primary()).isEqualTo(A);
    }
}
