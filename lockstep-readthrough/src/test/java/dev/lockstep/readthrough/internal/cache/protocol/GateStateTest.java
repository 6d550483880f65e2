package dev.lockstep.readthrough.internal.cache.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.topology.SlotRange;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class GateStateTest {

    private static final GateState THREE = GateText.parse("0:n1:aa 5461:n2:bb 10923:n3:");

    @Test
    void keepsItsText() {
        assertThat(GateText.format(THREE)).isEqualTo("0:n1:aa 5461:n2:bb 10923:n3:");
        assertThat(GateText.parse("")).isEqualTo(GateState.INITIAL);
        assertThat(GateText.parse(GateText.format(GateState.INITIAL))).isEqualTo(GateState.INITIAL);
    }

    @Test
    void saysOneThingOfEachSlot() {
        assertThat(THREE.epochAt(0).hasReplicationId("aa")).isTrue();
        assertThat(THREE.epochAt(5460).epochId()).isEqualTo("n1");
        assertThat(THREE.epochAt(5461).epochId()).isEqualTo("n2");
        assertThat(THREE.epochAt(16383).isClosed()).isTrue();
        assertThat(THREE.epochAt(16383).hasReplicationId(""))
                .as("a history that is not known")
                .isFalse();
    }

    @Test
    void changesSomeSlotsAndNoOthers() {
        assertThat(GateText.format(THREE.withReplicationId(new SlotRange(100, 6000), "cc", "n4")))
                .isEqualTo("0:n1:aa 100:n4:cc 6001:n2:bb 10923:n3:");
        assertThat(GateText.format(THREE.withReplicationId(new SlotRange(16383, 16383), "cc", "n4")))
                .isEqualTo("0:n1:aa 5461:n2:bb 10923:n3: 16383:n4:cc");
        assertThat(GateText.format(THREE.withReplicationId(SlotRange.ALL, "", "n4")))
                .isEqualTo("0:n4:");
        assertThat(GateText.format(THREE.withNewEpoch("n4"))).isEqualTo("0:n4:aa 5461:n4:bb 10923:n4:");
        assertThat(GateText.format(Gates.continued(THREE, "aa", "dd"))).isEqualTo("0:n1:dd 5461:n2:bb 10923:n3:");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "open",
                "0",
                "0:n1",
                "0:n1:aa:x",
                "1:n1:aa",
                "0:n1:aa 0:n2:bb",
                "0:n1:aa 9:n2:bb 8:n3:cc",
                "0:n1:aa 16384:n2:bb",
                "-1:n1:aa",
                "0::aa",
                "0:n1:a-a",
                "0:n1:aa  5:n2:bb",
                "99999999999:n1:aa"
            })
    void refusesWhatItCannotRead(String text) {
        assertThatThrownBy(() -> GateText.parse(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("set state = ''");
    }
}
