package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import java.util.ArrayList;
import java.util.List;

/**
 * Checks bounded staleness: a read, including one from a near cache, must see every write that was acknowledged more than the staleness
 * bound before the read began.
 */
final class StalenessChecker implements Checker {

    @Override
    public List<Finding> check(ClientHistory history) {
        ConfirmedWrites confirmed = new ConfirmedWrites(history);
        return List.of(
                check(history, confirmed, Op.READ_BOUNDED, Anomaly.STALENESS_EXCEEDED),
                check(history, confirmed, Op.READ_NEAR_BOUNDED, Anomaly.NEAR_CACHE_TOO_OLD));
    }

    private static Finding check(ClientHistory history, ConfirmedWrites confirmed, Op op, Anomaly anomaly) {
        List<Violation> violations = new ArrayList<>();
        long checkedCount = 0;
        for (RecordedCall read : history.calls()) {
            // FOREIGN is a value that the workload never wrote, which another checker reports.
            if (read.op() != op || !read.ok() || read.value() == RecordedCall.FOREIGN) {
                continue;
            }
            checkedCount++;
            long cutoffNanos = read.invokedNanos() - read.actor().boundNanos();
            RecordedCall missedWrite =
                    confirmed.findMissedWrite(read.key(), read.value(), cutoffNanos, read.returnedNanos());
            if (missedWrite != null) {
                violations.add(new Violation(
                        anomaly,
                        read.returnedNanos(),
                        read.describe(history.key(read)) + ", although the write of value " + missedWrite.value()
                                + " was confirmed "
                                + (read.invokedNanos() - missedWrite.returnedNanos()) / 1_000_000
                                + " ms before the read started"));
            }
        }
        return new Finding(anomaly, checkedCount, violations);
    }
}
