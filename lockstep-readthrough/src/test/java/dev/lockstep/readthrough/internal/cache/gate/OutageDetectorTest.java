package dev.lockstep.readthrough.internal.cache.gate;

import static java.util.concurrent.TimeUnit.MINUTES;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.cache.jdbc.GateRow;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.StaleIfError;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class OutageDetectorTest {

    private static final StaleIfError POLICY = new StaleIfError(MINUTES.toNanos(60));

    private final AtomicLong nanos = new AtomicLong();
    private final AtomicInteger probes = new AtomicInteger();

    @Test
    void anOutageLastsWhileThePoolMayStillBeReconnecting() throws DatabaseException {
        GateSnapshots snapshots = new GateSnapshots(nanos::get);
        snapshots.update(new GateRow(1, GateState.INITIAL, true), nanos.incrementAndGet());
        // Only the first probe fails.
        try (OutageDetector detector = new OutageDetector(snapshots, () -> probes.incrementAndGet() > 1, nanos::get)) {
            for (int count = 1; count <= 3; count++) {
                int expected = count;
                nanos.addAndGet(SECONDS.toNanos(2));
                await().until(() -> probes.get() >= expected);
                assertThat(detector.snapshotDuringOutage(POLICY)).isNotNull();
            }

            nanos.addAndGet(SECONDS.toNanos(10));
            await().until(() -> detector.snapshotDuringOutage(POLICY) == null);
        }
    }
}
