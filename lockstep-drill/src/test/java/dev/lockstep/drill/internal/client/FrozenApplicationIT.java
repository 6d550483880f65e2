package dev.lockstep.drill.internal.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.drill.Drill;
import dev.lockstep.drill.DrillFixtures;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.NodeLane;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.VerdictTable;
import dev.lockstep.drill.internal.faults.Schedule;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Drills whose application is frozen, while its servers go on. */
@Tag("long")
@Execution(ExecutionMode.SAME_THREAD) // so that there is one application to find
class FrozenApplicationIT {

    /** The first seed whose schedule is one failover that loses writes, and a pause that begins just before it. */
    private static DrillSettings pausedAroundAFailover(DrillSettings.Topology topology) {
        List<FaultKind> wanted = List.of(FaultKind.PAUSE_APP, FaultKind.LOSE_WRITES);
        return LongStream.range(1, 1_000)
                .mapToObj(
                        seed -> DrillFixtures.settings(topology, seed, 11, FaultKind.LOSE_WRITES, FaultKind.PAUSE_APP))
                .filter(settings -> Schedule.of(settings).steps().stream()
                        .map(step -> step.fault().kind())
                        .toList()
                        .equals(wanted))
                .findFirst()
                .orElseThrow();
    }

    private static Optional<ProcessHandle> application() {
        return ProcessHandle.current()
                .children()
                .filter(child ->
                        read(Path.of("/proc/" + child.pid(), "cmdline")).contains(ClientProgram.class.getName()))
                .findAny();
    }

    private static String read(Path ofProcess) {
        try {
            return Files.readString(ofProcess);
        } catch (IOException e) {
            return ""; // it has ended
        }
    }

    private static List<String> statesOfThreads(ProcessHandle process) throws IOException {
        try (Stream<Path> threads = Files.list(Path.of("/proc/" + process.pid(), "task"))) {
            return threads.map(thread -> read(thread.resolve("status"))).toList();
        }
    }

    @Tag("full")
    @ParameterizedTest
    @EnumSource
    void lockstepKeepsItsPromisesThroughAFailoverThatItDidNotSee(DrillSettings.Topology topology) throws Exception {
        DrillResult result = Drill.of(pausedAroundAFailover(topology)).run();

        assertThat(result.verdict())
                .as(VerdictTable.text(result))
                .isEqualTo(new Verdict(Verdict.Kind.VALID, List.of()));
        FaultWindow pause = result.faults().get(0);
        assertThat(pause.kind()).isEqualTo(FaultKind.PAUSE_APP);
        assertThat(result.nodes().stream().flatMap(node -> node.spans().stream()))
                .as("a node became primary in the pause")
                .anyMatch(span -> span.state() == NodeLane.State.PRIMARY
                        && span.fromNanos() > pause.fromNanos()
                        && span.fromNanos() <= pause.healedNanos());
        assertThat(application()).isEmpty();
    }

    @Test
    void everyThreadIsFrozenAndAnInterruptLeavesNothing() {
        Drill<?> drill = inThePause(() -> {
            await().untilAsserted(() -> assertThat(statesOfThreads(application().orElseThrow()))
                    .isNotEmpty()
                    .allMatch(status -> status.contains("T (stopped)")));
            Thread.currentThread().interrupt();
        });

        assertThatThrownBy(drill::run).isInstanceOf(InterruptedException.class);
        assertThat(application()).isEmpty();
    }

    @Tag("full")
    @Test
    void aDrillWhoseApplicationDiesHasNoVerdict() {
        Drill<?> drill = inThePause(() -> application().orElseThrow().destroyForcibly());

        assertThatThrownBy(drill::run).hasMessageStartingWith("Application process 1 exited");
    }

    private static Drill<?> inThePause(Runnable action) {
        return Drill.of(pausedAroundAFailover(DrillSettings.Topology.SENTINEL)).listener(new DrillListener() {
            @Override
            public void onFault(long atNanos, String what) {
                if (what.startsWith("the application: paused")) {
                    action.run();
                }
            }
        });
    }
}
