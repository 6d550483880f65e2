package dev.lockstep.cli.drill;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class DrillProgressTest {

    @Test
    void describesPrimariesThatAreDown() {
        assertThat(DrillProgress.describePrimaries(List.of("node-1"))).isEqualTo("primary node-1");
        assertThat(DrillProgress.describePrimaries(List.of("none"))).isEqualTo("primary is down");
        assertThat(DrillProgress.describePrimaries(List.of("node-1", "none", "node-3")))
                .isEqualTo("primaries node-1, node-3 (1 down)");
    }
}
