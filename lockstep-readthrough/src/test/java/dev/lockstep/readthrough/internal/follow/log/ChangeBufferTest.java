package dev.lockstep.readthrough.internal.follow.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ChangeBufferTest {

    private final ChangeBuffer inbox = new ChangeBuffer();

    @Test
    void tooManyKeysEmptyTheirCacheAndLeaveRoomForOthers() throws Exception {
        IntStream.range(0, 1_000_000).forEach(key -> inbox.addKey("large", "" + key));
        inbox.addKey("small", "1");
        ChangeBuffer.Batch batch = inbox.take(0);
        assertThat(batch.clearsByCache().get("large").cause()).isEqualTo(ClearCause.TOO_MANY_KEYS);
        assertThat(batch.keysByCache()).isEqualTo(Map.of("small", Set.of("1")));
    }

    @Test
    void aMarkAfterAFailureNeverArrives() {
        inbox.fail(new IllegalStateException("skipped"));
        inbox.addHeartbeat(1);
        assertThatThrownBy(() -> inbox.take(0)).hasMessageContaining("skipped");
    }
}
