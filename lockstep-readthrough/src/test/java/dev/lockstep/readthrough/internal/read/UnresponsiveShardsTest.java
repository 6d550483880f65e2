package dev.lockstep.readthrough.internal.read;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.protocol.EntryReply;
import dev.lockstep.readthrough.internal.protocol.GateState;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class UnresponsiveShardsTest {

    private static final GateState.SlotEpoch ONE = new GateState.SlotEpoch(0, "n1", "A");
    private static final GateState.SlotEpoch OTHER = new GateState.SlotEpoch(100, "n2", "B");

    private long now;
    private final UnresponsiveShards silence = new UnresponsiveShards(() -> now);

    private void waitedInVain(GateState.SlotEpoch statement, long millis) {
        long since = now;
        now += TimeUnit.MILLISECONDS.toNanos(millis);
        silence.recordReply(statement, EntryReply.UNAVAILABLE, since);
    }

    @Test
    void whoWaitedInVainSparesOthersTheWaitAndThenOneTries() {
        assertThat(silence.shouldSkip(ONE, ONE)).isFalse();
        waitedInVain(ONE, 250);
        assertThat(silence.shouldSkip(ONE, ONE)).isTrue();
        assertThat(silence.shouldSkip(OTHER, ONE)).isTrue();
        assertThat(silence.shouldSkip(OTHER, OTHER)).isFalse();

        now += TimeUnit.MILLISECONDS.toNanos(200);
        assertThat(silence.shouldSkip(ONE, ONE)).as("one tries").isFalse();
        assertThat(silence.shouldSkip(ONE, ONE)).as("the others wait for it").isTrue();
        silence.recordReply(ONE, new EntryReply(null, "A"), now);
        assertThat(silence.shouldSkip(ONE, ONE)).isFalse();
    }

    @Test
    void aQuickRefusalIsNoSilence() {
        waitedInVain(ONE, 1);
        assertThat(silence.shouldSkip(ONE, ONE)).isFalse();
    }
}
