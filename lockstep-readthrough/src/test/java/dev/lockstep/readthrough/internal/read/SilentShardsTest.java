package dev.lockstep.readthrough.internal.read;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.protocol.SeenEntry;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class SilentShardsTest {

    private static final GateState.Statement ONE = new GateState.Statement(0, "n1", "A");
    private static final GateState.Statement OTHER = new GateState.Statement(100, "n2", "B");

    private long now;
    private final SilentShards silence = new SilentShards(() -> now);

    private void waitedInVain(GateState.Statement statement, long millis) {
        long since = now;
        now += TimeUnit.MILLISECONDS.toNanos(millis);
        silence.heard(statement, SeenEntry.NOTHING, since);
    }

    @Test
    void whoWaitedInVainSparesOthersTheWaitAndThenOneTries() {
        assertThat(silence.isAt(ONE, ONE)).isFalse();
        waitedInVain(ONE, 250);
        assertThat(silence.isAt(ONE, ONE)).isTrue();
        assertThat(silence.isAt(OTHER, ONE)).isTrue();
        assertThat(silence.isAt(OTHER, OTHER)).isFalse();

        now += TimeUnit.MILLISECONDS.toNanos(200);
        assertThat(silence.isAt(ONE, ONE)).as("one tries").isFalse();
        assertThat(silence.isAt(ONE, ONE)).as("the others wait for it").isTrue();
        silence.heard(ONE, new SeenEntry(null, "A"), now);
        assertThat(silence.isAt(ONE, ONE)).isFalse();
    }

    @Test
    void aQuickRefusalIsNoSilence() {
        waitedInVain(ONE, 1);
        assertThat(silence.isAt(ONE, ONE)).isFalse();
    }
}
