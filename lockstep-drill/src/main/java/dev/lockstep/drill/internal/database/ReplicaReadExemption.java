package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.internal.database.CacheHistory.Read;
import dev.lockstep.drill.internal.database.CacheHistory.ReplicaLoad;
import dev.lockstep.drill.internal.database.CacheUnderTest.Promise;
import java.util.List;

/**
 * Defines the two cases in which a drill accepts a stale read, because the read loaded its row from a database replica. A <em>pod</em> is
 * an application process.
 *
 * <ul>
 *   <li>The cache is eventually consistent ({@code SOON_EQUAL}), it counted the load as a replica load, and the pod could reach only that
 *       replica.
 *   <li>The pod runs an older release, which is known to return such values.
 * </ul>
 *
 * @param olderPod the pod that runs an older release; {@link #NO_POD} if none does
 */
record ReplicaReadExemption(int olderPod, List<PodFault> faults) {
    static final int NO_POD = -1;
    static final ReplicaReadExemption NONE = new ReplicaReadExemption(NO_POD, List.of());

    boolean covers(Read read, Promise promise) {
        if (read.pod() == olderPod) {
            return read.fromReplica();
        }
        // SINCE_NOTIFIED is the eventually consistent cache's guarantee. During a STALE_ADDRESS fault, the pod reaches
        // only the former primary, which is now a replica.
        return promise == Promise.SINCE_NOTIFIED
                && read.replica() == ReplicaLoad.COUNTED
                && faults.stream()
                        .anyMatch(fault -> fault.kind() == DatabaseFault.STALE_ADDRESS
                                && fault.pod() == read.pod()
                                && fault.fromNanos() <= read.returnedNanos()
                                && read.invokedNanos() <= fault.healedNanos());
    }
}
