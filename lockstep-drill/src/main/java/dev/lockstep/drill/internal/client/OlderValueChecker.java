package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.report.Formats;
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
        long checkedCount = 0;
        // Check the reads from the primary. FOREIGN is a value that the workload never wrote, which another checker
        // reports.
        for (RecordedCall read : history.calls()) {
            if (read.op() != Op.READ_PRIMARY || !read.ok() || read.value() == RecordedCall.FOREIGN) {
                continue;
            }
            checkedCount++;
            RecordedCall missedWrite =
                    confirmed.findMissedWrite(read.key(), read.value(), read.invokedNanos(), read.returnedNanos());
            if (missedWrite != null) {
                violations.add(violation(read.returnedNanos(), read.describe(history.key(read)), missedWrite));
            }
        }
        // Check the final value of each register, as if it were read after all calls, at time Long.MAX_VALUE.
        for (Key key : history.keys()) {
            long[] finalValues = history.finalValues().get(key.id());
            if (key.type() != Key.Type.REGISTER || finalValues == null || finalValues[0] == RecordedCall.FOREIGN) {
                continue;
            }
            checkedCount++;
            RecordedCall missedWrite =
                    confirmed.findMissedWrite(key.id(), finalValues[0], Long.MAX_VALUE, Long.MAX_VALUE);
            if (missedWrite != null) {
                violations.add(violation(
                        missedWrite.returnedNanos(),
                        "After the last call, key " + key.name() + " had value " + finalValues[0] + " on the primary",
                        missedWrite));
            }
        }
        return List.of(new Finding(Anomaly.OLDER_VALUE_RETURNED, checkedCount, violations));
    }

    private static Violation violation(long atNanos, String observation, RecordedCall missedWrite) {
        return new Violation(
                Anomaly.OLDER_VALUE_RETURNED,
                atNanos,
                observation + ", although the write of value " + missedWrite.value() + " was confirmed at "
                        + Formats.timestamp(missedWrite.returnedNanos())
                        + " and no failover could have lost that write");
    }
}
