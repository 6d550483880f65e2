package dev.lockstep.watch.internal.alarm;

import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.Issue;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Converts a change of primary or an outage into an {@link Alarm}, in the same shape as a detected problem, so that every receiver can
 * handle it.
 */
final class EventAlarm {

    private static final long LONG_OUTAGE_MILLIS = 5_000;
    private static final Set<String> PRIMARY_CHANGE_KINDS = Set.of(Event.FAILOVER, Event.SWITCHOVER, Event.NEW_PROCESS);

    private EventAlarm() {}

    /** Null for an event that raises no alarm. */
    static @Nullable Alarm of(String name, Event event, String shardLabel, long nowMillis) {
        boolean longOutage = event.outageMillis() != null && event.outageMillis() >= LONG_OUTAGE_MILLIS;
        boolean isOutage = event.kind().equals(Event.OUTAGE);
        if (isOutage ? !longOutage : !PRIMARY_CHANGE_KINDS.contains(event.kind())) {
            return null;
        }
        // The arguments are: code, severity, location, shard, server, description, impact, fix and time.
        Issue issue = new Issue(
                event.kind(),
                longOutage || event.lostBytes() != null ? "error" : "warn",
                shardLabel,
                event.shard(),
                event.server(),
                isOutage
                        ? "the primary " + event.server() + " answers again. " + describeOutage(event)
                        : describeChange(event) + ". " + describeOutage(event) + ". " + describeLoss(event),
                isOutage
                        ? "No application could write in that time"
                        : "Writes that had not reached the new primary are lost",
                event.kind().equals(Event.SWITCHOVER)
                        ? "Nothing to do, if it was planned"
                        : "See in the log of " + (isOutage ? event.server() : event.former())
                                + " why it stopped, and that it runs again",
                event.at());
        return Alarm.event(name, issue, nowMillis);
    }

    private static String describeChange(Event event) {
        if (event.server().equals(event.former())) {
            return (event.kind().equals(Event.NEW_PROCESS) ? "after a failover or a restart, " : "")
                    + "another primary answers at " + event.server();
        }
        return "the new primary is " + event.server() + ", in place of " + event.former()
                + (event.kind().equals(Event.FAILOVER) ? ", which stopped answering" : "");
    }

    private static String describeOutage(Event event) {
        Long millis = event.outageMillis();
        return millis == null
                ? "No outage was measured"
                : String.format(Locale.ROOT, "The outage lasted %.1f s", millis / 1e3);
    }

    /** Never claims that nothing was lost, because writes that the former primary accepted after its last poll are unknown. */
    private static String describeLoss(Event event) {
        String kept = event.keptUntil() == null
                ? null
                : event.keptUntil().truncatedTo(ChronoUnit.SECONDS).toString();
        if (event.lostBytes() != null) {
            return "At least " + event.lostBytes() + " bytes of writes are lost"
                    + (kept == null ? "" : ", but none from before " + kept);
        }
        return kept == null
                ? "What is lost is not known"
                : "Writes from before " + kept + " are kept, and later ones may be lost";
    }
}
