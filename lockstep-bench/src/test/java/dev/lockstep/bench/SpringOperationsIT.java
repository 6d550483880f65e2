package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Keeps the benchmark running; see {@link ThroughputIT}. */
@Tag("full")
class SpringOperationsIT {
    @Test
    void everyWorkloadGetsItsResultsOnBothSides() throws Exception {
        var text = new ByteArrayOutputStream();
        SpringOperations.run(
                Options.read(
                        SpringOperations.class,
                        SpringOperations.OPTIONS,
                        "--jit",
                        "0",
                        "--rounds",
                        "1",
                        "--warmups",
                        "0",
                        "--millis",
                        "1",
                        "--shards",
                        "3"),
                new PrintStream(text, true, StandardCharsets.UTF_8));
        assertThat(text.toString(StandardCharsets.UTF_8))
                .contains("| 32 `BLPOP` workers | ", "| One server with TLS | ", "| 3 shards | ")
                .doesNotContain("NaN");
    }
}
