package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Keeps the benchmark running; see {@link ThroughputIT}. A cut-over that is called off fails it. */
@Tag("full")
class CutOverPauseIT {

    @Test
    void bothWaysCutOver() throws Exception {
        var text = new ByteArrayOutputStream();

        CutOverPause.run(
                new PrintStream(text, true, StandardCharsets.UTF_8),
                "--rounds 1 --keys 600 --sizes 1 --rate 200 --shards 3".split(" ", -1));

        assertThat(text.toString(StandardCharsets.UTF_8)).containsPattern("\\| 600 \\| 1 \\| \\*\\*[0-9,]+\\*\\* \\|");
    }
}
