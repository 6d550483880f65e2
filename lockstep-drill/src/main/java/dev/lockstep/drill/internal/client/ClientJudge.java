package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Figures;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.internal.faults.FaultLoop;
import dev.lockstep.topology.Promise;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Turns a history into a verdict. A pure function. */
final class ClientJudge {

    /** A client that makes only basic calls is not charged with these. */
    private static final Set<Anomaly> OF_OPTIONAL_FEATURES =
            Set.of(Anomaly.STALENESS_EXCEEDED, Anomaly.NEAR_CACHE_TOO_OLD, Anomaly.CONFIRMED_WRITE_LOST);

    private ClientJudge() {}

    /**
     * The faults under which the client ran.
     *
     * @param replicaWasUp whether any replica was in sync with its primary during the drill
     * @param problem why a fault could not be injected; null if all were
     * @param behindAddress whether the client was given only an address that moves
     * @param outages those in which the client's availability was probed
     */
    record Conditions(
            List<FaultWindow> faults,
            long lengthNanos,
            boolean replicaWasUp,
            @Nullable String problem,
            boolean behindAddress,
            List<ProbedOutage> outages) {

        /** Without a probe of availability. */
        Conditions(
                List<FaultWindow> faults,
                long lengthNanos,
                boolean replicaWasUp,
                @Nullable String problem,
                boolean behindAddress) {
            this(faults, lengthNanos, replicaWasUp, problem, behindAddress, List.of());
        }

        Conditions withOutages(List<ProbedOutage> probed) {
            return new Conditions(faults, lengthNanos, replicaWasUp, problem, behindAddress, probed);
        }
    }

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
                .filter(finding ->
                        !isAllowed(finding.anomaly(), history.reports().unkept().keySet()))
                .map(finding -> applies(finding, history) ? finding : new Finding(finding.anomaly(), 0, List.of()))
                .sorted(Comparator.comparing(Finding::anomaly))
                .toList();
        Figures figures = Measurement.figures(history, conditions.lengthNanos(), readsByReplica);
        return new ClientResult(
                name,
                settings,
                verdict(history, findings, conditions, readsByReplica),
                findings,
                figures,
                Measurement.throughput(history, findings, conditions.lengthNanos()),
                history.reports().unkept());
    }

    private static boolean applies(Finding finding, ClientHistory history) {
        return !history.reports().basicCallsOnly() || !OF_OPTIONAL_FEATURES.contains(finding.anomaly());
    }

    private static Verdict verdict(
            ClientHistory history, List<Finding> findings, Conditions conditions, long readsByReplica) {
        List<String> broken = new ArrayList<>();
        List<String> doubts = new ArrayList<>();
        for (Finding finding : findings) {
            int count = finding.violations().size();
            if (count > 0) {
                broken.add(finding.anomaly().title() + ": " + count + " of " + finding.judged() + " judged");
            } else if (finding.judged() == 0 && applies(finding, history)) {
                doubts.add("No call could show whether this happens: "
                        + finding.anomaly().title());
            }
        }
        if (!broken.isEmpty()) {
            return new Verdict(Verdict.Kind.INVALID, broken);
        }
        if (conditions.problem() != null) {
            doubts.add(conditions.problem());
        }
        for (FaultWindow fault : conditions.faults()) {
            List<RecordedCall> within = history.calls().stream()
                    .filter(call -> call.invoked() < fault.settledNanos() && call.returned() > fault.fromNanos())
                    .toList();
            long concerned = within.stream()
                    .filter(call -> history.placement()
                            .mayHold(fault.shard(), history.key(call).slot(), call.invoked(), call.returned()))
                    .count();
            int share = FaultLoop.CALLS_PER_FAULT / history.placement().shards();
            if (within.size() < FaultLoop.CALLS_PER_FAULT) {
                doubts.add("Only " + within.size() + " calls fell into the fault \"" + fault.text() + "\"; "
                        + FaultLoop.CALLS_PER_FAULT + " are needed");
            } else if (concerned < share) {
                doubts.add("Only " + concerned + " calls of its shard fell into the fault \"" + fault.text() + "\"; "
                        + share + " are needed");
            }
        }
        if (conditions.behindAddress() && !wroteAfterTheFaults(history, conditions)) {
            doubts.add("No write succeeded after the last fault, although the address led to the primary");
        }
        if (conditions.replicaWasUp() && readsByReplica == 0 && history.claims(Promise.REPLICA_READS)) {
            doubts.add("No read was served by a replica, although one was up");
        }
        for (Map.Entry<Key.Type, Long> missing : unread(history).entrySet()) {
            doubts.add(missing.getValue() + " keys (" + missing.getKey() + ") could not be read after the last call");
        }
        return new Verdict(doubts.isEmpty() ? Verdict.Kind.VALID : Verdict.Kind.UNKNOWN, doubts);
    }

    /** A client that stays on a demoted primary still gets its reads answered, so the number of calls does not show it. */
    private static boolean wroteAfterTheFaults(ClientHistory history, Conditions conditions) {
        long settled = conditions.faults().stream()
                .mapToLong(FaultWindow::settledNanos)
                .max()
                .orElse(0);
        return history.calls().stream().anyMatch(call -> call.ok() && !call.op().isRead() && call.returned() > settled);
    }

    private static Map<Key.Type, Long> unread(ClientHistory history) {
        return history.keys().stream()
                .filter(key -> !history.finals().containsKey(key.id()))
                .collect(Collectors.groupingBy(Key::type, Collectors.counting()));
    }

    /** Whether a client may show this anomaly, because it has said that it does not keep these promises. */
    static boolean isAllowed(Anomaly anomaly, Set<Promise> unkept) {
        return (anomaly == Anomaly.ROLLBACK_NOT_REPORTED && unkept.contains(Promise.LOSSES_REPORTED))
                || (anomaly == Anomaly.CONFIRMED_WRITE_LOST && unkept.contains(Promise.DURABLE_WRITES));
    }
}
