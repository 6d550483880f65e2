package dev.lockstep.readthrough.internal.gate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.protocol.KnownGate;
import dev.lockstep.readthrough.internal.protocol.Lease;
import dev.lockstep.topology.SlotRange;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class LeasesTest {

    private static final GateState GATE = GateState.parse("0:n1:aa");
    private static final long LEASE = Duration.ofMillis(30).toNanos();
    private static final long LONGEST = Lease.LONGEST.toNanos();

    private final AtomicInteger numbers = new AtomicInteger();
    private final Leases one = new Leases(() -> "one" + numbers.incrementAndGet());
    private final Leases other = new Leases(() -> "other" + numbers.incrementAndGet());

    private static long at(long millis) {
        return TimeUnit.MILLISECONDS.toNanos(millis);
    }

    @Test
    void theLongestCounts() {
        GateState gate = one.begun(GATE, 17, 30);
        assertThat(gate.text()).isEqualTo("0:n1:aa near17:one1:30");
        assertThat(GateState.parse(gate.text())).isEqualTo(gate);
        assertThat(other.begun(gate, 17, 30)).isSameAs(gate);
        assertThat(other.kept(gate)).isSameAs(gate);

        GateState without = other.begun(other.begun(gate, 3, 20), 4, 0);
        assertThat(without.text()).isEqualTo("0:n1:aa near3:other2:20 near17:one1:30");
        assertThat(without.named(new SlotRange(0, 5), "", "n2").leases()).isEqualTo(without.leases());
    }

    @Test
    void whoNeedsItPutsItBack() {
        GateState gate = one.begun(GATE, 17, 30);
        Leases none = new Leases(() -> "none" + numbers.incrementAndGet());
        GateState taken = none.begun(gate, 17, 0);
        assertThat(taken.text()).isEqualTo("0:n1:aa near17:none2:0");
        assertThat(none.kept(taken)).isSameAs(taken);
        GateState back = one.kept(taken);
        assertThat(back.text()).as("under a new number").isEqualTo("0:n1:aa near17:one3:30");
        assertThat(none.kept(back)).isSameAs(back);
        assertThat(one.kept(back.renewed("n2")).text()).isEqualTo("0:n2:aa near17:one4:30");
    }

    @Test
    void whoHasPutItTakesItAway() {
        GateState gate = one.begun(GATE, 17, 30);
        assertThat(other.begun(gate, 17, 30)).isSameAs(gate);
        assertThat(other.ended(gate)).isSameAs(gate);
        GateState ended = one.ended(gate);
        assertThat(ended.millis(17)).isZero();
        assertThat(one.kept(ended)).isSameAs(ended);
    }

    @Test
    void aNearCacheBeginsWhenEveryWriterKnows() {
        GateState gate = one.begun(GATE, 17, 30);
        KnownGate belief = KnownGate.first(GATE, 1, at(0), at(10)).after(gate, 2, at(100), at(110));
        assertThat(belief.allowsNear(17, LEASE, at(1139))).isFalse();
        assertThat(belief.allowsNear(17, LEASE, at(1140))).isTrue();
        assertThat(belief.allowsNear(17, LEASE + 1, at(9999))).isFalse();
        assertThat(belief.allowsNear(18, LEASE, at(9999))).isFalse();

        KnownGate anew = belief.after(one.kept(one.begun(gate, 17, 31)), 3, at(2000), at(2010));
        assertThat(anew.allowsNear(17, LEASE, at(2011))).isFalse();
        assertThat(KnownGate.first(gate, 1, at(0), at(10)).allowsNear(17, LEASE, at(1040)))
                .isTrue();
    }

    @Test
    void aWriterWaitsForTheLongestWhileSomebodyMayKnowAnother() {
        GateState gate = one.begun(GATE, 17, 30);
        KnownGate belief = KnownGate.first(gate, 1, at(0), at(10));
        assertThat(belief.nearNanos(18, at(9999))).isZero();
        assertThat(belief.nearNanos(17, at(1009))).isEqualTo(LONGEST);
        assertThat(belief.nearNanos(17, at(1010))).isEqualTo(LEASE);

        KnownGate taken = belief.after(one.ended(gate), 3, at(2000), at(2010));
        assertThat(taken.nearNanos(17, at(3009))).isEqualTo(LONGEST);
        assertThat(taken.nearNanos(17, at(3010))).isZero();
    }
}
