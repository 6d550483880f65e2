package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A server has one pause for all its clients, and several cut-overs may rely on it. */
@Tag("long")
class SharedPauseIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final Duration HOLD = Duration.ofMinutes(5);

    @TempDir
    Path spool;

    private Sync copy(String name, LocalDeployment source, LocalDeployment target) throws InterruptedException {
        return Copies.inStep(Copies.slow(source, target, spool).copyName(name).include(name + ":*"), BOUND);
    }

    private static LocalDeployment source() {
        LocalDeployment source = LocalRedis.standalone().start();
        source.primary().command("MSET", "a:1", "1", "b:1", "1");
        return source;
    }

    private static void assumeCountersOfPauses(LocalDeployment source) {
        assumeFalse(source.serverVersion().startsWith("6."), "needs the counters of subcommands");
    }

    @Test
    void aFailedCutOverEndsOnlyAPauseThatIsItsOwn() throws InterruptedException {
        try (LocalDeployment source = source();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync first = copy("a", source, target);
                Sync second = copy("b", source, target)) {
            assumeCountersOfPauses(source);
            LocalServer primary = source.primary();
            List<String> steps = new ArrayList<>();
            for (int alone = 1; alone <= 2; alone++) { // the second time, the server has counted earlier pauses
                assertThat(second.cutOver(HOLD, () -> false, steps::add).done()).isFalse();
                assertThat(primary.calls("client|unpause")).isEqualTo(alone);
            }
            assertThat(steps).noneMatch(line -> line.contains("left to run out"));

            // The other one pauses later, and then earlier.
            Proof overtaken = () -> !first.cutOver(HOLD, () -> true, line -> {}).done();
            assertThat(second.cutOver(HOLD, overtaken, steps::add).done()).isFalse();
            assertThat(second.cutOver(HOLD, () -> false, steps::add).done()).isFalse();
            assertThat(primary.calls("client|unpause")).isEqualTo(2);
            assertThat(steps)
                    .filteredOn(line -> line.contains("left to run out"))
                    .hasSize(2);
            assertThat(second.cutOver(HOLD, () -> true, steps::add).done()).isTrue();
        }
    }

    @Test
    void aCutOverWhosePauseAnotherClientHasEndedIsCalledOff() throws InterruptedException {
        try (LocalDeployment source = source();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = copy("a", source, target)) {
            assumeCountersOfPauses(source);
            Proof disturbed = () -> source.primary().command("CLIENT", "UNPAUSE") != null;
            assertThatThrownBy(() -> sync.cutOver(HOLD, disturbed, line -> {}))
                    .isInstanceOf(SyncException.class)
                    .hasMessageContaining("another client has ended the pause");
        }
    }
}
