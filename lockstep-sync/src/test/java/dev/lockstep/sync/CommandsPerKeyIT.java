package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.internal.InfoText;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a small key costs the servers in a copy key by key, and in a comparison. */
class CommandsPerKeyIT {

    private static final int KEYS = 10_000;

    @TempDir
    Path spool;

    @Test
    void smallKeysTakeFewCommandsAndShareTheirRoundTrips() throws InterruptedException {
        try (LocalDeployment source = KeywiseIT.withoutPsync().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary()
                    .command(
                            "EVAL",
                            "for i = 1, ARGV[1] / 2 do redis.call('SET', 's' .. i, i) redis.call('RPUSH', 'l' .. i, i) end",
                            "0",
                            String.valueOf(KEYS));
            source.primary().command("CONFIG", "RESETSTAT");

            Copies.inStep(Copies.slow(source, target, spool), Duration.ofSeconds(60))
                    .close();

            Map<String, Double> read = takeCallsPerKey(source);
            if (read.containsKey("pttl")) { // before Redis 7.0
                assertThat(read.remove("time")).isEqualTo(1.0);
            }
            assertThat(sum(read)).as("%s", read).isEqualTo(5.0);
            assertThat(takeCallsPerKey(target)).isEqualTo(Map.of("restore", 1.0));

            VerifyResult result = Verify.between(Copying.patient(source), Copying.patient(target))
                    .run();

            assertThat(result.keys()).isEqualTo(KEYS);
            assertThat(result.differing()).isZero();
            // Three for each key, and at the source one more for a list.
            assertThat(sum(takeCallsPerKey(source))).isEqualTo(3.5);
            assertThat(sum(takeCallsPerKey(target))).isEqualTo(3.0);
        }
    }

    private static double sum(Map<String, Double> calls) {
        return calls.values().stream().mapToDouble(Double::doubleValue).sum();
    }

    /** Rounded to halves, which leaves out the commands for a batch or a connection. Checks that they came in pipelines. */
    private static Map<String, Double> takeCallsPerKey(LocalDeployment server) {
        String info = String.valueOf(server.primary().command("INFO", "all"));
        server.primary().command("CONFIG", "RESETSTAT");
        assertThat(new InfoText(info).number("total_reads_processed", KEYS))
                .as("reads from sockets, at least one for each round trip")
                .isLessThan(KEYS / 10);
        Map<String, Double> calls = new HashMap<>();
        CommandStats.calls(info).forEach((command, count) -> calls.put(command, Math.round(2.0 * count / KEYS) / 2.0));
        calls.values().removeIf(perKey -> perKey == 0);
        return calls;
    }
}
