package dev.lockstep.sync.internal.copy.psync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.topology.Position;
import java.util.BitSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MovedSlotDecisionTest {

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
        // stage; the slots of the new and the old owner, as the new one sees them; the same, as the old one sees them;
        // decision
        "not moving,                  1,           7, 1,   7,             ORDER_UNKNOWN",
        "only the new owner was told, 1 [7-<-old], 7, 1,   7,             ORDER_UNKNOWN",
        "only the old owner was told, 1,           7, 1,   7 [7->-new],   ORDER_UNKNOWN",
        "it goes to a third shard,    1 [7-<-old], 7, 1,   7 [7->-third], ORDER_UNKNOWN",
        "both were told,              1 [7-<-old], 7, 1,   7 [7->-new],   APPLY_AFTER_FORMER_HOLDER",
        "the new owner has it,        1 7,         8, 1,   7 [7->-new],   APPLY_AFTER_FORMER_HOLDER",
        "the old owner has let go,    1 [7-<-old], 8, 1 7, 8,             APPLY_AFTER_FORMER_HOLDER",
        "both know,                   1 7,         8, 1 7, 8,             TAKE_OVER",
        "it has moved on,             1,           8, 1 7, 8,             ORDER_UNKNOWN",
    })
    void aSlotIsTakenOverOnceBothKnow(
            String stage,
            String newByNew,
            String oldByNew,
            String newByOld,
            String oldByOld,
            MovedSlotDecision decision) {
        SlotView former = view("old", oldByOld, "new", newByOld);
        MovedSlotDecision.Views views = new MovedSlotDecision.Views(
                view("new", newByNew, "old", oldByNew),
                Map.of(SLOT, FORMER),
                Map.of(FORMER, new SourceNodes.SlotsAtPosition(former, new Position("a".repeat(40), 5))));

        assertThat(MovedSlotDecision.of(views, SLOT)).as(stage).isEqualTo(decision);
        assertThat(views.offsets()).containsExactly(Map.entry(FORMER, 5L));
    }

    @ParameterizedTest
    @CsvSource({"1 7, TAKE_OVER", "1 [7-<-old], APPLY_AFTER_FORMER_HOLDER", "1, ORDER_UNKNOWN"})
    void aSlotThatNobodyHadNeedsNoFormerHolder(String mine, MovedSlotDecision decision) {
        MovedSlotDecision.Views views = new MovedSlotDecision.Views(
                view("new", mine, "old", "8"), Map.of(SLOT, SlotCoverage.NO_HOLDER), Map.of());

        assertThat(MovedSlotDecision.of(views, SLOT)).isEqualTo(decision);
    }

    @ParameterizedTest
    @CsvSource({"1, 101, SKIP", "1, 100, ORDER_UNKNOWN", "1 7, 101, ", "1 [7-<-new], 50, "})
    void whatRemovesTheRestOfAGivenSlotIsSkipped(String mine, long offset, @Nullable MovedSlotDecision decision) {
        assertThat(MovedSlotDecision.ofRemoval(view("old", mine, "new", "8"), Set.of(SLOT), offset, 100))
                .isEqualTo(decision);
    }

    @ParameterizedTest
    @CsvSource({"7, true", "7 [7->-new], false", "7 [8-<-new], false", "7 8, false", "6, false"})
    void aFlushNeedsTheCoveredSlotsAtRest(String mine, boolean mayFlush) {
        BitSet covered = new BitSet();
        covered.set(SLOT);

        assertThat(MovedSlotDecision.mayFlush(view("old", mine, "new", "9"), covered))
                .isEqualTo(mayFlush);
    }
}
