package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Keeps the benchmarks running; see {@link ThroughputIT}. A copy that never catches up fails them. */
@Tag("full")
class KeyByKeyIT {

    @Test
    void bothWaysCopy() throws Exception {
        Results evidence = KeyByKey.run(
                new PrintStream(OutputStream.nullOutputStream(), true, StandardCharsets.UTF_8),
                "--rounds 1 --warmups 0 --millis 100 --keys 400".split(" ", -1));

        assertThat(evidence.tables().get(0).rounds().values()).hasSize(2).allMatch(rounds -> rounds.get(0)[0] > 0);
    }

    @Test
    void theCommandAndThePlainProgramCopyAndCompare() throws Exception {
        Results evidence = KeyTools.run(
                new PrintStream(OutputStream.nullOutputStream(), true, StandardCharsets.UTF_8),
                "--rounds 1 --keys 400".split(" ", -1));

        assertThat(evidence.tables())
                .hasSize(2)
                .allMatch(table -> table.rounds().size() == 2);
    }

    @Test
    void theApplicationRunsWithAndWithoutACopy() throws Exception {
        Results evidence = KeyByKeyLatency.run(
                new PrintStream(OutputStream.nullOutputStream(), true, StandardCharsets.UTF_8),
                "--rounds 1 --warmups 0 --millis 300".split(" ", -1));

        assertThat(evidence.tables().get(0).rounds().values()).hasSize(2).allMatch(rounds -> rounds.get(0)[0] > 0);
    }
}
