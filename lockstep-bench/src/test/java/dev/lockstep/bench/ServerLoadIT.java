package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Keeps the benchmark running; see {@link ThroughputIT}. */
@Tag("full")
class ServerLoadIT {

    @Test
    void theServersCountTheConnectionsOfEachClient() throws InterruptedException {
        var text = new ByteArrayOutputStream();

        List<ServerLoad.Row> rows = ServerLoad.run(
                new PrintStream(text, true, StandardCharsets.UTF_8), "--clients", "5", "--millis", "200");

        List<Long> connections = rows.stream()
                .filter(row -> row.situation().equals("At rest") && row.server().equals("The primary"))
                .map(ServerLoad.Row::connections)
                .toList();
        assertThat(connections).hasSize(3);
        assertThat(connections.get(2) - connections.get(0)).isGreaterThanOrEqualTo(5);
        assertThat(text.toString(StandardCharsets.UTF_8))
                .contains("| Primary down | Its replica | 5 | ")
                .doesNotContain("NaN");
    }

    @Test
    void oneClientIsComparedWithLettuce() throws Exception {
        var text = new ByteArrayOutputStream();

        ClientCost.run(
                new PrintStream(text, true, StandardCharsets.UTF_8),
                "--reads",
                "20",
                "--rounds",
                "1",
                "--idle",
                "0",
                "--count",
                "1");

        assertThat(text.toString(StandardCharsets.UTF_8))
                .contains("| `INFO` calls per read | 0.", "Idle CPU time, Sentinel (ms/s) | ");
    }
}
