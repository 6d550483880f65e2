package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import java.util.ArrayList;
import java.util.List;

/** Checks that a bounded read, also from a near cache, sees every write that was confirmed more than its bound before it began. */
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
        long judged = 0;
        for (RecordedCall read : history.calls()) {
            if (read.op() != op || !read.ok() || read.value() == RecordedCall.FOREIGN) {
                continue;
            }
            judged++;
            long limit = read.invoked() - read.actor().boundNanos();
            RecordedCall due = confirmed.missed(read.key(), read.value(), limit, read.returned());
            if (due != null) {
                violations.add(new Violation(
                        anomaly,
                        read.returned(),
                        read.describe(history.key(read)) + ", although " + due.value() + " was confirmed "
                                + (read.invoked() - due.returned()) / 1_000_000 + " ms before the read began"));
            }
        }
        return new Finding(anomaly, judged, violations);
    }
}
