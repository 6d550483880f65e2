package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class UntilTest {

    @ParameterizedTest
    @ValueSource(
            strings = {
                "2026-12-22T14:10:00Z",
                "2026-12-22t14:10z",
                "2026-12-22 15:10 +01:00",
                "2026-12-22 22:10:00 +0800",
                "2026-12-22 14:10:00 UTC",
                "2026-12-22T09:10:00,000-05:00",
                "1797948600",
                "1797948600.0004",
                "@1797948600"
            })
    void oneTimeHasManyForms(String text) {
        assertThat(new Until.Converter().convert(text).time()).isEqualTo("2026-12-22T14:10:00Z");
    }

    @ParameterizedTest
    @ValueSource(strings = {"2026-12-22T14:10:00", "2026-12-22", "14:10", "1797948600000", "20261222", ""})
    void aTimeWithoutAZoneIsRefused(String text) {
        assertThatThrownBy(() -> new Until.Converter().convert(text)).hasMessageContaining("not a time with a zone");
    }
}
