package dev.lockstep.drill.internal.client;

import dev.lockstep.topology.Promise;
import java.io.Serializable;
import java.util.List;
import java.util.Map;

/**
 * What a client reported besides the replies to its calls.
 *
 * @param sessions the rollbacks that it reported to its sessions
 * @param lost how many acknowledged writes it reported as lost, by key name
 * @param emptied its reports that a shard may have lost even what all its replicas held
 * @param unconfirmed whether it reports durable writes that too few replicas hold
 * @param unkept the promises that it declined at its start, each with its reason
 * @param basicCallsOnly whether it used no staleness bound, near cache or durable write, whatever the workload asked for
 */
record ClientReports(
        List<ReportedRollback> sessions,
        Map<String, Long> lost,
        List<Emptied> emptied,
        boolean unconfirmed,
        Map<Promise, String> unkept,
        boolean basicCallsOnly)
        implements Serializable {

    /** Of a client that reports nothing, but is judged on every feature. */
    static final ClientReports NONE = new ClientReports(List.of(), Map.of(), List.of(), false, Map.of());

    record Emptied(long at, int shard) implements Serializable {}

    /** Of a client that uses all features. */
    ClientReports(
            List<ReportedRollback> sessions,
            Map<String, Long> lost,
            List<Emptied> emptied,
            boolean unconfirmed,
            Map<Promise, String> unkept) {
        this(sessions, lost, emptied, unconfirmed, unkept, false);
    }

    ClientReports {
        sessions = List.copyOf(sessions);
        lost = Map.copyOf(lost);
        emptied = List.copyOf(emptied);
        unkept = Map.copyOf(unkept);
    }
}
