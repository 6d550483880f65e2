package dev.lockstep.drill.internal.database;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DrillSettings.Topology;
import dev.lockstep.drill.internal.faults.ScheduleText;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a seed of the database drill does with the default faults never changes. */
class PinnedDatabaseSeedsTest {

    /** The faults of Redis, then those of the database, then those of single pods. */
    private static List<String> faults(Topology topology, long seed) {
        DatabasePlan plan = DatabasePlan.of(DatabaseDrillSettings.random(topology, seed));
        List<String> all = new ArrayList<>(ScheduleText.of(plan.redisSchedule()));
        plan.databaseFaults().forEach(kind -> all.add(kind.id()));
        plan.podSteps()
                .forEach(step -> all.add(step.kind().id() + "@" + step.atNanos() / 1_000_000 + "+"
                        + step.durationNanos() / 1_000_000 + "#" + step.pod()));
        return all;
    }

    @Test
    void oneSeedWithSentinels() {
        assertThat(faults(Topology.SENTINEL, 7))
                .containsExactly(
                        "lose-writes@6696+4553/0#53",
                        "isolate-primary-and-replica@14270+5607/0#191",
                        "lose-writes@22946+4684/0#844",
                        "swallow-app-primary@31363+1388/0#639",
                        "switchover",
                        "end-connections",
                        "restart",
                        "cut-pod-redis@2300+2000#2",
                        "cut-pod-database@6898+3022#1",
                        "stop-pod@15224+3485#2",
                        "cut-pod-redis@23413+2492#1",
                        "cut-pod-database@30231+2947#2");
    }

    @Test
    void oneSeedInACluster() {
        assertThat(faults(Topology.CLUSTER, 4))
                .containsExactly(
                        "lose-writes@6019+4834/0#783",
                        "slow-app-primary@14217+1624/31#76",
                        "lose-writes@20045+2661/0#751",
                        "move-slots@26769+0/0#503",
                        "pause-primary@27166+547/0#671",
                        "lose-writes@31099+2687/0#790",
                        "restart",
                        "end-connections",
                        "switchover",
                        "cut-pod-redis@2300+2000#1",
                        "stop-pod@9067+2625#2",
                        "cut-pod-database@15791+3685#1",
                        "cut-pod-redis@22041+3735#2",
                        "stop-pod@31249+3122#1");
    }

    @ParameterizedTest
    @CsvSource({"SENTINEL, -731825110", "CLUSTER, -548794025"})
    void manySeeds(Topology topology, int checksum) {
        assertThat(ScheduleText.checksum(seed -> faults(topology, seed)))
                .as(ScheduleText.WHY_PINNED)
                .isEqualTo(checksum);
    }
}
