package dev.lockstep.topology.internal.decide;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UnrelatedSeedDetectorTest {

    private final HistoryGraph histories = new HistoryGraph();
    private final List<String> warnings = new ArrayList<>();
    private final UnrelatedSeedDetector detector = new UnrelatedSeedDetector(histories, warnings::add);

    private static NodeState node(String host, String role, String link, String replicationId, long polledAtNanos) {
        ReplicationInfo info = ReplicationInfo.parse(String.join(
                "\r\n",
                "role:" + role,
                "master_host:elsewhere",
                "master_port:6379",
                "master_link_status:" + link,
                "master_replid:" + replicationId,
                "slave_repl_offset:1",
                "master_repl_offset:1"));
        return new NodeState(new NodeAddress(host, 6379), info.role(), info, true, polledAtNanos, 0);
    }

    private static NodeState primary(long polledAtNanos) {
        return node("writer", "master", "down", "ours", polledAtNanos);
    }

    @ParameterizedTest
    @CsvSource({
        "master, down, theirs, 1",
        "slave, up, theirs, 1",
        "slave, down, theirs, 0",
        "slave, up, ours, 0",
        "master, down, former, 0"
    })
    void a_seed_with_unrelated_data_is_named_once(
            String role, String link, String replicationId, int expectedWarnings) {
        histories.continues("ours", "former", 1);

        for (long now = 1; now <= 3; now++) {
            detector.check(node("reader", role, link, replicationId, now), primary(now), now);
        }

        assertThat(warnings).hasSize(expectedWarnings).allMatch(warning -> warning.startsWith("reader:6379 "));
    }

    @Test
    void a_reply_from_before_a_restart_of_the_primary_is_no_evidence() {
        NodeState outdated = node("reader", "slave", "up", "before-the-restart", 1);

        detector.check(outdated, primary(2), 2);
        detector.check(outdated, primary(3), 3);
        detector.check(node("reader", "slave", "up", "ours", 4), primary(4), 4);

        assertThat(warnings).isEmpty();
    }
}
