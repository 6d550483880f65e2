package dev.lockstep.sync.internal.verify.scan;

import java.util.List;

/** One step through which the keys of a scan go. */
public interface BatchCheck {

    /** Returns the keys that need the next step, in their order. */
    List<byte[]> failing(List<byte[]> names) throws InterruptedException;
}
