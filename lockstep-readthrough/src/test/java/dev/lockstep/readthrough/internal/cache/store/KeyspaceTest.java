package dev.lockstep.readthrough.internal.cache.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.readthrough.internal.cache.protocol.GenerationPolicy;
import io.lettuce.core.cluster.SlotHash;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class KeyspaceTest {

    private record Place(String shop, int shelf) {}

    private final Keyspace cells = new Keyspace("prices", "prices", GenerationPolicy.LONG_LIVED);

    @Test
    void keysReadAsPeopleWouldWriteThem() {
        assertThat(cells.valueKeyOf(17).key()).isEqualTo("prices:~v2:17");
        assertThat(cells.valueKeyOf("a b").key()).isEqualTo("prices:~v2:a b");
        assertThat(cells.valueKeyOf(new Place("x", 3)).key()).isEqualTo("prices:~v2:Place[shop=x, shelf=3]");
        assertThat(cells.valueKeyOf("价格").key().getBytes(StandardCharsets.ISO_8859_1))
                .isEqualTo("prices:~v2:价格".getBytes(StandardCharsets.UTF_8));
        assertThat(cells.valueKeyOf("价格").slot()).isEqualTo(SlotHash.getSlot("prices:~v2:价格"));
    }

    static List<Object> nameless() {
        return List.<Object>of(new Object(), new int[] {1}, new byte[] {1});
    }

    @ParameterizedTest
    @MethodSource("nameless")
    void aKeyThatOtherProcessesWouldNotKnowIsRefused(Object key) {
        assertThatThrownBy(() -> cells.valueKeyOf(key))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("does not override toString()");
    }

    @Test
    void readsAreSpreadOverTheNamesOfACacheAndOneLockStandsForAll() {
        assertThat(IntStream.range(0, 1000)
                        .mapToObj(i -> cells.generationKeyFor(cells.valueKeyOf(new UUID(i, i)))
                                .slot())
                        .distinct())
                .hasSize(16);
        assertThat(cells.generationKeys().stream().map(RedisKey::lockId).distinct())
                .hasSize(1);
        assertThat(new Keyspace("other", "other", GenerationPolicy.LONG_LIVED).generationKeys())
                .doesNotContainAnyElementsOf(cells.generationKeys());
    }
}
