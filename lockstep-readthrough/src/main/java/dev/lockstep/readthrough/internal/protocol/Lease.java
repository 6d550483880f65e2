package dev.lockstep.readthrough.internal.protocol;

import dev.lockstep.readthrough.internal.format.KeyText;
import java.time.Duration;

/**
 * What the gate says of the near caches in front of a cache: for how long they may return what was deleted in Redis.
 *
 * <p>A writer waits this long between the deletion and its commit. Other processes may have other settings, so the writer takes the
 * time from the gate. Each change of a lease has a new number:
 *
 * <ul>
 *   <li>A near cache returns nothing until its process has known the lease for {@link KnownGate#LASTS} plus the lease itself. So a writer
 *       that did not know it deleted the key a whole lease ago, and the invalidation has arrived.
 *   <li>A writer that has known it for less than {@link KnownGate#LASTS} waits for {@link #LONGEST}: another process may still trust the
 *       previous lease.
 * </ul>
 *
 * @param cache the lock of the cache; those that share one share its lease
 * @param number random, and given only once
 * @param millis 0 if nobody has a near cache any more
 */
public record Lease(int cache, String number, int millis) {

    public static final Duration LONGEST = Duration.ofMillis(50);

    public static final String PREFIX = "near";

    /**
     * A marker in the form of a lease: while the gate has it, no process of the first release uses the gate, so that
     * {@linkplain KeyText#renamed renamed} keys may be kept. Such a process removes all leases when it starts on these tables.
     */
    public static final Lease NO_FIRST_RELEASE = new Lease(9998, "2", 0);

    /** The text in the gate: {@code near17:NUMBER:50}. */
    public String text() {
        return PREFIX + cache + ":" + number + ":" + millis;
    }
}
