package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Keeps the benchmark running; see {@link ThroughputIT}. A write that never reaches the target fails it. */
@Tag("full")
class CopyScaleIT {

    private static Results run(String... arguments) throws Exception {
        return CopyScale.run(new PrintStream(OutputStream.nullOutputStream(), true, StandardCharsets.UTF_8), arguments);
    }

    @Test
    void everyPartHasItsFigures() throws Exception {
        assertThat(run("--rounds", "1", "--percent", "3").tables())
                .hasSize(5)
                .allSatisfy(table ->
                        assertThat(table.median(table.lockstepName(), 0)).isPositive());
    }

    /** The shards get more than the heap holds. */
    @Test
    void manyShardsShareASmallHeapWhileTheTargetStalls() throws Exception {
        ResultTable table =
                run("--part", "5", "--percent", "20", "--heap", "64").tables().get(0);
        assertThat(table.lockstepName()).startsWith("20 shards");
        assertThat(table.median(table.lockstepName(), 2)).as("new full copies").isZero();
    }
}
