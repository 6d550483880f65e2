package dev.lockstep.topology.internal.decide;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StalePrimaryTest {

    @ParameterizedTest
    @CsvSource({"before-the-failover, true", "after-a-reboot, false"})
    void only_a_replaced_primary_is_reported_as_lacking_writes(String replicationId, boolean lacksWrites) {
        NodeAddress address = new NodeAddress("redis", 6379);
        long nowNanos = PrimaryDecision.GRACE_PERIOD_NANOS;
        HistoryGraph histories = new HistoryGraph();
        histories.continues("last", "before-the-failover", 100);
        ReplicationInfo info =
                ReplicationInfo.parse("role:master\r\nmaster_replid:" + replicationId + "\r\nmaster_repl_offset:0");
        Map<NodeAddress, NodeState> nodes =
                Map.of(address, new NodeState(address, info.role(), info, true, nowNanos, nowNanos));

        PrimaryDecision decision = PrimaryDecision.of(
                new AcceptedPrimary(address, false, "last", 0, 0, Set.of()),
                new ShardObservations(nodes, List.of(), 0, false, true, histories, true, true, true),
                nowNanos);

        assertThat(decision.accepted().replicationId()).isEqualTo(replicationId);
        assertThat(decision.revertsToReplacedPrimary()).isEqualTo(lacksWrites);
    }
}
