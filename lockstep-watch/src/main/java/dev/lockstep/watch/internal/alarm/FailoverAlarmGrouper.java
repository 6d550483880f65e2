package dev.lockstep.watch.internal.alarm;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.Texts;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reduces a failover in one deployment to a single alarm. A failover causes several findings, such as "no-primary" and "replica-down",
 * before the <em>event</em> that records the failover itself is available.
 *
 * <p>This class holds such findings back. If a finding ends and an event explains it, only the event raises an alarm. If the finding
 * outlasts its hold time, or no event explains it, it is released ("told") to the receivers late, even if it has ended meanwhile.
 *
 * <p>An event's {@code former()} is the previous primary, or null if the primary did not change. Times are epoch milliseconds.
 */
final class FailoverAlarmGrouper {

    /** How long a finding of severity error is held, waiting for a failover event that explains it. */
    static final long ERROR_HOLD_MILLIS = 10_000;

    /** A failover's event comes up to 10 s after the promotion, because it measures the time to the first write. */
    static final long EVENT_DELAY_MILLIS = 12_000;

    /** How long warnings are held during an outage. By default, sentinels start a failover only after 30 s. */
    static final long OUTAGE_HOLD_MILLIS = 60_000;

    /** For how long after a failover the former primary and the replicas may take to come back. */
    static final long RECOVERY_MILLIS = 300_000;

    /** Findings end a little after their event, with the next health check. */
    private static final long RECHECK_DELAY_MILLIS = 5_000;

    private static final String CLUSTER_DOWN = "cluster-down";
    private static final String REPLICA_DOWN = "replica-down";
    private static final String WRITES_REFUSED = "writes-refused";
    private static final Set<String> OUTAGE_CODES = Set.of("no-primary", CLUSTER_DOWN);
    private static final Set<String> SIDE_EFFECT_CODES = Set.of(
            REPLICA_DOWN,
            WRITES_REFUSED,
            "replica-behind",
            "replica-lagging",
            "no-replica",
            "wrong-role",
            "sentinel-doubts",
            "sentinel-differs");

    /**
     * A finding that a failover may explain. Stored as JSON.
     *
     * @param since when it appeared
     * @param ended when it ended; null while it is active
     * @param told whether it has been released to the receivers
     */
    record HeldFinding(Issue issue, long since, @Nullable Long ended, boolean told) {
        HeldFinding {
            Json.requireFields(issue);
        }
    }

    /**
     * An event that may explain findings. Stored as JSON.
     *
     * @param untold its unsent alarm, which waits to go out with the resolution of the outage alarm; null if there is nothing to send
     */
    record RecentEvent(Event event, long at, @Nullable Alarm untold) {
        RecentEvent {
            Json.requireFields(event);
        }
    }

    /** The persisted state. */
    record Saved(List<HeldFinding> held, List<RecentEvent> changes) {
        static final Saved EMPTY = new Saved(List.of(), List.of());

        Saved {
            held = List.copyOf(held);
            changes = List.copyOf(changes);
        }
    }

    /**
     * What to report to the receivers now.
     *
     * @param endedUnexplained findings that appeared and ended while they were held, and that no event explains
     * @param accepted findings that the user has silenced
     */
    record Result(List<Alarm> events, List<Issue> active, List<Issue> endedUnexplained, List<Issue> accepted) {}

    private List<HeldFinding> held;
    private final List<RecentEvent> recentEvents;

    FailoverAlarmGrouper(Saved saved) {
        held = saved.held;
        recentEvents = new ArrayList<>(saved.changes);
    }

    boolean isEmpty() {
        return held.isEmpty() && recentEvents.isEmpty();
    }

    Saved saved() {
        return new Saved(held, recentEvents);
    }

    /** A value that changes when there is something to save. It ignores the numbers in a finding's text. */
    Object changeToken() {
        return List.of(
                held.stream()
                        .map(finding -> List.of(finding.issue.identity(), finding.told, finding.ended == null))
                        .toList(),
                List.copyOf(recentEvents));
    }

    /** Whether a finding has shown the outage that this event ends. */
    boolean hasOutageFindingFor(Event event) {
        return outagesOf(event).findAny().isPresent();
    }

