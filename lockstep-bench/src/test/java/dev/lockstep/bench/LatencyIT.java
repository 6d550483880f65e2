package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Keeps the benchmark running; see {@link ThroughputIT}. */
@Tag("full")
class LatencyIT {

    @Test
    void everyClientRunsAtBothRatesWithoutAFailedCall() throws Exception {
        var text = new ByteArrayOutputStream();

        Latency.run(new PrintStream(text, true, StandardCharsets.UTF_8), "--rounds", "2", "--millis", "50");

        assertThat(text.toString(StandardCharsets.UTF_8))
                .contains("| 1,000 calls/s | ", "made 100 calls", "| 10,000 calls/s | ", "made 1,000 calls")
                .contains("| Lockstep | ", "| Lettuce | ", "| Redisson | ", "| Jedis | ")
                .doesNotContain("NaN");
    }
}
