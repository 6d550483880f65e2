package dev.lockstep.drill.internal.copy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.copy.KeyspaceReader.KeyContent;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class CopyChecksTest {

    private static final Map<String, KeyContent> SOURCE = Map.of(
            "counter:1", new KeyContent("string", -1, List.of("7")),
            "list:1", new KeyContent("list", -1, List.of("e1", "e2")),
            "list:2", new KeyContent("list", 1_000, List.of("e3")));

    private static Map<String, KeyContent> with(String key, KeyContent held) {
        Map<String, KeyContent> changed = new HashMap<>(SOURCE);
        changed.put(key, held);
        return changed;
    }

    private static Map<String, KeyContent> without(String key) {
        Map<String, KeyContent> changed = new HashMap<>(SOURCE);
        changed.remove(key);
        return changed;
    }

    @Test
    void findsNothingWhereNothingDiffers() {
        assertThat(CopyChecks.differences(SOURCE, Map.copyOf(SOURCE), 0)).isEmpty();
    }

    @Test
    void findsWhatIsMissingAndWhatIsTooMuch() {
        assertThat(CopyChecks.differences(SOURCE, without("list:1"), 0))
                .containsOnly(Map.entry("list:1", "is missing from the target"));
        assertThat(CopyChecks.differences(SOURCE, with("list:9", new KeyContent("list", -1, List.of("e"))), 0))
                .containsOnly(Map.entry("list:9", "exists only in the target"));
    }

    @Test
    void findsAnotherTypeTimeOrValue() {
        assertThat(CopyChecks.differences(SOURCE, with("list:1", new KeyContent("set", -1, List.of("e1", "e2"))), 0)
                        .get("list:1"))
                .isEqualTo("is a list in the source but a set in the target");
        assertThat(CopyChecks.differences(SOURCE, with("list:2", new KeyContent("list", 1_001, List.of("e3"))), 0)
                        .get("list:2"))
                .isEqualTo("expires at 1970-01-01T00:00:01Z in the source but expires at 1970-01-01T00:00:01.001Z"
                        + " in the target");
        assertThat(CopyChecks.differences(SOURCE, with("list:1", new KeyContent("list", -1, List.of("e2"))), 0)
                        .get("list:1"))
                .isEqualTo(
                        "is a list of length 2 in the source and 1 in the target; first difference: \"e1\" vs. \"e2\"");
    }

    @Test
    void findsWhatATargetDidNotKeepWhileItsSourceWasEmpty() {
        assertThat(CopyChecks.lostKeys(SOURCE, SOURCE, 999)).isEmpty();
        assertThat(CopyChecks.lostKeys(SOURCE, without("list:1"), 999))
                .containsOnly(Map.entry("list:1", "was deleted from the target"));
        assertThat(CopyChecks.lostKeys(SOURCE, with("list:1", new KeyContent("list", -1, List.of("e1"))), 999))
                .containsOnly(Map.entry("list:1", "has a different value in the target"));
        assertThat(CopyChecks.lostKeys(SOURCE, Map.of(), 999)).hasSize(3);
    }

    @Test
    void doesNotAskForWhatHasExpired() {
        assertThat(CopyChecks.lostKeys(SOURCE, without("list:2"), 999)).containsOnlyKeys("list:2");
        assertThat(CopyChecks.lostKeys(SOURCE, without("list:2"), 1_000)).isEmpty();
    }

    @Test
    void aCopyMustKeepTheKeysAndSayWhy() {
        assertThat(CopyChecks.emptySourceFinding(3, Map.of(), true).found()).isZero();
        CopyResult.Judged silent = CopyChecks.emptySourceFinding(3, Map.of(), false);
        assertThat(silent.found()).isEqualTo(1);
        assertThat(silent.evidence()).containsExactly("sync did not report that the source had lost its data");
        CopyResult.Judged emptied = CopyChecks.emptySourceFinding(3, CopyChecks.lostKeys(SOURCE, Map.of(), 999), true);
        assertThat(emptied.found()).isEqualTo(3);
        assertThat(emptied.evidence()).contains("counter:1 was deleted from the target");
    }

    @Test
    void findsACounterThatGrewTwiceOrNotAtAll() {
        Map<String, CopyLedger.CounterTotal> sums = Map.of("counter:1", new CopyLedger.CounterTotal(5, 2));
        assertThat(CopyChecks.wrongCounters(sums, SOURCE)).isEmpty();
        assertThat(CopyChecks.wrongCounters(sums, with("counter:1", new KeyContent("string", -1, List.of("5")))))
                .isEmpty();
        assertThat(CopyChecks.wrongCounters(sums, with("counter:1", new KeyContent("string", -1, List.of("8")))))
                .containsEntry(
                        "counter:1", "is 8 in the target; expected 5, plus up to 2 from writes with unknown outcome");
        assertThat(CopyChecks.wrongCounters(sums, without("counter:1"))).containsOnlyKeys("counter:1");
    }

    @Test
    void findsElementsThatAreLostDoubledOrFromNowhere() {
        assertThat(CopyChecks.wrongElements(Set.of("e1", "e2", "e3"), Set.of(), SOURCE))
                .isEmpty();
        assertThat(CopyChecks.wrongElements(Set.of("e1", "e2"), Set.of("e3", "e4"), SOURCE))
                .isEmpty();
        assertThat(CopyChecks.wrongElements(Set.of("e1", "e2", "e3", "e4"), Set.of(), SOURCE))
                .containsExactly("e4 was pushed but is not in any list in the target");
        assertThat(CopyChecks.wrongElements(Set.of("e1", "e2"), Set.of(), SOURCE))
                .containsExactly("e3 was never pushed but appears in target list 'list:2'");
        Map<String, KeyContent> doubled = with("list:2", new KeyContent("list", -1, List.of("e3", "e2")));
        assertThat(CopyChecks.duplicateElements(SOURCE)).isEmpty();
        assertThat(CopyChecks.duplicateElements(doubled))
                .hasSize(1)
                .first()
                .asString()
                .startsWith("e2 was pushed once");
    }
}
