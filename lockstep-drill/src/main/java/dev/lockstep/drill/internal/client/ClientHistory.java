package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.internal.faults.FaultTable;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import dev.lockstep.drill.internal.faults.Placement;
import dev.lockstep.drill.internal.faults.PrimaryChange;
import dev.lockstep.topology.Promise;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * All calls of one client with their outcomes, and what happened to the servers meanwhile. Immutable.
 *
 * <p>Holds about 70 bytes per call.
 */
final class ClientHistory {
    private final List<Key> keys;
    private final List<RecordedCall> calls;
    private final List<ReportedRollback> rollbacks;
    private final Map<String, Long> lost;
    private final List<ClientReports.Emptied> emptied;
    private final boolean reportsUnconfirmed;
    private final Map<Promise, String> unkept;
    private final List<PrimaryChange> changes;
    private final Map<Integer, long[]> finals;
    private final Placement placement;
    private final ApplicationPauses pauses;

    /** For an application that was never frozen. */
    ClientHistory(
            List<Key> keys,
            List<RecordedCall> calls,
            ClientReports reports,
            List<PrimaryChange> changes,
            Map<Integer, long[]> finals,
            Placement placement) {
        this(keys, calls, reports, changes, finals, placement, ApplicationPauses.NONE);
    }

    /**
     * @param finals by key id what the primary of its shard held after the last call: one number for a register or a counter, every
     *     element for a list; keys that could not be read are absent
     */
    ClientHistory(
            List<Key> keys,
            List<RecordedCall> calls,
            ClientReports reports,
            List<PrimaryChange> changes,
            Map<Integer, long[]> finals,
            Placement placement,
            ApplicationPauses pauses) {
        this.pauses = pauses;
        this.keys = List.copyOf(keys);
        this.calls = sorted(calls, Comparator.comparingLong(RecordedCall::invoked));
        this.placement = placement;
        List<ReportedRollback> all = new ArrayList<>(reports.sessions());
        for (RecordedCall call : calls) {
            if (call.op().isSessionRead() && call.outcome().kind() == CallOutcome.Kind.ROLLED_BACK) {
                all.addAll(reportedBy(call));
            }
        }
        this.lost = reports.lost();
        this.emptied = reports.emptied();
        this.reportsUnconfirmed = reports.unconfirmed();
        this.unkept = reports.unkept();
        this.rollbacks = sorted(all, Comparator.comparingLong(ReportedRollback::at));
        this.changes = sorted(changes, Comparator.comparingLong(PrimaryChange::after));
        this.finals = Map.copyOf(finals);
    }

    /** A refused read reports a rollback for every shard that may have its key. */
    private List<ReportedRollback> reportedBy(RecordedCall read) {
        return IntStream.range(0, placement.shards())
                .filter(shard -> placement.mayHold(shard, key(read).slot(), read.invoked(), read.returned()))
                .mapToObj(shard ->
                        new ReportedRollback(read.returned(), read.actor().session(), shard))
                .toList();
    }

    private static <T> List<T> sorted(List<T> list, Comparator<T> order) {
        return list.stream().sorted(order).toList();
    }

    List<Key> keys() {
        return keys;
    }

    Key key(RecordedCall call) {
        return keys.get(call.key());
    }

    /** In the order of their invocation. */
    List<RecordedCall> calls() {
        return calls;
    }

    List<RecordedCall> callsByReturn() {
        return sorted(calls, Comparator.comparingLong(RecordedCall::returned));
    }

    /** The reported rollbacks in time order, including those that a refused read reported. */
    List<ReportedRollback> rollbacks() {
        return rollbacks;
    }

    /** How many acknowledged writes to a key the client has reported as lost. */
    long reportedLost(Key key) {
        return lost.getOrDefault(key.name(), 0L);
    }

    /** The promises that the client declined at its start, each with its reason. */
    Map<Promise, String> unkept() {
        return unkept;
    }

    boolean claims(Promise promise) {
        return !unkept.containsKey(promise);
    }

    /** Whether the client reports durable writes that too few replicas hold. */
    boolean reportsUnconfirmed() {
        return reportsUnconfirmed;
    }

    /** Whether the client reported, after this write began, that the write's shard may have lost even fully replicated data. */
    boolean reportedEmptied(RecordedCall write) {
        return emptied.stream()
                .anyMatch(notice -> write.invoked() <= notice.at()
                        && placement.mayHold(notice.shard(), key(write).slot(), write.invoked(), notice.at()));
    }

    List<PrimaryChange> changes() {
        return changes;
    }

    Map<Integer, long[]> finals() {
        return finals;
    }

    ApplicationPauses pauses() {
        return pauses;
    }

    /** Where the keys were. */
    Placement placement() {
        return placement;
    }

    /** Whether the fault emptied a shard that may have held the write's key, after the write had begun. */
    boolean mayBeEmptiedBy(FaultWindow fault, RecordedCall write) {
        return FaultTable.of(fault.kind()).has(Trait.EXCUSES_LOSS)
                && write.invoked() <= fault.settledNanos()
                && placement.mayHold(fault.shard(), key(write).slot(), fault.fromNanos(), fault.settledNanos());
    }
}
