package dev.lockstep.drill.internal.faults;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.DrillSettings.Topology;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a seed of the client's drill does with the default faults never changes. */
class PinnedClientSeedsTest {

    private static List<String> schedule(Topology topology, long seed) {
        return ScheduleText.of(Schedule.of(DrillSettings.random(topology, seed)));
    }

    @Test
    void oneSeedWithSentinels() {
        assertThat(schedule(Topology.SENTINEL, 7))
                .containsExactly(
                        "remove-replica@2696+3053/0#521",
                        "pause-app@7940+5167/0#844",
                        "kill-primary-and-replica@7940+4684/0#844",
                        "add-replica@18954+0/0#639",
                        "freeze-primary@21951+4171/0#355",
                        "pause-app@31354+3611/0#123",
                        "pause-sentinel@31354+2943/0#123",
                        "cut-app-replica@37275+4880/0#201",
                        "cut-app-primary@37584+3827/0#235",
                        "pause-app@43891+1959/0#123",
                        "kill-sentinel@43891+1846/0#123",
                        "empty-replica@48194+0/0#732",
                        "kill-replica@50994+2395/0#502");
    }

    @Test
    void oneSeedInACluster() {
        assertThat(schedule(Topology.CLUSTER, 7))
                .containsExactly(
                        "slow-app-primary@2696+3053/55#521",
                        "pause-app@3019+5167/0#943",
                        "cut-primary-replica@3019+3948/0#943",
                        "cut-app-replica@9479+894/0#969",
                        "restart-primary@9954+0/0#787",
                        "pause-app@15027+3611/0#457",
                        "slow-primary-replica@15027+4212/16#457",
                        "pause-replica@15507+2980/0#931",
                        "cut-app-primary@20929+1502/0#495",
                        "pause-app@21286+1959/0#682",
                        "cut-primary-replica@21286+2657/0#682",
                        "cut-app-replica@26043+5866/0#370",
                        "isolate-primary@26313+4757/0#634",
                        "pause-app@26387+4665/0#123",
                        "empty-replica@26387+0/0#123",
                        "switchover@37348+0/0#858",
                        "slow-primary-replica@42346+1325/85#720",
                        "move-slots@42820+0/0#708",
                        "empty-replica@43349+0/0#813",
                        "pause-app@43805+4639/0#708",
                        "cut-app-replica@45630+3610/0#839",
                        "pause-app@51983+5540/0#160",
                        "add-replica@51983+0/0#160",
                        "empty-primary@54812+0/0#241");
    }

    @ParameterizedTest
    @CsvSource({"SENTINEL, 1376046547", "CLUSTER, -1220660341", "ENDPOINT, 1677448020"})
    void manySeeds(Topology topology, int checksum) {
        assertThat(ScheduleText.checksum(seed -> schedule(topology, seed)))
                .as(ScheduleText.WHY_PINNED)
                .isEqualTo(checksum);
    }
}
