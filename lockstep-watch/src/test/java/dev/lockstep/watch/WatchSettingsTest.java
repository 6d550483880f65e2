package dev.lockstep.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class WatchSettingsTest {

    @Test
    void anAddressCountsOnce() {
        WatchSettings settings = new WatchSettings(Access.of("0", null), Path.of("unused"))
                .copy("large", "http://127.0.0.1:1")
                .copy("large", "http://127.0.0.1:2");
        assertThat(settings.names()).containsExactly("large");
        assertThatThrownBy(() -> settings.copy("large", "http://127.0.0.1:1")).hasMessageContaining("Duplicate URL");
    }
}
