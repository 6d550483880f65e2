package dev.lockstep.drill.internal.faults;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import org.junit.jupiter.api.Test;

class ClusterViewTest {
    private static final String TWO = """
            07c37df 127.0.0.1:30004@31004,,shard-id=6 slave e7d1eec 0 1426238317239 4 connected
            e7d1eec 127.0.0.1:30001@31001 myself,master - 0 0 1 connected 0-5460 [93-<-07c37df]
            """;

    @Test
    void readsWhoOwnsSlots() {
        assertThat(ClusterView.parse(TWO)).isEqualTo(new ClusterView(2, Set.of(30_001), ""));
    }

    @Test
    void noticesWhoeverIsThoughtDeadOrNotReached() {
        assertThat(ClusterView.parse(TWO.replace("slave", "slave,fail?")).problems())
                .contains("slave,fail? and connected");
        assertThat(ClusterView.parse(TWO.replace("4 connected", "4 disconnected"))
                        .problems())
                .contains("slave and disconnected");
        assertThat(ClusterView.parse(TWO).withClusterDown().problems()).isEqualTo("the cluster is down");
    }

    @Test
    void takesNothingForNobody() {
        assertThat(ClusterView.parse("")).isEqualTo(new ClusterView(0, Set.of(), ""));
        assertThat(ClusterView.parse("ERR").problems()).isEqualTo("unexpected reply \"ERR\"");
    }
}
