package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.internal.database.CacheHistory.Read;
import dev.lockstep.drill.internal.database.CacheHistory.Replica;
import dev.lockstep.drill.internal.database.CachedSubject.Promise;
import java.util.List;

/**
 * The two cases in which a read may get an old value because a replica of the database has answered its own load.
 *
 * <ul>
 *   <li>The cache is soon equal, it has counted the answer, and the pod's address led only to that replica.
 *   <li>The pod runs an older release, which is known to return such answers.
 * </ul>
 *
 * @param olderPod the pod that runs an older release; {@link #NO_POD} if none does
 */
record ReplicaExcuse(int olderPod, List<PodFault> faults) {
    static final int NO_POD = -1;
    static final ReplicaExcuse NONE = new ReplicaExcuse(NO_POD, List.of());

    boolean covers(Read read, Promise promise) {
        if (read.pod() == olderPod) {
            return read.fromReplica();
        }
        return promise == Promise.SINCE_NOTIFIED
                && read.replica() == Replica.COUNTED
                && faults.stream()
                        .anyMatch(fault -> fault.kind() == DatabaseFault.STALE_ADDRESS
                                && fault.pod() == read.pod()
                                && fault.fromNanos() <= read.returned()
                                && read.invoked() <= fault.healedNanos());
    }
}
