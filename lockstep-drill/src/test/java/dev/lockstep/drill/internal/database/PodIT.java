package dev.lockstep.drill.internal.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.drill.internal.faults.Pod;
import dev.lockstep.drill.internal.faults.PodMain;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class PodIT {

    @Test
    void aStoppedPodGoesOnAfterwardsByTheClockOfTheDrill() {
        try (var pod = new Pod<>(1, CacheProgram.class)) {
            pod.submit(application -> true).join();
            Runnable resume = pod.freeze();
            CompletableFuture<Long> there = pod.submit(application -> System.nanoTime());
            long resumed = System.nanoTime();
            resume.run();

            assertThat(there.join()).isBetween(resumed, System.nanoTime());
        }
    }

    @Test
    void aPodThatDiesFailsTheDrill() {
        try (var pod = new Pod<>(2, CacheProgram.class)) {
            PodMain.RemoteTask<CacheProgram, Boolean> fatal = application -> {
                Runtime.getRuntime().halt(7);
                return true;
            };

            assertThatThrownBy(pod.submit(fatal)::join).hasMessageContaining("Application process 2 exited");
            assertThatThrownBy(pod::status).hasMessageContaining("Application process 2 exited");
        }
    }
}
