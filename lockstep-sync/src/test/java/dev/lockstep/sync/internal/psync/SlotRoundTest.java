package dev.lockstep.sync.internal.psync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.topology.Position;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SlotRoundTest {

    private static final int SLOT = 7;
    private static final int FORMER = 1;
    private static final String HEAD = " 127.0.0.1:7001@17001 ";
    private static final String TAIL = " - 0 0 1 connected ";

    /** As CLUSTER NODES of one primary says it; of itself and of the other one. */
    private static SlotView view(String id, String own, String other, String its) {
        return SlotView.parse(id + HEAD + "myself,master" + TAIL + own + "\n" + other + HEAD + "master" + TAIL + its);
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "not moving,                  1,           7,  7,           1,  false, false",
        "only the new owner was told, 1 [7-<-old], 7,  7,           1,  false, false",
        "both were told,              1 [7-<-old], 7,  7 [7->-new], 1,  true,  false",
        "the new owner has it,        1 7,         8,  7 [7->-new], 1,  true,  false",
        "both know,                   1 7,         8,  8,           '1 7', true, true",
    })
    void aSlotIsTakenOverOnceBothKnow(
            String stage, String mine, String itsToMe, String its, String mineToIt, boolean ordered, boolean complete) {
        SlotView former = view("old", its, "new", mineToIt);
        SlotRound round = new SlotRound(
                view("new", mine, "old", itsToMe),
                Map.of(SLOT, FORMER),
                Map.of(FORMER, new SourceNodes.Seen(former, new Position("a".repeat(40), 5))));
        assertThat(round.isOrdered(SLOT)).as("ordered: %s", stage).isEqualTo(ordered);
        assertThat(ordered && round.isComplete(SLOT)).as("complete: %s", stage).isEqualTo(complete);
        assertThat(round.offsets()).containsExactly(Map.entry(FORMER, 5L));
    }

    @ParameterizedTest
    @CsvSource({"1 7, true", "1, false"})
    void aSlotThatNobodyHadIsTakenAtOnce(String mine, boolean taken) {
        SlotRound round = new SlotRound(view("new", mine, "old", "8"), Map.of(SLOT, Custody.NOBODY), Map.of());
        assertThat(round.isOrdered(SLOT)).isEqualTo(taken);
        assertThat(round.isComplete(SLOT)).isEqualTo(taken);
    }
}
