package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Keeps the benchmark running; see {@link ThroughputIT}. A promotion that is refused fails it. */
@Tag("full")
class PromotionTimeIT {

    @Test
    void aRunningAndAStoppedCopyArePromoted() throws Exception {
        var text = new ByteArrayOutputStream();

        PromotionTime.run(new PrintStream(text, true, StandardCharsets.UTF_8), "--rounds 1 --keys 2000".split(" ", -1));

        assertThat(text.toString(StandardCharsets.UTF_8)).contains("| Running |", "| Stopped |");
    }
}
