package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** MIGRATE leaves the keys that it moves with later expiry times. A cut-over mends those, and no larger shift. */
@Tag("full")
@Timeout(180)
class ReshardedTargetIT {

    private static final long IN_2100 = 4_102_444_800_000L;
    private static final String PROLONGED = "{b}0";

    @TempDir
    Path spool;

    @ParameterizedTest
    @CsvSource({"PSYNC,1", "PSYNC,2", "KEY_BY_KEY,1"})
    void aCutOverRestoresTheExpiryTimesOfMovedKeys(Way way, int members) throws InterruptedException {
        Releases.assumeRedis7("needs PEXPIRETIME");
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.cluster().replicas(0).start()) {
            try (Writer writer = new Writer(source)) {
                for (int i = 0; i < 3_000; i++) {
                    writer.send("SET", "{a}" + i, "x".repeat(1_000), "PXAT", Long.toString(IN_2100 + i));
                    writer.send("SET", "{b}" + i, "x".repeat(1_000), "PXAT", Long.toString(IN_2100 + i));
                }
            }
            Deployment to = Deployment.parse(Copies.slow(target.uri()));
            Verify verify = Verify.between(Deployment.parse(Copies.slow(source.uri())), to);
            try (Members all = new Members(Copies.slow(source, target, spool).way(way), members)) {
                all.each().forEach(sync -> sync.acceptOrders(verify, new CutOverListener() {}));
                LocalServer middle = target.primary(8_000);
                for (int slot : new int[] {3_300, 15_495}) { // those of {b} and {a}
                    target.moveSlots(target.primary(slot), middle, slot, slot)
                            .keysPerStep(1_000)
                            .run();
                }
                all.awaitInStep();
                assertThat(verify.patience(Duration.ofSeconds(1)).run().differences())
                        .isNotEmpty();
                if (way == Way.PSYNC) { // key by key, the first write to a moved slot makes the copy write all keys
                    // again
                    middle.command("PEXPIREAT", PROLONGED, Long.toString(IN_2100 + 60_000));
                    assertThat(CutOverOrder.to(to).give().verification().differences())
                            .extracting(Difference::key)
                            .containsExactly(PROLONGED);
                    source.primary(3_300).command("DEL", PROLONGED);
                }
                assertThat(CutOverOrder.to(to).give().cutOver().done()).isTrue();
                for (int i = 1; i < 3_000; i += 99) {
                    assertThat(middle.command("PEXPIRETIME", "{a}" + i)).isEqualTo(IN_2100 + i);
                    assertThat(middle.command("PEXPIRETIME", "{b}" + i)).isEqualTo(IN_2100 + i);
                }
            }
        }
    }
}
