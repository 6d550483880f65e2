package dev.lockstep.drill.internal.copy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.internal.copy.CopyWorkload.SlotLayout;
import dev.lockstep.local.SampleLoad;
import io.lettuce.core.cluster.SlotHash;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class CopyWorkloadTest {

    private static final int ENOUGH = 5_000;

    private static List<CopyWrite> writes(SlotLayout slots, long seed) {
        CopyWorkload workload = new CopyWorkload(slots, 20_000, seed, 0, null);
        return Stream.generate(workload::next).limit(ENOUGH).toList();
    }

    private static String text(List<CopyWrite> writes) {
        return writes.stream()
                .map(write -> write.name()
                        + write.args()
                        + write.parts().stream().map(CopyWrite::args).toList())
                .collect(Collectors.joining("\n"));
    }

    private static Set<Integer> slots(CopyWrite write) {
        Set<Integer> slots = new HashSet<>();
        Stream.concat(Stream.of(write), write.parts().stream())
                .flatMap(each -> each.args().stream())
                .filter(CopyWrite.Argument::isKey)
                .forEach(word -> slots.add(SlotHash.getSlot(word.text())));
        return slots;
    }

    @Test
    void isTheSameForTheSameSeedOnly() {
        assertThat(text(writes(SlotLayout.SHARED, 7))).isEqualTo(text(writes(SlotLayout.SHARED, 7)));
        assertThat(text(writes(SlotLayout.SHARED, 7))).isNotEqualTo(text(writes(SlotLayout.SHARED, 8)));
    }

    @Test
    void staysInOneSlotWhereTheSourceIsAClusterAndElsewhereDoesNot() {
        assertThat(writes(SlotLayout.SHARED, 7)).allMatch(write -> slots(write).size() == 1);
        assertThat(writes(SlotLayout.ANY, 7).stream()
                        .filter(write -> slots(write).size() > 1))
                .extracting(CopyWrite::name)
                .contains("LMOVE", "RENAME", "MULTI", "EVAL", "SUNIONSTORE", "SMOVE", "COPY", "BITOP", "ZRANGESTORE");
    }

    @Test
    void crossesSlotsRarelyForAFarCluster() {
        assertThat(writes(SlotLayout.MOSTLY_SHARED, 7).stream()
                        .filter(write -> slots(write).size() > 1))
                .extracting(CopyWrite::name)
                .containsExactly("LMOVE", "LMOVE");
    }

    private static int hotMembers(int keys) {
        return new CopyWorkload(SlotLayout.ANY, keys, 7, 0, null)
                .initialWrites(0).stream()
                        .filter(write -> write.firstKey().equals(SampleLoad.HOT_KEY))
                        .mapToInt(write -> write.args().size() / 2)
                        .sum();
    }

    @Test
    void hasAHotKeyThatIsLargeExceptInAQuickTrial() {
        assertThat(hotMembers(3_000)).isEqualTo(200_000);
        assertThat(hotMembers(2_999)).isEqualTo(2_999);
        assertThat(writes(SlotLayout.ANY, 7))
                .filteredOn(write -> write.firstKey().equals(SampleLoad.HOT_KEY))
                .hasSizeGreaterThan(50);
    }

    private static Map<String, String> beginning(int source) {
        CopyWorkload workload = new CopyWorkload(SlotLayout.SHARED, 20_000, 7, source, null);
        return IntStream.range(0, 10_000)
                .mapToObj(workload::initialWrites)
                .flatMap(List::stream)
                .filter(write -> write.name().equals("SET") && write.args().size() == 2)
                .collect(Collectors.toMap(
                        CopyWrite::firstKey, write -> write.args().get(1).text()));
    }

    @Test
    void givesAnotherSourceOtherKeysAndOtherValues() {
        Map<String, String> first = beginning(0);
        Map<String, String> second = beginning(1);
        assertThat(first.keySet()).anyMatch(key -> !second.containsKey(key));
        assertThat(second.keySet()).anyMatch(key -> !first.containsKey(key)).anyMatch(first::containsKey);
        assertThat(second).allSatisfy((key, value) -> assertThat(first.get(key)).isNotEqualTo(value));
        CopyWorkload other = new CopyWorkload(SlotLayout.SHARED, 20_000, 7, 1, null);
        Set<String> pushed = writes(SlotLayout.SHARED, 7).stream()
                .flatMap(write -> write.pushed().stream())
                .collect(Collectors.toSet());
        assertThat(Stream.generate(other::next).limit(ENOUGH))
                .noneMatch(write -> write.pushed().stream().anyMatch(pushed::contains));
    }

    @Test
    void makesEveryConsumerBeforeItReads() {
        CopyWorkload workload = new CopyWorkload(SlotLayout.SHARED, 20_000, 7, 0, null);
        Set<String> made = IntStream.range(0, 1_000)
                .mapToObj(workload::initialWrites)
                .flatMap(List::stream)
                .filter(write -> write.args().get(0).text().equals("CREATECONSUMER"))
                .map(write -> write.firstKey() + " " + write.args().get(3).text())
                .collect(Collectors.toSet());
        assertThat(Stream.generate(workload::next)
                        .limit(ENOUGH)
                        .filter(write -> write.name().equals("XREADGROUP"))
                        .map(write ->
                                write.firstKey() + " " + write.args().get(2).text()))
                .isNotEmpty()
                .allMatch(made::contains);
    }

    @Test
    void pushesNoElementTwice() {
        List<String> pushed = new ArrayList<>();
        writes(SlotLayout.ANY, 7).forEach(write -> pushed.addAll(write.pushed()));
        assertThat(pushed).hasSizeGreaterThan(500).doesNotHaveDuplicates();
    }
}
