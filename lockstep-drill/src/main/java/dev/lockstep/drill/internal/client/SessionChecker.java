package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.report.Words;
import dev.lockstep.topology.Promise;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a session reads its own writes and never goes back in time, or gets a report when a failover makes that impossible.
 *
 * <p>One pass over the history in the order of time. Every key has one writer and growing values, so what a session may still read is
 * one number per session and key: its floor. Overlapping calls do not constrain each other: a floor counts only for reads invoked
 * after the call that set it had returned.
 *
 * <p>A client may have said that it cannot report losses, or cannot prevent late writes. A read may then fall below what these can
 * have undone, and is judged against everything else that the session has seen.
 */
final class SessionChecker implements Checker {

    @Override
    public List<Finding> check(ClientHistory history) {
        Pass pass = new Pass(history);
        long judged = 0;
        for (RecordedCall read : history.calls()) {
            if (read.op().isSessionRead() && read.ok() && read.value() != RecordedCall.FOREIGN) {
                judged++;
                pass.check(read);
            }
        }
        List<Finding> findings = new ArrayList<>();
        for (Anomaly anomaly :
                List.of(Anomaly.OWN_WRITE_NOT_READ, Anomaly.READ_WENT_BACK, Anomaly.ROLLBACK_NOT_REPORTED)) {
            findings.add(new Finding(
                    anomaly,
                    judged,
                    pass.violations.stream().filter(v -> v.anomaly() == anomaly).toList()));
        }
        return findings;
    }

    private record SessionKey(int session, int key) {}

    private record Scope(int session, int shard) {}

    /** The newest call by which a session wrote, and by which it read, one key. */
    private static final class Floor {
        @Nullable
        RecordedCall written;

        @Nullable
        RecordedCall read;

        /** All calls that wrote or read it; kept only if some may be undone without a report. */
        final List<RecordedCall> all = new ArrayList<>();

        long since() {
            return Math.min(
                    written == null ? Long.MAX_VALUE : written.invoked(),
                    read == null ? Long.MAX_VALUE : read.invoked());
        }
    }

    private static final class Pass {
        private final ClientHistory history;
        private final LossWindows losses;
        private final LateWrites late;
        private final boolean reportsLosses;
        private final List<RecordedCall> byReturn;
        private final List<ReportedRollback> rollbacks;
        private final Map<SessionKey, Floor> floors = new HashMap<>();
        private final Map<Scope, Long> lastRollback = new HashMap<>();
        private final List<Violation> violations = new ArrayList<>();
        private int nextReturn;
        private int nextRollback;

        Pass(ClientHistory history) {
            this.history = history;
            this.losses = new LossWindows(history);
            this.late = new LateWrites(history);
            this.reportsLosses = history.claims(Promise.LOSSES_REPORTED);
            this.byReturn = history.callsByReturn();
            this.rollbacks = history.rollbacks();
        }

        void check(RecordedCall read) {
            advanceTo(read.invoked());
            Floor floor = floors.get(new SessionKey(read.actor().session(), read.key()));
            if (floor == null || isRollbackReportedDuring(read, floor)) {
                return;
            }
            RecordedCall missed =
                    floor.written != null && read.value() < floor.written.value() ? floor.written : floor.read;
            if (missed == null || read.value() >= missed.value()) {
                return;
            }
            if (mayMiss(read, missed)) {
                missed = floor.all.stream()
                        .filter(seen -> read.value() < seen.value() && !mayMiss(read, seen))
                        .max(Comparator.comparingLong(RecordedCall::value))
                        .orElse(null);
            }
            if (missed != null && missed.op() == Op.WRITE) {
                violate(read, missed, Anomaly.OWN_WRITE_NOT_READ, "had written");
            } else if (missed != null) {
                violate(read, missed, Anomaly.READ_WENT_BACK, "had read");
            }
        }

        /** Whether the client has not promised this read to stay above what an earlier call saw. */
        private boolean mayMiss(RecordedCall read, RecordedCall seen) {
            if (late.mayReplace(read.value(), seen)) {
                return true;
            }
            int slot = history.key(read).slot();
            // A near cache's value may be up to a lease older than the read that returned it.
            long earliest = seen.returned() - (seen.op() == Op.READ_NEAR ? LockstepSubject.LEASE.toNanos() : 0);
            return !reportsLosses
                    && (losses.mayBeLost(slot, seen.returned(), read.returned())
                            || losses.mayBeLost(slot, earliest, read.returned()));
        }

        private void violate(RecordedCall read, RecordedCall floor, Anomaly anomaly, String how) {
            int slot = history.key(read).slot();
            if (losses.mayBeUndone(slot, floor.returned(), read.returned())) {
                return;
            }
            boolean rolledBack = losses.mayBeLost(slot, floor.returned(), read.returned());
            violations.add(new Violation(
                    rolledBack ? Anomaly.ROLLBACK_NOT_REPORTED : anomaly,
                    read.returned(),
                    read.describe(history.key(read)) + ", although "
                            + floor.actor().label() + " " + how + " "
                            + floor.value() + " at " + Words.at(floor.returned())
                            + (rolledBack ? "; a failover undid it and nobody said so" : "")));
        }

        private void advanceTo(long now) {

            for (;
                    nextRollback < rollbacks.size()
                            && rollbacks.get(nextRollback).at() <= now;
                    nextRollback++) {
                ReportedRollback one = rollbacks.get(nextRollback);
                lastRollback.put(new Scope(one.session(), one.shard()), one.at());
                floors.entrySet()
                        .removeIf(entry -> entry.getKey().session == one.session()
                                && concerns(one, history.keys().get(entry.getKey().key), entry.getValue(), one.at()));
            }
            for (; nextReturn < byReturn.size() && byReturn.get(nextReturn).returned() < now; nextReturn++) {
                raise(byReturn.get(nextReturn));
            }
        }

        private void raise(RecordedCall call) {
            boolean write = call.op() == Op.WRITE;
            if (!call.ok() || !(write || call.op().isSessionRead())) {
                return;
            }
            int session = call.actor().session();
            for (int shard = 0; shard < history.placement().shards(); shard++) {
                Long reportedAt = lastRollback.get(new Scope(session, shard));
                if (reportedAt != null
                        && call.invoked() <= reportedAt
                        && history.placement().mayHold(shard, history.key(call).slot(), call.invoked(), reportedAt)) {
                    return; // the call may have relied on data that the rollback removed
                }
            }
            Floor floor = floors.computeIfAbsent(new SessionKey(session, call.key()), entry -> new Floor());
            if (!reportsLosses || !history.claims(Promise.NO_LATE_WRITE)) {
                floor.all.add(call);
            }
            if (write) {
                floor.written = newer(floor.written, call);
            } else {
                floor.read = newer(floor.read, call);
            }
        }

        private static RecordedCall newer(@Nullable RecordedCall known, RecordedCall call) {
            return known == null || call.value() > known.value() ? call : known;
        }

        private boolean isRollbackReportedDuring(RecordedCall read, Floor floor) {

            for (int i = nextRollback; i < rollbacks.size() && rollbacks.get(i).at() <= read.returned(); i++) {
                if (rollbacks.get(i).session() == read.actor().session()
                        && concerns(rollbacks.get(i), history.key(read), floor, read.returned())) {
                    return true;
                }
            }
            return false;
        }

        /** Whether the shard of the reported rollback may have had the key since the session saw it. */
        private boolean concerns(ReportedRollback rollback, Key key, Floor floor, long until) {
            return history.placement().mayHold(rollback.shard(), key.slot(), floor.since(), until);
        }
    }
}
