package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.doctor.Acceptance;
import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AcceptOptionTest {

    private static final Instant NOW = Instant.parse("2027-01-01T00:00:00Z");
    private static final Finding DOWN = Finding.of(
            "replica-down",
            Severity.WARN,
            "shop",
            "10.0.0.3:6379",
            new Finding.Text(
                    Message.verbatim("10.0.0.3:6379"),
                    Message.verbatim(""),
                    Message.verbatim(""),
                    Message.verbatim("")));

    @ParameterizedTest
    @CsvSource({
        "replica-down, true",
        " shop = Replica_Down , true",
        "other=replica-down, false",
        "no-primary, false",
        "shop=replica-down at 10.0.0.3:6379, true",
        "shop=replica-down at 10.0.0.4:6379, false",
        "replica-down until 2027-01-01, true",
        "replica-down until 2026-12-31, false",
        "replica-down at 10.0.0.3:6379 until 2027-01-01 02:00 Europe/Berlin, true",
        "replica-down until 2027-01-01 01:00 Europe/Berlin, false"
    })
    void acceptsByNameCodePlaceAndTime(String text, boolean accepted) {
        assertThat(Acceptance.of(List.of(AcceptOption.parse(text, NOW)), "shop", DOWN, NOW)
                        .isPresent())
                .isEqualTo(accepted);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "replica-dwon | Did you mean replica-down?",
                "replica-down for 2h | until 2027-01-01T02:00:00Z",
                "replica-down until 2027-02-30 | has an invalid end date",
                "replica-down until tomorrow | has an invalid end date",
                "redis://:secret@host:6379 | Invalid value for --accept"
            })
    void saysWhatIsWrong(String text, String message) {
        assertThatThrownBy(() -> AcceptOption.parse(text, NOW))
                .hasMessageContaining(message)
                .hasMessageNotContaining("secret");
    }
}
