package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Keeps the benchmarks running; see {@link ThroughputIT}. A restore that lacks keys or writes fails them. */
@Tag("full")
class BackupBenchmarksIT {
    private static final PrintStream UNREAD =
            new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8);

    @Test
    void bothWaysRestoreAll() throws Exception {
        Results evidence = RestoreSpeed.run(UNREAD, "--rounds 1 --keys 2000 --writes 2000".split(" "));

        assertThat(evidence.tables().get(0).rounds())
                .hasSize(2)
                .allSatisfy((way, rounds) -> assertThat(rounds.get(0)[0]).isPositive());
    }

    @Test
    void onlyTheReplicaForksForABackup() throws Exception {
        Results evidence =
                BackupCost.run(UNREAD, "--rounds 1 --warmups 0 --millis 100 --keys 2000 --rate 1000".split(" "));

        double[] lockstep = evidence.tables().get(0).rounds().get("Lockstep").get(0);
        assertThat(new double[] {lockstep[1], lockstep[3]}).containsExactly(0, 1);
    }
}
