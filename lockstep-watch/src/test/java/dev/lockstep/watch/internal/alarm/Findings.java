package dev.lockstep.watch.internal.alarm;

import dev.lockstep.doctor.Severity;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.Issue;
import java.time.Instant;
import java.util.List;

/** Findings and alarms for tests. */
final class Findings {

    private Findings() {}

    static Issue error(String code, String server) {
        return new Issue(
                code,
                "error",
                server,
                "main",
                server,
                "it was seen",
                "It matters",
                "Mend it",
                Instant.EPOCH,
                false,
                null,
                null,
                null,
                null);
    }

    static Issue warning(String code, String server) {
        return new Issue(
                code,
                "warn",
                server,
                "main",
                server,
                "it was seen",
                "It matters",
                "Mend it",
                Instant.EPOCH,
                false,
                null,
                null,
                null,
                null);
    }

    static List<Alarm> firing(String name, Issue... issues) {
        return Alarm.forChanges(name, List.of(), List.of(issues), List.of(), Severity.NOTE, 0);
    }

    static Event failover(long at) {
        return Event.ofChange(at, Event.FAILOVER, "main", "new:1", "old:1")
                .withOutageMillis(4_200)
                .withLoss(0L, 77L);
    }
}
