package dev.lockstep.client.internal.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.client.internal.call.Calls;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BlockTimeTest {

    @ParameterizedTest
    @CsvSource(textBlock = """
            BLPOP a b 1.5,                                       PT1.5S
            BLPOP a 0,                                           P3650D
            BLPOP a 1e30,                                        P3650D
            BLPOP a soon,                                        PT0S
            BLPOP a -1,                                          PT0S
            BLMOVE a b LEFT RIGHT 2,                             PT2S
            BLMPOP 3 1 a LEFT COUNT 9,                           PT3S
            XREAD COUNT 9 block 250 STREAMS a 0,                 PT0.25S
            XREAD STREAMS block 7,                               PT0S
            XREADGROUP GROUP block me BLOCK 4000 STREAMS a >,    PT4S
            LPOP a 5,                                            PT0S
            """)
    void readsTheTimeFromTheArguments(String line, Duration expected) {
        assertThat(Duration.ofNanos(BlockTime.nanos(Calls.of(line).command))).isEqualTo(expected);
    }
}
