package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CausesTest {

    @ParameterizedTest
    @ValueSource(strings = {"", "finishConnect(..) failed: ", "finishConnect(..) failed with error(-111): "})
    void a_message_is_the_same_with_each_transport(String prefix) {
        assertThat(Causes.rootMessage(new IllegalStateException(new IOException(prefix + "Connection refused"))))
                .isEqualTo("Connection refused");
    }
}
