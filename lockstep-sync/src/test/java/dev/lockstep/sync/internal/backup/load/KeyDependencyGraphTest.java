package dev.lockstep.sync.internal.backup.load;

import static dev.lockstep.format.internal.command.Resp.ascii;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyText;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class KeyDependencyGraphTest {

    private static DatabaseKey key(int number) {
        return DatabaseKey.of(0, ascii("key:" + number));
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 20_000, 1 << 20})
    void linkedKeysShareTheirLowestRankWhateverTheHeap(long heapBytes) {
        int[] pairs = new Random(1).ints(600, 0, 1_000).toArray();
        KeyDependencyGraph linked = new KeyDependencyGraph(heapBytes);
        for (int i = 0; i < pairs.length; i += 2) {
            linked.addDependency(key(pairs[i]), key(pairs[i + 1]));
        }
        linked.assignRanks(key -> Integer.parseInt(KeyText.of(key.bytes()).substring(4)));

        for (int i = 0; i < pairs.length; i += 2) {
            assertThat(linked.rankOf(key(pairs[i])).orElseThrow())
                    .isEqualTo(linked.rankOf(key(pairs[i + 1])).orElseThrow())
                    .isLessThanOrEqualTo(Math.min(pairs[i], pairs[i + 1]));
        }
        assertThat(linked.rankOf(key(1_000))).isEmpty();
    }

    @Test
    void aKeyNeedsItsInputsButNotWhatWasMadeFromIt() {
        KeyDependencyGraph linked = new KeyDependencyGraph(1 << 20);
        linked.addDependency(key(1), key(0));
        linked.addDependency(key(2), key(1));
        linked.addDependency(key(3), key(2));
        linked.assignRanks(key -> key.equals(key(2)) ? 7 : KeyDependencyGraph.SKIPPED);

        assertThat(List.of(0, 1, 2, 3))
                .map(number -> linked.rankOf(key(number)).orElseThrow())
                .containsExactly(7, 7, 7, KeyDependencyGraph.SKIPPED);
    }
}
