package dev.lockstep.format.internal.key;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.internal.KeySlot;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class SlotTagsTest {

    private static int slot(String key) {
        return KeySlot.of(key.getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void keysAreWhereServersSayThatTheyAre() {
        assertThat(slot("foo")).isEqualTo(12_182); // CLUSTER KEYSLOT
        assertThat(slot("123456789")).isEqualTo(12_739);
        assertThat(slot("")).isZero();
        assertThat(slot("a{foo}b")).isEqualTo(slot("foo"));
        assertThat(slot("{}foo")).isNotEqualTo(slot("foo"));
        assertThat(slot("{foo")).isNotEqualTo(slot("foo"));
    }

    @Test
    void everySlotHasATagOfItsOwn() {
        for (int slot = 0; slot < KeySlot.COUNT; slot++) {
            assertThat(slot("lockstep:ck:{" + SlotTags.of(slot) + "}")).isEqualTo(slot);
            assertThat(SlotTags.of(slot).length()).isLessThanOrEqualTo(4);
        }
    }
}
