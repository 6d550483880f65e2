package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Figures;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.internal.faults.FaultLoop;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.internal.Plural;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Derives the verdict for one Redis client from the calls that a drill has recorded: INVALID if there is a violation, UNKNOWN if there is
 * too little evidence, and VALID otherwise. A pure function.
 */
final class ClientJudge {

    /** These do not apply to a client that uses no staleness bounds, near caches or durable writes. */
    private static final Set<Anomaly> OPTIONAL_FEATURE_ANOMALIES =
            Set.of(Anomaly.STALENESS_EXCEEDED, Anomaly.NEAR_CACHE_TOO_OLD, Anomaly.CONFIRMED_WRITE_LOST);

    private ClientJudge() {}

    /**
     * The conditions under which the client ran.
     *
     * @param replicaWasUp whether any replica was in sync with its primary during the drill
     * @param injectionFailure why a fault could not be injected; null if all were
     * @param behindEndpoint whether the client knew only one endpoint, which follows the primary
     * @param outages the outages in which the client's availability was probed
     */
    record Conditions(
            List<FaultWindow> faults,
            long lengthNanos,
            boolean replicaWasUp,
            @Nullable String injectionFailure,
            boolean behindEndpoint,
            List<ProbedOutage> outages) {}

    /**
     * Judges one client.
     *
     * @param readsByReplica reads that a replica answered; -1 if they were not counted
     */
    static ClientResult judge(
            String name, List<String> settings, ClientHistory history, Conditions conditions, long readsByReplica) {
        List<Finding> findings = Stream.concat(
                        Checker.all(conditions.faults()).stream().flatMap(checker -> checker.check(history).stream()),
                        AvailabilityChecker.check(conditions.outages(), conditions.faults()).stream())
                .filter(finding -> !isAllowed(
                        finding.anomaly(),
                        history.reports().unsupportedPromises().keySet()))
                .map(finding -> applies(finding, history) ? finding : new Finding(finding.anomaly(), 0, List.of()))
                .sorted(Comparator.comparing(Finding::anomaly))
                .toList();
        Figures figures = ClientStatistics.figures(history, conditions.lengthNanos(), readsByReplica);
        return new ClientResult(
                name,
                settings,
                verdict(history, findings, conditions, readsByReplica),
                findings,
                figures,
                ClientStatistics.throughput(history, findings, conditions.lengthNanos()),
                history.reports().unsupportedPromises());
    }

    private static boolean applies(Finding finding, ClientHistory history) {
        return !history.reports().basicCallsOnly() || !OPTIONAL_FEATURE_ANOMALIES.contains(finding.anomaly());
    }

    /**
     * Any violation gives INVALID. Otherwise, collects every reason why the evidence is insufficient; with no such reason, the verdict is
     * VALID.
     */
    private static Verdict verdict(
            ClientHistory history, List<Finding> findings, Conditions conditions, long readsByReplica) {
        List<String> invalidReasons = new ArrayList<>();
        List<String> inconclusiveReasons = new ArrayList<>();
        for (Finding finding : findings) {
            int count = finding.violations().size();
            if (count > 0) {
                invalidReasons.add(finding.anomaly().title() + ": " + count + " of " + finding.judged() + " checked");
            } else if (finding.judged() == 0 && applies(finding, history)) {
                inconclusiveReasons.add("Cannot check for \""
                        + finding.anomaly().title() + "\": the workload included no relevant calls");
            }
        }
        if (!invalidReasons.isEmpty()) {
            return new Verdict(Verdict.Kind.INVALID, invalidReasons);
        }
        if (conditions.injectionFailure() != null) {
            inconclusiveReasons.add(conditions.injectionFailure());
        }
        // Each fault needs enough calls between its start and the recovery (settledNanos), both in total and on the
        // affected shard.
        for (FaultWindow fault : conditions.faults()) {
            List<RecordedCall> callsDuringFault = history.calls().stream()
                    .filter(call ->
                            call.invokedNanos() < fault.settledNanos() && call.returnedNanos() > fault.fromNanos())
                    .toList();
            long callsToShard = callsDuringFault.stream()
                    .filter(call -> history.mayOwn(fault.shard(), call, call.returnedNanos()))
                    .count();
            int minCallsToShard =
                    FaultLoop.MIN_CALLS_PER_FAULT / history.placement().shardCount();
            if (callsDuringFault.size() < FaultLoop.MIN_CALLS_PER_FAULT) {
                inconclusiveReasons.add("Too few calls during the fault \"" + fault.text() + "\" ("
                        + callsDuringFault.size() + " of the required " + FaultLoop.MIN_CALLS_PER_FAULT + ")");
            } else if (callsToShard < minCallsToShard) {
                inconclusiveReasons.add("Too few calls to the affected shard during the fault \"" + fault.text()
                        + "\" (" + callsToShard + " of the required " + minCallsToShard + ")");
            }
        }
        if (conditions.behindEndpoint() && !wroteAfterTheFaults(history, conditions)) {
            inconclusiveReasons.add(
                    "No write succeeded after the last fault, although the endpoint pointed to the primary");
        }
        if (conditions.replicaWasUp() && readsByReplica == 0 && history.guarantees(Promise.REPLICA_READS)) {
            inconclusiveReasons.add("Cannot check replica reads: no read was served by a replica, although one was up");
        }
        for (Map.Entry<Key.Type, Long> missing : countUnreadableKeys(history).entrySet()) {
            String noun = switch (missing.getKey()) {
                case REGISTER -> "string key";
                case COUNTER -> "counter";
                case LIST -> "list";
            };
            inconclusiveReasons.add(Plural.of(missing.getValue(), noun) + " could not be read for the final check");
        }
        return new Verdict(
                inconclusiveReasons.isEmpty() ? Verdict.Kind.VALID : Verdict.Kind.UNKNOWN, inconclusiveReasons);
    }

    /**
     * Whether a write succeeded after recovery from the last fault. Only a write shows that the client found the new primary, because a
     * demoted primary still serves reads.
     */
    private static boolean wroteAfterTheFaults(ClientHistory history, Conditions conditions) {
        long lastRecoveryNanos = conditions.faults().stream()
                .mapToLong(FaultWindow::settledNanos)
                .max()
                .orElse(0);
        return history.calls().stream()
                .anyMatch(call -> call.ok() && !call.op().isRead() && call.returnedNanos() > lastRecoveryNanos);
    }

    private static Map<Key.Type, Long> countUnreadableKeys(ClientHistory history) {
        return history.keys().stream()
                .filter(key -> !history.finalValues().containsKey(key.id()))
                .collect(Collectors.groupingBy(Key::type, Collectors.counting()));
    }

    /** Whether the anomaly is permitted, because the client declared the corresponding guarantee unsupported. */
    static boolean isAllowed(Anomaly anomaly, Set<Promise> unsupported) {
        return (anomaly == Anomaly.ROLLBACK_NOT_REPORTED && unsupported.contains(Promise.LOSSES_REPORTED))
                || (anomaly == Anomaly.CONFIRMED_WRITE_LOST && unsupported.contains(Promise.DURABLE_WRITES));
    }
}
