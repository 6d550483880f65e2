package dev.lockstep.readthrough.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.topology.SlotRange;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class GateStateTest {

    private static final GateState THREE = GateState.parse("0:n1:aa 5461:n2:bb 10923:n3:");

    @Test
    void keepsItsText() {
        assertThat(THREE.text()).isEqualTo("0:n1:aa 5461:n2:bb 10923:n3:");
        assertThat(GateState.parse("")).isEqualTo(GateState.NEW);
        assertThat(GateState.parse(GateState.NEW.text())).isEqualTo(GateState.NEW);
    }

    @Test
    void saysOneThingOfEachSlot() {
        assertThat(THREE.at(0).names("aa")).isTrue();
        assertThat(THREE.at(5460).number()).isEqualTo("n1");
        assertThat(THREE.at(5461).number()).isEqualTo("n2");
        assertThat(THREE.at(16383).isClosed()).isTrue();
        assertThat(THREE.at(16383).names("")).as("a history that is not known").isFalse();
    }

    @Test
    void changesSomeSlotsAndNoOthers() {
        assertThat(THREE.named(new SlotRange(100, 6000), "cc", "n4").text())
                .isEqualTo("0:n1:aa 100:n4:cc 6001:n2:bb 10923:n3:");
        assertThat(THREE.named(new SlotRange(16383, 16383), "cc", "n4").text())
                .isEqualTo("0:n1:aa 5461:n2:bb 10923:n3: 16383:n4:cc");
        assertThat(THREE.named(SlotRange.ALL, "", "n4").text()).isEqualTo("0:n4:");
        assertThat(THREE.renewed("n4").text()).isEqualTo("0:n4:aa 5461:n4:bb 10923:n4:");
        assertThat(Gates.continued(THREE, "aa", "dd").text()).isEqualTo("0:n1:dd 5461:n2:bb 10923:n3:");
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
        assertThatThrownBy(() -> GateState.parse(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("Set it to ''");
    }
}
