package dev.lockstep.readthrough.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lettuce.core.cluster.SlotHash;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class CellsTest {

    private record Place(String shop, int shelf) {}

    private final Cells cells = new Cells("prices");

    @Test
    void keysReadAsPeopleWouldWriteThem() {
        assertThat(cells.of(17).key()).isEqualTo("prices:17");
        assertThat(cells.of("a b").key()).isEqualTo("prices:a b");
        assertThat(cells.of(new Place("x", 3)).key()).isEqualTo("prices:Place[shop=x, shelf=3]");
        assertThat(cells.of("价格").key().getBytes(StandardCharsets.ISO_8859_1))
                .isEqualTo("prices:价格".getBytes(StandardCharsets.UTF_8));
        assertThat(cells.of("价格").slot()).isEqualTo(SlotHash.getSlot("prices:价格"));
    }

    static List<Object> nameless() {
        return List.<Object>of(new Object(), new int[] {1}, new byte[] {1});
    }

    @ParameterizedTest
    @MethodSource("nameless")
    void aKeyThatOtherProcessesWouldNotKnowIsRefused(Object key) {
        assertThatThrownBy(() -> cells.of(key))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("has no text of its own");
    }

    @Test
    void readsAreSpreadOverTheNamesOfACacheAndOneLockStandsForAll() {
        assertThat(IntStream.range(0, 1000)
                        .mapToObj(i -> cells.nameOf(cells.of(new UUID(i, i))).slot())
                        .distinct())
                .hasSize(16);
        assertThat(cells.names().stream().map(Cell::lock).distinct()).hasSize(1);
        assertThat(new Cells("other").names()).doesNotContainAnyElementsOf(cells.names());
    }
}
