package dev.lockstep.sync.internal.backup.recorder;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.backup.archive.MadeBackup;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ShardRecorderTest {

    @Test
    void tidyingWaitsForTheFirstAttemptToResumeEvenIfThatFails(@TempDir Path folder) throws Exception {
        CompletableFuture<String> failure = new CompletableFuture<>();
        CompletableFuture<String> warning = new CompletableFuture<>();
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            Path run = made.shard(0).snapshot("a").run;
            ShardRecorder.Context context = new ShardRecorder.Context(
                    made.archive, Duration.ofDays(1), Clock.systemUTC(), null, null, event -> {}, warning::complete);
            ShardRecorder recorder = new ShardRecorder(
                            context,
                            0,
                            "mymaster",
                            run,
                            (spool, listener) -> {
                                throw new IllegalStateException(failure.join());
                            },
                            null,
                            () -> true)
                    .start();
            try {
                assertThat(recorder.isResuming()).isTrue();
                failure.complete("no space");

                assertThat(warning.get(1, TimeUnit.MINUTES)).contains("no space");
                assertThat(recorder.isResuming()).isFalse();
            } finally {
                failure.complete("the test ends");
                recorder.stop();
                recorder.join();
            }
        }
    }
}
