package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A first copy of many shards scans the target no more often than that of one. */
@Tag("full")
@Isolated("a shard that falls behind, as on a busy machine, scans again by itself")
@Execution(ExecutionMode.SAME_THREAD)
class TargetScansIT {

    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final int KEYS = 60_000;
    private static final int PAGE = 1_000;
    private static final String TIME = "4102444800123"; // in 2100

    @SuppressWarnings("NullAway.Init")
    private static LocalDeployment source;

    @TempDir
    Path folder;

    @BeforeAll
    static void start() {
        source = LocalRedis.cluster().shards(12).replicas(0).start();
        try (Writer writer = new Writer(source)) {
            for (int i = 0; i < KEYS; i++) {
                writer.send("SET", "key:" + i, "new", "PXAT", TIME);
            }
        }
    }

    @AfterAll
    static void stop() {
        source.close();
    }

    @ParameterizedTest
    @CsvSource({"0, false", "3, false", "0, true", "3, true"})
    void aFirstCopyOfTwelveShardsScansTheTargetTwiceAtMost(int shards, boolean hasKeys) throws Exception {
        try (LocalDeployment target = shards == 0
                ? LocalRedis.standalone().start()
                : LocalRedis.cluster().shards(shards).replicas(0).start()) {
            if (hasKeys) {
                Copies.fill(target, "key:", KEYS / 2, 1);
                Copies.fill(target, "extra:", KEYS / 2, 1);
            }
            int renewed = copyWhileTimesAreSet(target);

            long pages = target.primaries().stream()
                    .mapToLong(node -> CommandStats.calls(String.valueOf(node.command("INFO", "commandstats")))
                            .getOrDefault("scan", 0L))
                    .sum();
            // The last page of each node is not full.
            assertThat(pages)
                    .isLessThanOrEqualTo(2 * (KEYS / PAGE + target.primaries().size()));
            assertThat(renewed).isPositive();
            VerifyResult result = Verify.between(Copying.patient(source), Copying.patient(target))
                    .run();
            assertThat(result.verdict()).as(result.toString()).isEqualTo(VerifyResult.Verdict.EQUAL);
        }
    }

    /** The stream, too, brings keys that get grace. Returns how many. */
    private int copyWhileTimesAreSet(LocalDeployment target) throws InterruptedException {
        int keys = 0;
        try (Writer writer = new Writer(source);
                Sync sync = Copies.slow(source, target, folder)
                        .existing(Existing.REPLACE)
                        .start()) {
            for (String run = "{" + target.primaries().get(0).port() + ":";
                    keys < 2_000 && !sync.awaitInStep(Duration.ofMillis(10));
                    keys++) {
                writer.send("SET", run + keys + "}set", "1", "PXAT", TIME);
                writer.send("SET", run + keys + "}old", "1", "PXAT", TIME);
                writer.send("RENAME", run + keys + "}old", run + keys + "}renamed");
            }
            writer.flush();
            Copies.awaitInStep(sync, BOUND);
        }
        return keys;
    }
}
