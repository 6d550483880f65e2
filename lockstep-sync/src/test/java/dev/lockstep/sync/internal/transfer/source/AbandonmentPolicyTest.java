package dev.lockstep.sync.internal.transfer.source;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.transfer.source.AbandonmentPolicy.Activity;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AbandonmentPolicyTest {

    /** Each poll is its second, the activity of the URI's server, and that of the followed one. */
    @ParameterizedTest
    @CsvSource({
        "0 IDLE IDLE; 1 IDLE FLUSHED, false, false",
        "0 FLUSHED IDLE, false, false",
        "0 WRITTEN WRITTEN; 9000 WRITTEN WRITTEN, true, false",
        "0 WRITTEN IDLE; 29 IDLE WRITTEN, true, false",
        "0 WRITTEN IDLE; 30 IDLE WRITTEN; 31 IDLE IDLE, false, false",
        "0 WRITTEN IDLE; 60 IDLE FLUSHED; 3599 IDLE IDLE, true, true",
        "0 WRITTEN FLUSHED; 3600 IDLE IDLE, false, false",
        "0 WRITTEN FLUSHED; 100 IDLE IDLE; 129 UNREACHABLE IDLE, true, true",
        "0 WRITTEN FLUSHED; 100 IDLE IDLE; 130 UNREACHABLE IDLE, false, false",
        "0 IDLE FLUSHED; 1 WRITTEN IDLE, true, true",
        "0 IDLE FLUSHED; 30 IDLE IDLE; 31 WRITTEN IDLE, true, false"
    })
    void aServerIsAbandonedOnlyWhileTheOtherGetsTheWrites(String polls, boolean abandoned, boolean flushed) {
        AbandonmentPolicy policy = new AbandonmentPolicy();
        for (String poll : polls.split("; ", -1)) {
            String[] words = poll.split(" ", -1);
            policy.update(
                    Activity.valueOf(words[1]),
                    Activity.valueOf(words[2]),
                    TimeUnit.SECONDS.toNanos(Long.parseLong(words[0])));
        }
        assertThat(policy.isAbandoned()).isEqualTo(abandoned);
        assertThat(policy.isFlushed()).isEqualTo(flushed);
    }
}
