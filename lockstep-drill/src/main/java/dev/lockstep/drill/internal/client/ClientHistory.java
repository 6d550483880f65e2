package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.internal.faults.FaultTable;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import dev.lockstep.drill.internal.faults.PrimaryChange;
import dev.lockstep.drill.internal.faults.SlotPlacement;
import dev.lockstep.topology.Promise;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * All calls of one client in a drill with their outcomes, and what happened to the servers meanwhile. Immutable.
 *
 * <p>Holds about 70 bytes per call.
 *
 * @param calls in invocation order
 * @param reports the losses and rollbacks (losses of data that a session had seen) that the client reported
 * @param finalValues the primary's contents after the last call, by key id: one number for a string or a counter, every element for a list;
 *     keys that could not be read are absent
 * @param placement which shard owned which slot over time
 */
record ClientHistory(
        List<Key> keys,
        List<RecordedCall> calls,
        ClientReports reports,
        List<PrimaryChange> primaryChanges,
        Map<Integer, long[]> finalValues,
        SlotPlacement placement,
        ApplicationPauses pauses) {

    ClientHistory {
        keys = List.copyOf(keys);
        calls = sorted(calls, Comparator.comparingLong(RecordedCall::invokedNanos));
        primaryChanges = sorted(primaryChanges, Comparator.comparingLong(PrimaryChange::latestNanos));
        finalValues = Map.copyOf(finalValues);
    }

    /** A read that the client rejected because of a rollback counts as a rollback report for every shard that may have owned its key. */
    private List<ReportedRollback> rollbacksReportedBy(RecordedCall read) {
        return IntStream.range(0, placement.shardCount())
                .filter(shard -> mayOwn(shard, read, read.returnedNanos()))
                .mapToObj(shard ->
                        new ReportedRollback(read.returnedNanos(), read.actor().session(), shard))
                .toList();
    }

    private static <T> List<T> sorted(List<T> list, Comparator<T> order) {
        return list.stream().sorted(order).toList();
    }

    Key key(RecordedCall call) {
        return keys.get(call.key());
    }

    /** Whether the shard may have owned the call's key at some time from the call's start until {@code untilNanos}. */
    boolean mayOwn(int shard, RecordedCall call, long untilNanos) {
        return placement.mayOwn(shard, key(call).slot(), call.invokedNanos(), untilNanos);
    }

    /** Whether no other shard can have owned the call's key from the call's start until {@code untilNanos}. */
    boolean certainlyOwns(int shard, RecordedCall call, long untilNanos) {
        return placement.certainlyOwns(shard, key(call).slot(), call.invokedNanos(), untilNanos);
    }

    List<RecordedCall> callsByReturn() {
        return sorted(calls, Comparator.comparingLong(RecordedCall::returnedNanos));
    }

    /** The reported rollbacks in time order, including those that a refused read reported. */
    List<ReportedRollback> rollbacks() {
        List<ReportedRollback> all = new ArrayList<>(reports.rollbacks());
        for (RecordedCall call : calls) {
            if (call.op().isSessionRead() && call.outcome().kind() == CallOutcome.Kind.ROLLED_BACK) {
                all.addAll(rollbacksReportedBy(call));
            }
        }
        return sorted(all, Comparator.comparingLong(ReportedRollback::atNanos));
    }

    /** How many acknowledged writes to a key the client has reported as lost. */
    long reportedLossCount(Key key) {
        return reports.lostWritesByKey().getOrDefault(key.name(), 0L);
    }

    boolean guarantees(Promise promise) {
        return !reports.unsupportedPromises().containsKey(promise);
    }

    /** Whether the client reported, after this write began, that the write's shard may have lost even fully replicated data. */
    boolean wasShardReportedEmptied(RecordedCall write) {
        return reports.emptiedShards().stream()
                .anyMatch(notice -> write.invokedNanos() <= notice.at() && mayOwn(notice.shard(), write, notice.at()));
    }

    /** Whether the fault emptied a shard that may have held the write's key, after the write had begun. */
    boolean mayBeEmptiedBy(FaultWindow fault, RecordedCall write) {
        return FaultTable.of(fault.kind()).has(Trait.MAY_LOSE_CONFIRMED_WRITES)
                && write.invokedNanos() <= fault.settledNanos()
                && placement.mayOwn(fault.shard(), key(write).slot(), fault.fromNanos(), fault.settledNanos());
    }
}
