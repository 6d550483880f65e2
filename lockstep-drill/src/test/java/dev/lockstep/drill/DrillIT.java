package dev.lockstep.drill;

import static dev.lockstep.drill.DrillFixtures.settings;
import static dev.lockstep.drill.DrillSettings.Topology.CLUSTER;
import static dev.lockstep.drill.DrillSettings.Topology.ENDPOINT;
import static dev.lockstep.drill.DrillSettings.Topology.SENTINEL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import dev.lockstep.drill.internal.client.ClientTable;
import dev.lockstep.drill.internal.faults.Schedule;
import dev.lockstep.topology.Promise;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

@Tag("long")
class DrillIT {

    static List<Arguments> drills() {
        return List.of(
                arguments(
                        settings(
                                SENTINEL,
                                11,
                                12,
                                FaultKind.KILL_REPLICA,
                                FaultKind.RESTART_PRIMARY,
                                FaultKind.SLOW_PRIMARY_REPLICA),
                        3),
                arguments(settings(CLUSTER, 11, 14, FaultKind.KILL_PRIMARY, FaultKind.MOVE_SLOTS), 6));
    }

    @ParameterizedTest
    @MethodSource("drills")
    void findsLockstepValidAndShowsIt(DrillSettings settings, int nodes, @TempDir Path folder) throws Exception {
        List<DrillListener.Progress> progress = new ArrayList<>();
        List<String> faults = new ArrayList<>();

        DrillResult result = Drill.of(settings)
                .listener(new DrillListener() {
                    @Override
                    public void onProgress(Progress now) {
                        progress.add(now);
                    }

                    @Override
                    public void onFault(long atNanos, String what) {
                        faults.add(what);
                    }
                })
                .run();
        Report.write(result, folder.resolve("report.html"));

        assertThat(result.verdict())
                .as(VerdictTable.text(result))
                .isEqualTo(new Verdict(Verdict.Kind.VALID, List.of()));
        assertThat(result.clients()).extracting(ClientResult::name).containsExactly("Lockstep", "Plain Lettuce");
        assertThat(result.faults()).hasSameSizeAs(Schedule.of(settings).steps());
        assertThat(result.nodes()).hasSize(nodes);
        assertThat(progress).hasSizeGreaterThan(5);
        assertThat(faults).hasSizeGreaterThanOrEqualTo(2 * result.faults().size());
        assertThat(folder.resolve("report.html")).content().contains("VALID", settings.command());
    }

    @Test
    void behindAnAddressWithoutAHistoryOnlyTheClientThatHasSaidSoMayLoseWritesSilently() throws Exception {
        // Long enough for two faults: at the first, after 2 s, a cold client on a busy machine hardly writes.
        DrillSettings settings =
                settings(ENDPOINT, 2, 20, FaultKind.LOSE_WRITES).withEndpoint(new DrillEndpoint("azure"));

        DrillResult result = Drill.of(settings).run();

        ClientResult lockstep = result.clients().get(0);
        assertThat(result.verdict().kind()).as(VerdictTable.text(result)).isEqualTo(Verdict.Kind.VALID);
        assertThat(result.failovers()).isPositive();
        assertThat(lockstep.notJudged()).containsKey(Promise.LOSSES_REPORTED).doesNotContainKey(Promise.NO_LATE_WRITE);
        assertThat(lockstep.figures().lost()).as(VerdictTable.text(result)).isPositive();
        assertThat(ClientTable.violationCount(result.clients().get(1), Anomaly.LOSS_NOT_REPORTED))
                .isPositive();
    }

    @Tag("full")
    @Test
    void theDemoShowsStaleReadsOfLettuceAndNoneOfLockstep() throws Exception {
        DrillResult result = Drill.of(DrillSettings.demo()).run();

        assertThat(result.verdict().kind()).as(VerdictTable.text(result)).isEqualTo(Verdict.Kind.VALID);
        assertThat(ClientTable.violationCount(result.clients().get(1), Anomaly.OWN_WRITE_NOT_READ))
                .isPositive();
        assertThat(result.clients())
                .hasSize(3)
                .allMatch(client -> client.figures().unconfirmed() == -1);
        // One more line follows if the failover lost a write, or if Lockstep warned that it might have.
        Figures figures = result.clients().get(0).figures();
        boolean mentionsLoss = figures.lost() > 0 || figures.reportedRollbacks() > 0 || figures.falseLossReports() != 0;
        assertThat(VerdictTable.text(result))
                .hasLineCount(mentionsLoss ? 12 : 11)
                .contains("lost INCR/RPUSH writes", "\nVALID: ")
                .containsPattern("Lockstep had no stale reads,\nwhile Lettuce MasterReplica had [0-9,]+\\.");
    }
}
