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
 *
 * @param calls in the order of their invocation
 * @param finals by key id what the primary of its shard held after the last call: one number for a register or a counter, every element
 *     for a list; keys that could not be read are absent
 * @param placement where the keys were
 */
record ClientHistory(
        List<Key> keys,
        List<RecordedCall> calls,
        ClientReports reports,
        List<PrimaryChange> changes,
        Map<Integer, long[]> finals,
        Placement placement,
        ApplicationPauses pauses) {

    ClientHistory {
        keys = List.copyOf(keys);
        calls = sorted(calls, Comparator.comparingLong(RecordedCall::invoked));
        changes = sorted(changes, Comparator.comparingLong(PrimaryChange::after));
        finals = Map.copyOf(finals);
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

    Key key(RecordedCall call) {
        return keys.get(call.key());
    }

    List<RecordedCall> callsByReturn() {
        return sorted(calls, Comparator.comparingLong(RecordedCall::returned));
    }

    /** The reported rollbacks in time order, including those that a refused read reported. */
    List<ReportedRollback> rollbacks() {
        List<ReportedRollback> all = new ArrayList<>(reports.sessions());
        for (RecordedCall call : calls) {
            if (call.op().isSessionRead() && call.outcome().kind() == CallOutcome.Kind.ROLLED_BACK) {
                all.addAll(reportedBy(call));
            }
        }
        return sorted(all, Comparator.comparingLong(ReportedRollback::at));
    }

    /** How many acknowledged writes to a key the client has reported as lost. */
    long reportedLost(Key key) {
        return reports.lost().getOrDefault(key.name(), 0L);
    }

    boolean claims(Promise promise) {
        return !reports.unkept().containsKey(promise);
    }

    /** Whether the client reported, after this write began, that the write's shard may have lost even fully replicated data. */
    boolean reportedEmptied(RecordedCall write) {
        return reports.emptied().stream()
                .anyMatch(notice -> write.invoked() <= notice.at()
                        && placement.mayHold(notice.shard(), key(write).slot(), write.invoked(), notice.at()));
    }

    /** Whether the fault emptied a shard that may have held the write's key, after the write had begun. */
    boolean mayBeEmptiedBy(FaultWindow fault, RecordedCall write) {
        return FaultTable.of(fault.kind()).has(Trait.EXCUSES_LOSS)
                && write.invoked() <= fault.settledNanos()
                && placement.mayHold(fault.shard(), key(write).slot(), fault.fromNanos(), fault.settledNanos());
    }
}
