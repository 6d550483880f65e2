package dev.lockstep.drill.internal.client;

import static dev.lockstep.drill.internal.client.Script.millis;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.internal.faults.CallCount;
import dev.lockstep.drill.internal.faults.SlotPlacement;
import java.util.Map;
import org.junit.jupiter.api.Test;

class CallQuotaTest {

    private CallCount count = new CallCount("client", 0, 0, 0);
    private final CallQuota quota = new CallQuota(() -> count, SlotPlacement.of(new int[] {0, 1}, 2), 4);

    /** The fault strikes shard 0 at 1 s. */
    private boolean needsMore(long nowMillis, long countedAtMillis, long inShard, long elsewhere) {
        count = new CallCount("client", 0, 0, 0, millis(countedAtMillis), Map.of(0, inShard, 1, elsewhere));
        return quota.needsMoreCalls(
                new FaultWindow(FaultKind.KILL_REPLICA, "node-2", 0, millis(1_000), millis(1_000), millis(nowMillis)));
    }

    @Test
    void waitsForTheShardsShareAsLongAsCallsArrive() {
        assertThat(needsMore(1_000, 1_000, 0, 0)).isTrue();
        assertThat(needsMore(25_000, 25_000, 50, 5_000)).isTrue();
        assertThat(needsMore(50_000, 50_000, 99, 9_000)).isTrue();
        assertThat(needsMore(75_000, 75_000, 104, 9_900)).isFalse();
    }

    @Test
    void doesNotCountFromAStatusThatPrecedesTheFault() {
        assertThat(needsMore(1_000, 900, 0, 0)).isTrue();
        assertThat(needsMore(5_000, 5_000, 300, 300)).isTrue();
        assertThat(needsMore(6_000, 6_000, 450, 300)).isTrue();
        assertThat(needsMore(7_000, 7_000, 450, 400)).isFalse();
    }

    @Test
    void givesUpIfTheShardGetsNoCalls() {
        assertThat(needsMore(1_000, 1_000, 0, 0)).isTrue();
        assertThat(needsMore(2_000, 2_000, 0, 500)).isTrue();
        assertThat(needsMore(40_000, 40_000, 0, 9_000)).isFalse();
    }
}
