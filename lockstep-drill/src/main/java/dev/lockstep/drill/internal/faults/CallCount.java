package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.Figures;
import java.io.Serializable;

/**
 * How many calls one client or cache has made until some moment.
 *
 * @param unconfirmed how many of the failed calls are writes as in {@link Figures#unconfirmed}
 */
public record CallCount(String client, long ok, long failed, long unconfirmed) implements Serializable {

    static final CallCount NONE = new CallCount("", 0, 0, 0);

    /** What the client has done in the given time since an earlier count. */
    DrillListener.Calls since(CallCount before, long nanos) {
        return new DrillListener.Calls(
                client,
                (ok - before.ok) * 1_000_000_000 / Math.max(1, nanos),
                failed - before.failed,
                unconfirmed - before.unconfirmed);
    }
}
