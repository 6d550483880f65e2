package dev.lockstep.watch.internal.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.watch.internal.model.Issue;
import java.util.List;
import org.junit.jupiter.api.Test;

class DeploymentMonitorTest {

    private static List<Finding> outage(String shard) {
        return List.of(Finding.of(
                "no-primary",
                Severity.ERROR,
                shard,
                "a:1",
                new Finding.Text(
                        Message.verbatim("a:1"),
                        Message.verbatim("down"),
                        Message.verbatim("No writes"),
                        Message.verbatim("Start it"))));
    }

    private static List<Issue> diagnosed(String shard) {
        return Issue.fromFindings(List.of(), outage(shard), 0);
    }

    @Test
    void aFailoverIsAwaitedUntilTheDoctorAdvisesOtherwise() {
        assertThat(DeploymentMonitor.shardsAwaitingFailover(List.of(), outage("main")))
                .containsExactly("main");
        assertThat(DeploymentMonitor.shardsAwaitingFailover(diagnosed("other"), outage("main")))
                .containsExactly("main");
        assertThat(DeploymentMonitor.shardsAwaitingFailover(diagnosed("main"), outage("main")))
                .isEmpty();
        assertThat(DeploymentMonitor.shardsAwaitingFailover(diagnosed(null), outage("main")))
                .isEmpty();
    }
}
