package dev.lockstep.topology.internal.probe;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.NodeAddress;
import org.junit.jupiter.api.Test;

class WeakInternerTest {

    @Test
    void the_first_of_equal_values_stands_for_the_later_ones() {
        WeakInterner shared = new WeakInterner();
        NodeAddress first = new NodeAddress("a", 1);
        NodeAddress other = new NodeAddress("a", 2);

        assertThat(shared.intern(first)).isSameAs(first);
        assertThat(shared.intern(other)).isSameAs(other);
        assertThat(shared.intern(new NodeAddress("a", 1))).isSameAs(first);
    }
}
