package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.DrillListener;
import java.io.Serializable;
import java.util.Map;

/**
 * A snapshot of the call counters of one client or cache in a drill.
 *
 * @param unconfirmed how many of the failed calls were durable writes that were executed, but that too few replicas confirmed in time
 * @param atNanos a time just before the snapshot, on the drill's clock
 * @param bySlot all calls that have ended, by the slot of their key
 */
public record CallCount(String client, long ok, long failed, long unconfirmed, long atNanos, Map<Integer, Long> bySlot)
        implements Serializable {

    static final CallCount NONE = new CallCount("", 0, 0, 0);

    /** For a workload that does not count by slot. */
    public CallCount(String client, long ok, long failed, long unconfirmed) {
        this(client, ok, failed, unconfirmed, 0, Map.of());
    }

    /** What the client has done in the given time since an earlier count. */
    DrillListener.Calls since(CallCount before, long elapsedNanos) {
        return new DrillListener.Calls(
                client,
                (ok - before.ok) * 1_000_000_000 / Math.max(1, elapsedNanos),
                failed - before.failed,
                unconfirmed - before.unconfirmed);
    }
}
