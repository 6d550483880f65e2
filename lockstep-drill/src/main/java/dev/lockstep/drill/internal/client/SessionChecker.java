package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.topology.Promise;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Checks read-your-writes and monotonic reads for each client session, in the calls that a drill has recorded.
 *
 * <p>Every key has one writer, which writes increasing numbers. The highest number that a session has written or read is its <em>floor</em>
 * for that key: after seeing 7, it must not read 6. The check makes one pass in time order. A floor applies only to reads that began after
 * the call that set it had returned.
 *
 * <p>If a failover loses data that a session has seen, the client must report a <em>rollback</em> to that session. The report clears the
 * session's floors on that shard.
 *
 * <p>A client may declare that it cannot report losses, or cannot keep a delayed write from overwriting a newer value. A read may then miss
 * values that were lost or overwritten in that way, but no other values.
 */
final class SessionChecker implements Checker {

    @Override
    public List<Finding> check(ClientHistory history) {
        Pass pass = new Pass(history);
        long checkedCount = 0;
        for (RecordedCall read : history.calls()) {
            // FOREIGN marks a value that the workload cannot have written, so it has no place in the order.
            if (read.op().isSessionRead() && read.ok() && read.value() != RecordedCall.FOREIGN) {
                checkedCount++;
                pass.check(read);
            }
        }
        List<Finding> findings = new ArrayList<>();
        for (Anomaly anomaly :
                List.of(Anomaly.OWN_WRITE_NOT_READ, Anomaly.READ_WENT_BACK, Anomaly.ROLLBACK_NOT_REPORTED)) {
            findings.add(new Finding(
                    anomaly,
                    checkedCount,
                    pass.violations.stream().filter(v -> v.anomaly() == anomaly).toList()));
        }
        return findings;
    }

    private record SessionKey(int session, int key) {}

    private record SessionShard(int session, int shard) {}

    /** The calls with the highest value that a session has written to one key, and has read from it. */
    private static final class Floor {
        @Nullable
        RecordedCall newestWrite;

        @Nullable
        RecordedCall newestRead;

        /**
         * All of the session's reads and writes of the key. Filled only if the client's guarantees allow some of them to be undone without
         * a report.
         */
        final List<RecordedCall> allCalls = new ArrayList<>();

        long earliestInvokedNanos() {
            return Math.min(
                    newestWrite == null ? Long.MAX_VALUE : newestWrite.invokedNanos(),
                    newestRead == null ? Long.MAX_VALUE : newestRead.invokedNanos());
        }
    }

    private static final class Pass {
        private final ClientHistory history;
        private final LossWindows lossWindows;
        private final LateWrites lateWrites;

        private final boolean reportsLosses;
        private final Deque<RecordedCall> laterReturns;
        private final Deque<ReportedRollback> laterRollbacks;
        private final Map<SessionKey, Floor> floors = new HashMap<>();
        private final Map<SessionShard, Long> lastRollbackNanos = new HashMap<>();
        private final List<Violation> violations = new ArrayList<>();

        Pass(ClientHistory history) {
            this.history = history;
            this.lossWindows = new LossWindows(history);
            this.lateWrites = new LateWrites(history);
            this.reportsLosses = history.guarantees(Promise.LOSSES_REPORTED);
            this.laterReturns = new ArrayDeque<>(history.callsByReturn());
            this.laterRollbacks = new ArrayDeque<>(history.rollbacks());
        }

        void check(RecordedCall read) {
            advanceTo(read.invokedNanos());
            Floor floor = floors.get(new SessionKey(read.actor().session(), read.key()));
            if (floor == null || isRollbackReportedDuring(read, floor)) {
                return;
            }
            // Find an earlier call with a higher value than this read returned. The session's own write takes
            // precedence over a read.
            RecordedCall missed = floor.newestWrite != null && read.value() < floor.newestWrite.value()
                    ? floor.newestWrite
                    : floor.newestRead;
            if (missed == null || read.value() >= missed.value()) {
                return;
            }
            // If the read is allowed to miss that call, look for the highest value that it is not allowed to miss.
            if (mayMiss(read, missed)) {
                missed = floor.allCalls.stream()
                        .filter(seen -> read.value() < seen.value() && !mayMiss(read, seen))
                        .max(Comparator.comparingLong(RecordedCall::value))
                        .orElse(null);
            }
            if (missed != null && missed.op() == Op.WRITE) {
                addViolation(read, missed, Anomaly.OWN_WRITE_NOT_READ, "had written");
            } else if (missed != null) {
                addViolation(read, missed, Anomaly.READ_WENT_BACK, "had read");
            }
        }