    void add(Event event, Alarm alarm, long nowMillis) {
        boolean alreadyReported =
                event.kind().equals(Event.OUTAGE) && outagesOf(event).anyMatch(HeldFinding::told);
        recentEvents.add(new RecentEvent(event, nowMillis, alreadyReported ? null : alarm));
    }

    /**
     * Applies the current findings, and returns what to report now.
     *
     * @param foundAccepted the current findings that the user has silenced
     */
    Result update(List<Issue> found, List<Issue> foundAccepted, long nowMillis) {
        List<Issue> issues = withOneClusterDown(found);
        List<Issue> accepted = withOneClusterDown(foundAccepted);
        recentEvents.removeIf(recent -> recent.untold == null && ageMillis(recent.at, nowMillis) >= RECOVERY_MILLIS);
        updateHeld(issues, accepted, nowMillis);
        List<Issue> active = new ArrayList<>(
                issues.stream().filter(issue -> !isFailoverSymptom(issue)).toList());
        List<Issue> endedUnexplained = new ArrayList<>();
        List<HeldFinding> next = new ArrayList<>();
        // An active finding is released when its hold expires. An ended finding is dropped if an event explains
        // it. Otherwise it is kept while an event may still arrive, and then reported if it never was. Among released
        // findings, only outages wait like this.
        for (HeldFinding finding : held) {
            if (finding.ended == null) {
                next.add(
                        finding.told || shouldHold(finding, nowMillis)
                                ? finding
                                : new HeldFinding(finding.issue, finding.since, null, true));
            } else if (!isExplained(finding)) {
                boolean awaitsEvent = ageMillis(finding.ended, nowMillis) < EVENT_DELAY_MILLIS;
                if (finding.told
                        ? awaitsEvent && OUTAGE_CODES.contains(finding.issue.code())
                        : awaitsEvent || shouldHold(finding, nowMillis)) {
                    next.add(finding);
                } else if (!finding.told) {
                    endedUnexplained.add(finding.issue);
                }
            }
        }
        held = next;
        held.stream().filter(HeldFinding::told).forEach(finding -> active.add(finding.issue));
        return new Result(takeDueEventAlarms(nowMillis), active, endedUnexplained, accepted);
    }

    /** Merges the "cluster-down" findings, which every live node reports, into one. */
    private static List<Issue> withOneClusterDown(List<Issue> issues) {
        List<Issue> down = issues.stream()
                .filter(issue -> issue.code().equals(CLUSTER_DOWN))
                .toList();
        if (down.isEmpty()) {
            return issues;
        }
        Issue first = Collections.min(down, Comparator.comparing(Issue::since));
        Finding.Text text = new Finding.Text(
                Texts.location("the cluster"),
                down.size() == 1 ? first.text().problem() : Message.of("watch.alarm.cluster-down", down.size()),
                first.text().risk(),
                first.text().fix());
        Issue merged = Issue.of(Finding.of(CLUSTER_DOWN, first.level(), null, null, text), first.since());
        return Stream.concat(issues.stream().filter(issue -> !issue.code().equals(CLUSTER_DOWN)), Stream.of(merged))
                .toList();
    }

    /** Adds new failover symptoms to {@link #held}, and marks those that have disappeared as ended. */
    private void updateHeld(List<Issue> issues, List<Issue> accepted, long nowMillis) {
        List<HeldFinding> next = new ArrayList<>();
        for (Issue issue : issues) {
            if (isFailoverSymptom(issue)) {
                HeldFinding before = held.stream()
                        .filter(finding -> Alarm.isSameSubject(finding.issue, issue))
                        .findFirst()
                        .orElse(null);
                // Refused writes are no failover symptom unless there is an outage or a recent event.
                boolean reportAtOnce = issue.code().equals(WRITES_REFUSED)
                        && !isInOutage(issue)
                        && recentEvents.stream()
                                .noneMatch(recent -> concerns(recent.event, issue)
                                        && ageMillis(recent.at, nowMillis) < ERROR_HOLD_MILLIS);
                next.add(
                        before == null
                                ? new HeldFinding(issue, nowMillis, null, reportAtOnce)
                                : new HeldFinding(issue, before.since, null, before.told));
            }
        }
        for (HeldFinding finding : held) {
            if (Stream.concat(issues.stream(), accepted.stream())
                    .noneMatch(issue -> Alarm.isSameSubject(finding.issue, issue))) {
                next.add(new HeldFinding(
                        finding.issue,
                        finding.since,
                        Objects.requireNonNullElse(finding.ended, nowMillis),
                        finding.told));
            }
        }
        held = next;
    }

