package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.report.Words;
import java.util.ArrayList;
import java.util.List;

/**
 * Checks that the primary never returns a value older than a confirmed one, during or after the drill, unless a failover lost it.
 *
 * <p>This catches a write that the client gave up on, that stayed in a socket, and that then overwrote a newer one.
 */
final class OlderValueChecker implements Checker {

    @Override
    public List<Finding> check(ClientHistory history) {
        ConfirmedWrites confirmed = new ConfirmedWrites(history);
        List<Violation> violations = new ArrayList<>();
        long judged = 0;
        for (RecordedCall read : history.calls()) {
            if (read.op() != Op.READ_PRIMARY || !read.ok() || read.value() == RecordedCall.FOREIGN) {
                continue;
            }
            judged++;
            RecordedCall due = confirmed.missed(read.key(), read.value(), read.invoked(), read.returned());
            if (due != null) {
                violations.add(violation(read.returned(), read.describe(history.key(read)), due));
            }
        }
        for (Key key : history.keys()) {
            long[] held = history.finals().get(key.id());
            if (key.type() != Key.Type.REGISTER || held == null || held[0] == RecordedCall.FOREIGN) {
                continue;
            }
            judged++;
            RecordedCall due = confirmed.missed(key.id(), held[0], Long.MAX_VALUE, Long.MAX_VALUE);
            if (due != null) {
                violations.add(violation(
                        due.returned(), "After the last call the primary held " + held[0] + " in " + key.name(), due));
            }
        }
        return List.of(new Finding(Anomaly.OLDER_VALUE_RETURNED, judged, violations));
    }

    private static Violation violation(long at, String seen, RecordedCall due) {
        return new Violation(
                Anomaly.OLDER_VALUE_RETURNED,
                at,
                seen + ", although " + due.value() + " was confirmed at " + Words.at(due.returned())
                        + " and no failover can have lost it");
    }
}
