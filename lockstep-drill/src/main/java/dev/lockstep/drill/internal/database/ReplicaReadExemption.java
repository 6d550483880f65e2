package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.internal.database.CacheHistory.Read;
import dev.lockstep.drill.internal.database.CacheHistory.ReplicaLoad;
import dev.lockstep.drill.internal.database.CacheUnderTest.Promise;
import java.util.List;

/**
 * The one case in which a stale read is accepted because it loaded its row from a database replica: the cache is eventually consistent
 * ({@code SOON_EQUAL}), it counted the load as a replica load, and the pod could reach only that replica.
 */
record ReplicaReadExemption(List<PodFault> faults) {

    static final ReplicaReadExemption NONE = new ReplicaReadExemption(List.of());

    boolean covers(Read read, Promise promise) {

        // During a STALE_ADDRESS fault, the pod reaches only the former primary, which is now a replica.
        return promise == Promise.SINCE_NOTIFIED
                && read.replica() == ReplicaLoad.COUNTED
                && faults.stream()
                        .anyMatch(fault -> fault.kind() == DatabaseFault.STALE_ADDRESS
                                && fault.pod() == read.pod()
                                && fault.fromNanos() <= read.returnedNanos()
                                && read.invokedNanos() <= fault.healedNanos());
    }
}
