package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Map;
import org.junit.jupiter.api.Test;

class InfoTextTest {

    private static final String TEXT = "# Server\r\nconfig_file:\r\nexecutable:C:\\redis\r\n\r\ndb0:keys=2\r\n";

    @Test
    void all_fields_are_those_that_are_found_one_by_one() {
        InfoText info = new InfoText(TEXT);

        assertThat(info.fields()).isEqualTo(Map.of("config_file", "", "executable", "C:\\redis", "db0", "keys=2"));
        info.fields().forEach((name, value) -> assertThat(info.field(name)).isEqualTo(value));
    }

    @Test
    void an_error_names_a_section_only_if_the_reply_is_of_that_section() {
        assertThatThrownBy(() -> new InfoText(TEXT).number("db0", 0))
                .hasMessageStartingWith("Unexpected value 'keys=2' for db0 in the reply to INFO;");
        assertThatThrownBy(() -> new InfoText("INFO server", TEXT).required("run_id"))
                .hasMessageStartingWith("The reply to INFO server has no run_id");
    }
}
