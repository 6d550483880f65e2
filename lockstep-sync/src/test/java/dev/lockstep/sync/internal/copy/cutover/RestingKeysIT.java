package dev.lockstep.sync.internal.copy.cutover;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.copy.keywise.KeywiseCopier;
import dev.lockstep.sync.internal.copy.lifecycle.RunningCopy;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.topology.Deployment;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A cut-over does not wait for the rest of large keys. The copy's clock stands still here, so no rest ever ends. */
@Tag("long")
class RestingKeysIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final String SLOW = "?connectTimeout=10s&timeout=15s";

    @Test
    void theyAreReadAtOnceAndWithoutAScan() throws Exception {
        AtomicLong stoppedAt = new AtomicLong(Long.MAX_VALUE);
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("rename-command", "PSYNC \"\"")
                        .config("rdbcompression", "no")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer from = source.primary();
            from.command("SETRANGE", "large", "9999999", "x");
            try (RunningCopy copy = RunningCopy.start(
                    Deployment.parse(source.uri() + SLOW),
                    Deployment.parse(target.uri() + SLOW),
                    new CopyOptions(),
                    new Clocks(() -> Math.min(System.nanoTime(), stoppedAt.get()), System::currentTimeMillis))) {
                assertThat(copy.awaitInSync(BOUND)).isTrue();
                stoppedAt.set(System.nanoTime());
                KeywiseCopier copier = (KeywiseCopier) copy.copier();
                assertThat(copier.seesAllChanges()).isTrue();
                long scans = from.calls("scan");

                // The reads use up what the copy has saved, and then the key rests. A small key shows that the copy has
                // seen the change.
                Object length;
                int reads = 0;
                do {
                    assertThat(reads++).isLessThan(10);
                    length = from.command("APPEND", "large", "x");
                    follow(from, target.primary());
                    follow(from, target.primary());
                } while (length.equals(target.primary().command("STRLEN", "large")));
                assertThat(copier.progress().get(0).lagBytes()).isPositive();

                copier.requestUrgentCatchUp().get(BOUND.toSeconds(), TimeUnit.SECONDS);
                assertThat(target.primary().command("STRLEN", "large")).isEqualTo(length);
                assertThat(from.calls("scan")).isEqualTo(scans);
                stoppedAt.set(Long.MAX_VALUE);
            }
        }
    }

    private static void follow(LocalServer source, LocalServer target) {
        String count = String.valueOf(source.command("INCR", "small"));
        Awaitility.await().atMost(BOUND).until(() -> count.equals(target.command("GET", "small")));
    }
}
