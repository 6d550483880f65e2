package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.internal.decide.SlotTable;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Which slots are on their way, and of which the nodes name different owners. */
class SlotAnomaliesTest {

    private static final SlotAnomalies NONE = new SlotAnomalies(Map.of(), Map.of());

    private static final String MAP = """
            aaa 127.0.0.1:7000@17000 %smaster - 0 0 1 connected 0-%d%s
            bbb 127.0.0.1:7001@17001 %smaster - 0 0 2 connected %d-16383%s
            """;

    private static String first(int last, String open) {
        return MAP.formatted("myself,", last, open, "", last + 1, "");
    }

    private static String second(int last, String open) {
        return MAP.formatted("", last, "", "myself,", last + 1, open);
    }

    private static SlotAnomalies doubts(Map<String, String> maps) {
        Map<String, SlotTable> tables = new HashMap<>();
        maps.forEach((teller, map) -> tables.put(teller, SlotTable.parse(map)));
        return SlotAnomalies.of(tables);
    }

    private static BitSet slots(int... slots) {
        BitSet set = new BitSet();
        for (int slot : slots) {
            set.set(slot);
        }
        return set;
    }

    @Test
    void nodesThatAgreeRaiseNone() {
        assertThat(doubts(Map.of("a", first(8191, ""), "b", second(8191, "")))).isEqualTo(NONE);
        assertThat(doubts(Map.of())).isEqualTo(NONE);
    }

    @Test
    void slotsThatMoveAreOpenOnBothSides() {
        SlotAnomalies doubts =
                doubts(Map.of("a", first(8191, " [7->-bbb] [9->-bbb]"), "b", second(8191, " [7-<-aaa]")));
        assertThat(doubts.migrating()).isEqualTo(Map.of("a", slots(7, 9), "b", slots(7)));
        assertThat(doubts.disputed()).isEmpty();
    }

    @Test
    void whoNamesAnotherOwnerThanMostDoIsNamed() {
        SlotAnomalies doubts = doubts(Map.of("a", first(8191, ""), "b", second(8191, ""), "c", second(8189, "")));
        assertThat(doubts.migrating()).isEmpty();
        assertThat(doubts.disputed()).isEqualTo(Map.of("c", slots(8190, 8191)));
    }

    @Test
    void whatHasPassedSinceIsNoDoubt() {
        SlotAnomalies before = doubts(Map.of("a", first(8191, " [7->-bbb] [8->-bbb]")));
        assertThat(doubts(Map.of("a", first(8191, " [8->-bbb] [9->-bbb]")))
                        .intersect(before)
                        .migrating())
                .isEqualTo(Map.of("a", slots(8)));
        assertThat(doubts(Map.of("a", first(8191, " [9->-bbb]"))).intersect(before))
                .isEqualTo(NONE);
    }
}