        /** Whether the client's guarantees allow this read to miss what an earlier call saw. */
        private boolean mayMiss(RecordedCall read, RecordedCall seen) {
            if (lateWrites.mayReplace(read.value(), seen)) {
                return true;
            }
            int slot = history.key(read).slot();
            // A near cache may keep serving a value for its lease time, so the server may have had the value that much
            // earlier.
            long earliestNanos =
                    seen.returnedNanos() - (seen.op() == Op.READ_NEAR ? LockstepAdapter.NEAR_CACHE_LEASE.toNanos() : 0);
            return !reportsLosses
                    && (lossWindows.mayBeLost(slot, seen.returnedNanos(), read.returnedNanos())
                            || lossWindows.mayBeLost(slot, earliestNanos, read.returnedNanos()));
        }

        /**
         * Records a violation, as an unreported rollback if a failover may have lost the value. Ignores a loss in an interrupted slot move,
         * which no client can detect.
         */
        private void addViolation(RecordedCall read, RecordedCall missed, Anomaly anomaly, String verb) {
            int slot = history.key(read).slot();
            if (lossWindows.mayBeLostInSlotMove(slot, missed.returnedNanos(), read.returnedNanos())) {
                return;
            }
            boolean rolledBack = lossWindows.mayBeLost(slot, missed.returnedNanos(), read.returnedNanos());
            violations.add(new Violation(
                    rolledBack ? Anomaly.ROLLBACK_NOT_REPORTED : anomaly,
                    read.returnedNanos(),
                    read.describe(history.key(read)) + ", although "
                            + missed.actor().label() + " " + verb + " "
                            + missed.value() + " at " + Formats.timestamp(missed.returnedNanos())
                            + (rolledBack ? "; a failover lost that value, and the client did not report it" : "")));
        }

        /**
         * Replays the history up to the given time: reported rollbacks remove the floors that they affect, and completed calls raise
         * floors.
         */
        private void advanceTo(long nowNanos) {
            while (!laterRollbacks.isEmpty() && laterRollbacks.getFirst().atNanos() <= nowNanos) {
                ReportedRollback rollback = laterRollbacks.removeFirst();
                lastRollbackNanos.put(new SessionShard(rollback.session(), rollback.shard()), rollback.atNanos());
                floors.entrySet()
                        .removeIf(entry -> entry.getKey().session == rollback.session()
                                && affectsKey(
                                        rollback,
                                        history.keys().get(entry.getKey().key),
                                        entry.getValue(),
                                        rollback.atNanos()));
            }
            while (!laterReturns.isEmpty() && laterReturns.getFirst().returnedNanos() < nowNanos) {
                raiseFloor(laterReturns.removeFirst());
            }
        }

        private void raiseFloor(RecordedCall call) {
            boolean isWrite = call.op() == Op.WRITE;
            if (!call.ok() || !(isWrite || call.op().isSessionRead())) {
                return;
            }
            int session = call.actor().session();
            for (int shard = 0; shard < history.placement().shardCount(); shard++) {
                Long reportedAtNanos = lastRollbackNanos.get(new SessionShard(session, shard));
                if (reportedAtNanos != null
                        && call.invokedNanos() <= reportedAtNanos
                        && history.mayOwn(shard, call, reportedAtNanos)) {
                    return; // the call may have relied on data that the rollback removed
                }
            }
            Floor floor = floors.computeIfAbsent(new SessionKey(session, call.key()), _ -> new Floor());
            if (!reportsLosses || !history.guarantees(Promise.NO_LATE_WRITE)) {
                floor.allCalls.add(call);
            }
            if (isWrite) {
                floor.newestWrite = newer(floor.newestWrite, call);
            } else {
                floor.newestRead = newer(floor.newestRead, call);
            }
        }

        private static RecordedCall newer(@Nullable RecordedCall known, RecordedCall call) {
            return known == null || call.value() > known.value() ? call : known;
        }

        private boolean isRollbackReportedDuring(RecordedCall read, Floor floor) {
            for (ReportedRollback rollback : laterRollbacks) {
                if (rollback.atNanos() > read.returnedNanos()) {
                    break;
                }
                if (rollback.session() == read.actor().session()
                        && affectsKey(rollback, history.key(read), floor, read.returnedNanos())) {
                    return true;
                }
            }
            return false;
        }

        /** Whether the shard of the reported rollback may have had the key since the session saw it. */
        private boolean affectsKey(ReportedRollback rollback, Key key, Floor floor, long untilNanos) {
            return history.placement().mayOwn(rollback.shard(), key.slot(), floor.earliestInvokedNanos(), untilNanos);
        }
    }
}
