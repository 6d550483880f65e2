package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The role of a primary that has never answered. */
class FactCollectorTest {

    private static Node silent(String host) {
        return new Node(new NodeAddress(host, 6379), null, null, false, "nothing listens there", null, true);
    }

    @Test
    void a_primary_that_was_dead_before_anybody_looked_stands_in_its_place() {
        Node one = silent("10.0.0.1");
        Node other = silent("10.0.0.2");
        Shard shard = new Shard("mymaster", List.of(SlotRange.ALL), 0, null, List.of(one, other));
        assertThat(FactCollector.withInferredPrimary(shard, other.address()).primary())
                .isEqualTo(other);
        assertThat(FactCollector.withInferredPrimary(shard, other.address()).replicas())
                .containsExactly(one);
        assertThat(FactCollector.withInferredPrimary(shard, null))
                .as("it may be either")
                .isEqualTo(shard);
    }
}
