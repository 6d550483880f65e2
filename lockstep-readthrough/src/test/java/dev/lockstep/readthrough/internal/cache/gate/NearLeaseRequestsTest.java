package dev.lockstep.readthrough.internal.cache.gate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.GateText;
import dev.lockstep.readthrough.internal.cache.protocol.NearLease;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.Test;

class NearLeaseRequestsTest {

    private static final GateState GATE = GateText.parse("0:n1:aa");
    private static final long LEASE = Duration.ofMillis(30).toNanos();
    private static final long LONGEST = NearLease.MAX_DURATION.toNanos();
    private static final IntPredicate NONE_SUSPENDED = leaseId -> false;

    private final AtomicInteger numbers = new AtomicInteger();
    private final NearLeaseRequests one = new NearLeaseRequests(() -> "one" + numbers.incrementAndGet());
    private final NearLeaseRequests other = new NearLeaseRequests(() -> "other" + numbers.incrementAndGet());

    private static long at(long millis) {
        return TimeUnit.MILLISECONDS.toNanos(millis);
    }

    @Test
    void theLongestCounts() {
        GateState gate = one.request(GATE, 17, 30);
        assertThat(GateText.format(gate)).isEqualTo("0:n1:aa near17:one1:30");
        assertThat(GateText.parse(GateText.format(gate))).isEqualTo(gate);
        assertThat(other.request(gate, 17, 30)).isSameAs(gate);
        assertThat(other.restore(gate, NONE_SUSPENDED)).isSameAs(gate);

        GateState without = other.request(other.request(gate, 3, 20), 4, 0);
        assertThat(GateText.format(without)).isEqualTo("0:n1:aa near3:other2:20 near17:one1:30");
        assertThat(without.withReplicationId(new SlotRange(0, 5), "", "n2").leases())
                .isEqualTo(without.leases());
    }

    @Test
    void whoNeedsItPutsItBack() {
        GateState gate = one.request(GATE, 17, 30);
        NearLeaseRequests none = new NearLeaseRequests(() -> "none" + numbers.incrementAndGet());
        GateState taken = none.request(gate, 17, 0);
        assertThat(GateText.format(taken)).isEqualTo("0:n1:aa near17:none2:0");
        assertThat(none.restore(taken, NONE_SUSPENDED)).isSameAs(taken);
        GateState back = one.restore(taken, NONE_SUSPENDED);
        assertThat(GateText.format(back)).as("under a new number").isEqualTo("0:n1:aa near17:one3:30");
        assertThat(none.restore(back, NONE_SUSPENDED)).isSameAs(back);
        assertThat(GateText.format(one.restore(back.withNewEpoch("n2"), NONE_SUSPENDED)))
                .isEqualTo("0:n2:aa near17:one4:30");
    }

    @Test
    void whoHasPutItTakesItAway() {
        GateState gate = one.request(GATE, 17, 30);
        assertThat(other.request(gate, 17, 30)).isSameAs(gate);
        assertThat(other.releaseAll(gate)).isSameAs(gate);
        GateState ended = one.releaseAll(gate);
        assertThat(ended.leaseMillis(17)).isZero();
        assertThat(one.restore(ended, NONE_SUSPENDED)).isSameAs(ended);
    }

    @Test
    void aNearCacheBeginsWhenEveryWriterKnows() {
        GateState gate = one.request(GATE, 17, 30);
        GateSnapshot belief = GateSnapshot.first(GATE, 1, at(0), at(10)).updatedWith(gate, 2, at(100), at(110));
        assertThat(belief.allowsNearHits(17, LEASE, at(1139))).isFalse();
        assertThat(belief.allowsNearHits(17, LEASE, at(1140))).isTrue();
        assertThat(belief.allowsNearHits(17, LEASE + 1, at(9999))).isFalse();
        assertThat(belief.allowsNearHits(18, LEASE, at(9999))).isFalse();

        GateSnapshot anew =
                belief.updatedWith(one.restore(one.request(gate, 17, 31), NONE_SUSPENDED), 3, at(2000), at(2010));
        assertThat(anew.allowsNearHits(17, LEASE, at(2011))).isFalse();
        assertThat(GateSnapshot.first(gate, 1, at(0), at(10)).allowsNearHits(17, LEASE, at(1040)))
                .isTrue();
    }

    @Test
    void aWriterWaitsForTheLongestWhileSomebodyMayKnowAnother() {
        GateState gate = one.request(GATE, 17, 30);
        GateSnapshot belief = GateSnapshot.first(gate, 1, at(0), at(10));
        assertThat(belief.nearWaitNanos(18, at(9999))).isZero();
        assertThat(belief.nearWaitNanos(17, at(1009))).isEqualTo(LONGEST);
        assertThat(belief.nearWaitNanos(17, at(1010))).isEqualTo(LEASE);

        GateSnapshot taken = belief.updatedWith(one.releaseAll(gate), 3, at(2000), at(2010));
        assertThat(taken.nearWaitNanos(17, at(3009))).isEqualTo(LONGEST);
        assertThat(taken.nearWaitNanos(17, at(3010))).isZero();
    }

    @Test
    void aSuspensionIsRequestedUntilTheGateShowsIt() {
        GateState gate = one.request(one.request(GATE, 17, 30), 18, 30);
        other.requestSuspension(17);
        assertThat(other.suspend(gate).leaseMillis(17)).isZero();

        GateState suspended = other.suspend(gate);
        assertThat(GateText.format(suspended)).isEqualTo("0:n1:aa near17:suspendedother4:0 near18:one2:30");
        assertThat(other.suspend(suspended)).isSameAs(suspended);
        assertThat(other.suspend(gate)).isSameAs(gate);
    }

    @Test
    void aSuspendedLeaseIsRestoredAfterThirtySeconds() {
        one.request(GATE, 17, 30);
        GateState suspended = GateText.parse("0:n1:aa near17:suspendedother4:0");
        GateSnapshot snapshot = GateSnapshot.first(suspended, 1, at(0), at(10));
        assertThat(snapshot.allowsNearHits(17, LEASE, at(2000))).isFalse();
        assertThat(snapshot.nearWaitNanos(17, at(1009))).isEqualTo(LONGEST);
        assertThat(snapshot.nearWaitNanos(17, at(1010))).isZero();

        assertThat(one.restore(suspended, id -> snapshot.isLeaseSuspended(id, at(30_009))))
                .isSameAs(suspended);
        assertThat(one.restore(suspended, id -> snapshot.isLeaseSuspended(id, at(30_010)))
                        .leaseMillis(17))
                .isEqualTo(30);
    }

    @Test
    void aReleasedLeaseIsNoSuspension() {
        GateState released = one.releaseAll(one.request(GATE, 17, 30));
        assertThat(GateSnapshot.first(released, 1, at(0), at(10)).isLeaseSuspended(17, at(20)))
                .isFalse();
    }

    @Test
    void aStoredSuspensionIsRead() throws IOException {
        String stored = Files.readString(Path.of("src/test/resources/stored/5d82b455/gate.txt"));
        GateSnapshot gate = GateSnapshot.first(GateText.parse(stored.strip()), 1, 0, 0);

        assertThat(gate.isLeaseSuspended(323, at(1))).isTrue();
        assertThat(stored).startsWith(GateText.format(gate.state()));
    }
}
