package dev.lockstep.readthrough;

import java.time.Duration;

/**
 * What the gate says of the near caches in front of a cache: for how long they may show what was deleted in Redis.
 *
 * <p>So long a writer waits between the deletion and his commit. Others may have other settings than his process, so the settings
 * do not tell him, but the gate does. As with its numbers, each change has a new one:
 *
 * <ul>
 *   <li>A near cache shows nothing before this process has known the lease for {@link Belief#LASTS} and the lease itself. So a writer
 *       who did not know it had deleted the key a whole lease ago, and the near cache has heard of that.
 *   <li>A writer who has known it for less than {@link Belief#LASTS} waits for {@link #LONGEST}: somebody may still believe in the one
 *       before it.
 * </ul>
 *
 * @param cache the lock of the cache; those that share one share its lease
 * @param number random, and given only once
 * @param millis 0 if nobody has a near cache any more
 */
record Lease(int cache, String number, int millis) {

    static final Duration LONGEST = Duration.ofMillis(50);

    static final String PREFIX = "near";

    /**
     * Not of a cache: while the gate has it, no process of the first release uses the gate, so that {@linkplain KeyText#renamed renamed}
     * keys may be kept. Such a process removes all leases when it starts on these tables.
     */
    static final Lease NO_FIRST_RELEASE = new Lease(9998, "2", 0);

    /** The text in the gate: {@code near17:NUMBER:50}. */
    String text() {
        return PREFIX + cache + ":" + number + ":" + millis;
    }
}
