package dev.lockstep.drill.internal.client;

import dev.lockstep.topology.Promise;
import java.io.Serializable;
import java.util.List;
import java.util.Map;

/**
 * The data losses that a client reported during a drill, and the guarantees that it supports.
 *
 * @param rollbacks the rollbacks (losses of data that a session had seen) that it reported to its sessions
 * @param lostWritesByKey the number of acknowledged writes that it reported as lost, by key name
 * @param emptiedShards its reports that a shard may have lost even fully replicated data
 * @param reportsUnconfirmed whether it reports durable writes that too few replicas hold
 * @param unsupportedPromises the guarantees that it declared unsupported at startup, each with its reason
 * @param basicCallsOnly whether it used no staleness bound, near cache or durable write, whatever the workload requested
 */
record ClientReports(
        List<ReportedRollback> rollbacks,
        Map<String, Long> lostWritesByKey,
        List<ShardEmptied> emptiedShards,
        boolean reportsUnconfirmed,
        Map<Promise, String> unsupportedPromises,
        boolean basicCallsOnly)
        implements Serializable {

    /** For a client that reports nothing, but is checked on every feature. */
    static final ClientReports NONE = new ClientReports(List.of(), Map.of(), List.of(), false, Map.of(), false);

    /** A report that a shard may have lost fully replicated data; {@code at} is in nanoseconds since the drill began. */
    record ShardEmptied(long at, int shard) implements Serializable {}

    ClientReports {
        rollbacks = List.copyOf(rollbacks);
        lostWritesByKey = Map.copyOf(lostWritesByKey);
        emptiedShards = List.copyOf(emptiedShards);
        unsupportedPromises = Map.copyOf(unsupportedPromises);
    }
}
