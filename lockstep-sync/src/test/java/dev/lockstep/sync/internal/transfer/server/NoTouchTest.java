package dev.lockstep.sync.internal.transfer.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.internal.InfoText;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NoTouchTest {

    @ParameterizedTest
    @CsvSource({
        "redis_version:7.4.2, false",
        "redis_version:8.0.2, false",
        "redis_version:8.2.1, false",
        "redis_version:8.4.0, true",
        "redis_version:8.10.1, true",
        "redis_version:7.2.4 valkey_version:8.1.1, false",
        "redis_version:7.2.4 valkey_version:9.0.0, true",
        "redis_version:unstable, false",
        "redis_version:255.255.255, false",
        "run_id:1, false"
    })
    void onlyLinesThatBeganAfterTheFixGetIt(String fields, boolean safe) {
        assertThat(NoTouch.isSafe(new InfoText(fields.replace(" ", "\r\n") + "\r\n")))
                .isEqualTo(safe);
    }
}
