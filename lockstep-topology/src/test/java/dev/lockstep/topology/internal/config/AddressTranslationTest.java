package dev.lockstep.topology.internal.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.topology.NodeAddress;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AddressTranslationTest {

    @ParameterizedTest
    @CsvSource({
        "10.0.0.5:6379, localhost:7001",
        "10.0.0.5:6380, five:6380",
        "10.0.0.6:6379, gateway:6379",
        "REDIS-0.svc:6379, [::1]:7000",
        "fd00::1:6379, localhost:7002",
        "10.0.0.7:6390, gateway:6400",
    })
    void the_most_exact_entry_counts(String announced, String reached) {
        AddressTranslation translation =
                AddressTranslation.parse("*=gateway, *:6390=gateway:6400,10.0.0.5=five,10.0.0.5:6379=localhost:7001,"
                        + "redis-0.svc=[::1]:7000,[fd00::1]:6379=localhost:7002");
        int colon = announced.lastIndexOf(':');
        NodeAddress address =
                new NodeAddress(announced.substring(0, colon), Integer.parseInt(announced.substring(colon + 1)));

        assertThat(translation.apply(address)).hasToString(reached);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "a", "a=", "=b", "a=b=c", "a=*", "a=b,", "a:x=b", "a:1:2=b", "a:70000=b", "::1=b"})
    void what_is_no_table_is_refused(String text) {
        assertThatThrownBy(() -> AddressTranslation.parse(text)).isInstanceOf(IllegalArgumentException.class);
    }

    @ParameterizedTest
    @ValueSource(strings = {"10.0.0.5", "10.0.0.5=a=b"})
    void and_what_was_expected_is_told(String text) {
        assertThatThrownBy(() -> AddressTranslation.parse(text))
                .hasMessageContaining("ANNOUNCED=REACHED")
                .hasMessageContaining("10.0.0.5");
    }
}
