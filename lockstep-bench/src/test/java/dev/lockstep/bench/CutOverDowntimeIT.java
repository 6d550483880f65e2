package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class CutOverDowntimeIT {

    @Test
    void bothWaysCutOver() throws Exception {
        var text = new ByteArrayOutputStream();

        CutOverDowntime.run(
                new PrintStream(text, true, StandardCharsets.UTF_8),
                "--rounds 1 --keys 600 --sizes 1 --rate 200 --distance 2".split(" ", -1));

        assertThat(text.toString(StandardCharsets.UTF_8))
                .containsPattern("\\| 600 \\| `lockstep cut-over` \\| 1 \\| \\*\\*[0-9.]+\\*\\* \\|")
                .contains("| 600 | Restart with");
    }
}
