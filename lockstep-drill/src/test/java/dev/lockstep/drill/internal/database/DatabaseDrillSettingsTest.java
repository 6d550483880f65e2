package dev.lockstep.drill.internal.database;

import static dev.lockstep.drill.DrillSettings.Topology.CLUSTER;
import static dev.lockstep.drill.DrillSettings.Topology.SENTINEL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseSetup;
import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.internal.faults.Schedule;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class DatabaseDrillSettingsTest {
    private static final Duration SHORT = Duration.ofSeconds(20);

    /** The faults of Redis wait this long for the first fault of a pod. */
    private static final Duration OPENING = Duration.ofSeconds(4);

    private static DatabaseDrillSettings brief(DrillSettings.Topology topology, long seed) {
        return DatabaseDrillSettings.random(topology, seed).withDuration(SHORT);
    }

    @ParameterizedTest
    @EnumSource(names = {"SENTINEL", "CLUSTER"})
    void twentySecondsHaveTwoFaultsAtLeastOfWhichTheFirstLosesWrites(DrillSettings.Topology topology) {
        Set<FaultKind> drawn = EnumSet.noneOf(FaultKind.class);
        for (long seed = 0; seed < 300; seed++) {
            List<Schedule.Step> steps =
                    DatabasePlan.of(brief(topology, seed)).redisSchedule().steps();
            steps.forEach(step -> drawn.add(step.fault().kind()));
            assertThat(steps).as("seed %d", seed).hasSizeGreaterThanOrEqualTo(2);
            assertThat(steps.stream().limit(2).map(step -> step.fault().kind())).contains(FaultKind.LOSE_WRITES);
            assertThat(steps)
                    .allMatch(step -> step.at()
                                    .plus(step.fault().duration())
                                    .compareTo(SHORT.plus(OPENING).plusSeconds(7))
                            <= 0);
        }
        assertThat(drawn).isEqualTo(brief(topology, 1).faults());
    }

    @Test
    void sixSeedsHaveTheFaultsOfTheDatabaseInAllOrders() {
        assertThat(LongStream.range(5, 11)
                        .mapToObj(seed -> DatabasePlan.of(brief(SENTINEL, seed)).databaseFaults()))
                .doesNotHaveDuplicates();
    }

    @Test
    void theShortestDrillHasEachFaultOfAPodAndTheFirstComesAlone() {
        for (long seed = 0; seed < 100; seed++) {
            DatabaseDrillSettings settings = brief(SENTINEL, seed).withDuration(Duration.ofSeconds(10));
            List<DatabasePlan.PodStep> steps = DatabasePlan.of(settings).podSteps();

            assertThat(steps)
                    .extracting(DatabasePlan.PodStep::kind)
                    .startsWith(DatabaseFault.CUT_POD_REDIS)
                    .contains(DatabaseFault.STOP_POD, DatabaseFault.CUT_POD_DATABASE);
            assertThat(steps).extracting(DatabasePlan.PodStep::pod).contains(1, 2);
            assertThat(steps.get(0).atNanos() + steps.get(0).durationNanos())
                    .isLessThan(DatabasePlan.of(settings)
                            .redisSchedule()
                            .steps()
                            .get(0)
                            .at()
                            .toNanos());
        }
    }

    @Test
    void aFollowerIsKilledOnceAndAllAreCutOffForLongerThanTheBound() {
        for (long seed = 0; seed < 100; seed++) {
            DatabaseDrillSettings settings = brief(SENTINEL, seed).withDatabase(DatabaseSetup.FOLLOWED);
            List<DatabasePlan.PodStep> steps = DatabasePlan.of(settings).podSteps();

            assertThat(steps)
                    .extracting(DatabasePlan.PodStep::kind)
                    .startsWith(DatabaseFault.KILL_FOLLOWER)
                    .containsOnlyOnce(DatabaseFault.KILL_FOLLOWER);
            assertThat(steps)
                    .anyMatch(step -> step.kind() == DatabaseFault.CUT_FOLLOWERS
                            && step.durationNanos() >= 2 * LogFollowingAdapter.STALENESS_BOUND.toNanos());
            assertThat(settings.command()).endsWith("--follow").doesNotContain("--database-faults");
        }
        assertThatIllegalArgumentException()
                .isThrownBy(() -> DatabaseSetup.USUAL.withFaults(Set.of(DatabaseFault.CUT_FOLLOWERS)))
                .withMessageContaining("require --follow");
    }

    @Test
    void aFollowerOfMysqlTakesItsLibrariesFromBesideTheDriver(@TempDir Path folder) throws IOException {
        Path driver = Files.createFile(folder.resolve("driver.jar"));
        Path binlog = Files.createFile(folder.resolve("mysql-binlog-connector-java-0.41.5.jar"));

        assertThatIllegalArgumentException()
                .isThrownBy(() -> new DatabaseSetup(Set.of(), folder, driver, null, false, true))
                .withMessageContaining("requires exactly one zstd-jni jar in " + folder + ", next to the JDBC driver");
        Path zstd = Files.createFile(folder.resolve("zstd-jni.jar"));
        assertThat(BinlogJars.findNextTo(driver)).containsExactly(binlog, zstd);
    }

    @Test
    void theSameSeedGivesTheSameSchedule() {
        assertThat(DatabasePlan.of(brief(CLUSTER, 5)).redisSchedule())
                .isEqualTo(DatabasePlan.of(brief(CLUSTER, 5)).redisSchedule());
        assertThat(DatabasePlan.of(brief(CLUSTER, 5)).redisSchedule())
                .isNotEqualTo(DatabasePlan.of(brief(CLUSTER, 6)).redisSchedule());
    }

    @Test
    void theUsualFaultsStrikeWhatACacheReads() {
        assertThat(brief(SENTINEL, 1).faults())
                .contains(FaultKind.LOSE_WRITES, FaultKind.ISOLATE_PRIMARY, FaultKind.PAUSE_PRIMARY)
                .doesNotContain(FaultKind.KILL_REPLICA, FaultKind.KILL_SENTINEL, FaultKind.MOVE_SLOTS);
        assertThat(brief(CLUSTER, 1).faults()).contains(FaultKind.MOVE_SLOTS, FaultKind.PROMOTE_REPLICA);
    }

    @Test
    void refusesWhatCannotBeDone() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> brief(SENTINEL, 1).withDuration(Duration.ofSeconds(5)))
                .withMessage("The duration of a database drill must be between 10s and 1h, but was 5s");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> brief(SENTINEL, 1).withFaults(Set.of(FaultKind.MOVE_SLOTS)))
                .withMessage("The fault move-slots is not supported with --topology sentinel");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> DatabaseSetup.USUAL.withFaults(Set.of(DatabaseFault.STALE_ADDRESS)))
                .withMessageContaining("add switchover");
    }
}