    /**
     * Whether to keep delaying the finding. An error is held briefly, and a little longer right after an event that explains it. A warning
     * is held longer during an outage, and for the recovery time after a change of primary that explains it.
     */
    private boolean shouldHold(HeldFinding finding, long nowMillis) {
        long ageMillis = ageMillis(finding.since, nowMillis);
        if (isError(finding.issue)) {
            return ageMillis < ERROR_HOLD_MILLIS
                    || (ageMillis < ERROR_HOLD_MILLIS + RECHECK_DELAY_MILLIS
                            && recentEvents.stream()
                                    .anyMatch(recent -> explains(recent, finding)
                                            && ageMillis(recent.at, nowMillis) < RECHECK_DELAY_MILLIS));
        }
        return ageMillis < EVENT_DELAY_MILLIS
                || (ageMillis < OUTAGE_HOLD_MILLIS && isInOutage(finding.issue))
                || (ageMillis < OUTAGE_HOLD_MILLIS + RECOVERY_MILLIS
                        && recentEvents.stream()
                                .anyMatch(recent -> recent.event.former() != null && explains(recent, finding)));
    }

    /**
     * Takes the unsent alarms of events. If the event's outage finding was already released, the alarm waits briefly, to go out together
     * with that finding's resolution.
     */
    private List<Alarm> takeDueEventAlarms(long nowMillis) {
        List<Alarm> due = new ArrayList<>();
        for (int i = 0; i < recentEvents.size(); i++) {
            RecentEvent recent = recentEvents.get(i);
            if (recent.untold != null
                    && (ageMillis(recent.at, nowMillis) >= RECHECK_DELAY_MILLIS
                            || outagesOf(recent.event).noneMatch(HeldFinding::told))) {
                due.add(recent.untold);
                recentEvents.set(i, new RecentEvent(recent.event, recent.at, null));
            }
        }
        return due;
    }

    private boolean isExplained(HeldFinding finding) {
        return recentEvents.stream().anyMatch(recent -> explains(recent, finding));
    }

    /**
     * Whether the finding concerns the event's shard, and began before or soon after the event. A down replica is explained only by a
     * change of primary, and only if it is the former primary or was down briefly.
     */
    private static boolean explains(RecentEvent recent, HeldFinding finding) {
        Issue issue = finding.issue;
        String former = recent.event.former();
        // A sentinel cuts the connections of each replica that it points to the new primary.
        boolean wasBrief = finding.ended != null && finding.ended - finding.since < RECHECK_DELAY_MILLIS;
        return concerns(recent.event, issue)
                && finding.since - recent.at
                        < (isError(issue) || former == null ? RECHECK_DELAY_MILLIS : RECOVERY_MILLIS)
                && (!issue.code().equals(REPLICA_DOWN)
                        || (former != null && (wasBrief || former.equals(issue.server()))));
    }

    private Stream<HeldFinding> outagesOf(Event event) {
        return held.stream()
                .filter(finding -> OUTAGE_CODES.contains(finding.issue.code()) && concerns(event, finding.issue));
    }

    private boolean isInOutage(Issue issue) {
        return held.stream()
                .anyMatch(finding -> OUTAGE_CODES.contains(finding.issue.code())
                        && (issue.shard() == null || concerns(issue.shard(), finding.issue)));
    }

    private static boolean concerns(Event event, Issue issue) {
        return concerns(event.shard(), issue);
    }

    private static boolean concerns(String shard, Issue issue) {
        return issue.shard() == null || shard.equals(issue.shard());
    }

    private static boolean isFailoverSymptom(Issue issue) {
        return OUTAGE_CODES.contains(issue.code()) || SIDE_EFFECT_CODES.contains(issue.code());
    }

    private static boolean isError(Issue issue) {
        return issue.level() == Severity.ERROR;
    }

    /** The absolute time difference, so that setting the clock back does not delay an alarm for long. */
    private static long ageMillis(long sinceMillis, long nowMillis) {
        return Math.abs(nowMillis - sinceMillis);
    }
}
