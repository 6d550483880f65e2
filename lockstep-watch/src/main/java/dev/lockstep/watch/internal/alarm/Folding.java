package dev.lockstep.watch.internal.alarm;

import dev.lockstep.doctor.Severity;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.Issue;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Makes one message of a failover in one deployment. It holds back the findings that a failover brings with it, and drops those that the
 * event then explains. All others raise their alarm late, also if they have ended meanwhile. Time is an argument.
 */
final class Folding {

    /** For how long an error waits for a failover. */
    static final long HOLD = 10_000;

    /** A failover's event comes up to 10 s after the promotion, because it awaits the first write. */
    static final long AWAITS_EVENT = 12_000;

    /** For how long warnings wait during an outage. By default the sentinels need 30 s to begin. */
    static final long HOLD_IN_OUTAGE = 60_000;

    /** For how long after a failover the former primary and the replicas may take to come back. */
    static final long AFTERMATH = 300_000;

    /** Findings end a little after their event, with the next examination. */
    private static final long AWAITS_EXAMINATION = 5_000;

    private static final String CLUSTER_DOWN = "cluster-down";
    private static final String REPLICA_DOWN = "replica-down";
    private static final String WRITES_REFUSED = "writes-refused";
    private static final Set<String> OUTAGES = Set.of("no-primary", CLUSTER_DOWN);
    private static final Set<String> OTHERS = Set.of(
            REPLICA_DOWN,
            WRITES_REFUSED,
            "replica-behind",
            "replica-lagging",
            "no-replica",
            "wrong-role",
            "sentinel-doubts",
            "sentinel-differs");

    /**
     * A finding of a kind that failovers bring.
     *
     * @param ended null while it holds
     */
    record Held(Issue issue, long since, @Nullable Long ended, boolean told) {
        Held {
            Json.required(issue);
        }
    }

    /**
     * An event that explains findings.
     *
     * @param untold its alarm, while that waits to go together with the end of the outage's alarm
     */
    record Change(Event event, long at, @Nullable Alarm untold) {
        Change {
            Json.required(event);
        }
    }

    /** What outlasts a restart. */
    record Saved(List<Held> held, List<Change> changes) {
        static final Saved EMPTY = new Saved(List.of(), List.of());

        Saved {
            held = List.copyOf(held);
            changes = List.copyOf(changes);
        }
    }

    /**
     * What receivers are to know now.
     *
     * @param passed findings that came and went while they were held, and that no event explains
     */
    record Turn(List<Alarm> events, List<Issue> holding, List<Issue> passed, List<Issue> accepted) {}

    private List<Held> held;
    private final List<Change> changes;

    Folding(Saved saved) {
        held = saved.held;
        changes = new ArrayList<>(saved.changes);
    }

    boolean isEmpty() {
        return held.isEmpty() && changes.isEmpty();
    }

    Saved saved() {
        return new Saved(held, changes);
    }

    /** Differs from the value before if there is something to save. The figures in a finding's text are not worth that. */
    Object news() {
        return List.of(
                held.stream()
                        .map(each -> List.of(each.issue.identity(), each.told, each.ended == null))
                        .toList(),
                List.copyOf(changes));
    }

    /** Whether a finding has shown the outage that this event ends. */
    boolean hasSeen(Event event) {
        return outagesOf(event).findAny().isPresent();
    }

    void add(Event event, Alarm alarm, long now) {
        boolean known = event.kind().equals(Event.OUTAGE) && outagesOf(event).anyMatch(Held::told);
        changes.add(new Change(event, now, known ? null : alarm));
    }

    Turn follow(List<Issue> found, List<Issue> foundAccepted, long now) {
        List<Issue> issues = withOneClusterDown(found);
        List<Issue> accepted = withOneClusterDown(foundAccepted);
        changes.removeIf(change -> change.untold == null && age(change.at, now) >= AFTERMATH);
        note(issues, accepted, now);
        List<Issue> holding = new ArrayList<>(
                issues.stream().filter(issue -> !comesWithFailovers(issue)).toList());
        List<Issue> passed = new ArrayList<>();
        List<Held> next = new ArrayList<>();
        for (Held each : held) {
            if (each.ended == null) {
                next.add(each.told || waits(each, now) ? each : new Held(each.issue, each.since, null, true));
            } else if (!isExplained(each)) {
                boolean awaitsEvent = age(each.ended, now) < AWAITS_EVENT;
                if (each.told ? awaitsEvent && OUTAGES.contains(each.issue.code()) : awaitsEvent || waits(each, now)) {
                    next.add(each);
                } else if (!each.told) {
                    passed.add(each.issue);
                }
            }
        }
        held = next;
        held.stream().filter(Held::told).forEach(each -> holding.add(each.issue));
        return new Turn(dueEvents(now), holding, passed, accepted);
    }

    /** Each node that lives says that its cluster is down, and that is one piece of news. */
    private static List<Issue> withOneClusterDown(List<Issue> issues) {
        List<Issue> down = issues.stream()
                .filter(issue -> issue.code().equals(CLUSTER_DOWN))
                .toList();
        if (down.isEmpty()) {
            return issues;
        }
        Issue first = Collections.min(down, Comparator.comparing(Issue::since));
        String seen = down.size() == 1 ? first.seen() : down.size() + " nodes take their cluster to be down";
        Issue one = new Issue(
                CLUSTER_DOWN,
                first.severity(),
                "the cluster",
                null,
                null,
                seen,
                first.matters(),
                first.cure(),
                first.since());
        return Stream.concat(issues.stream().filter(issue -> !issue.code().equals(CLUSTER_DOWN)), Stream.of(one))
                .toList();
    }

    private void note(List<Issue> issues, List<Issue> accepted, long now) {
        List<Held> next = new ArrayList<>();
        for (Issue issue : issues) {
            if (comesWithFailovers(issue)) {
                Held before = held.stream()
                        .filter(each -> Alarm.same(each.issue, issue))
                        .findFirst()
                        .orElse(null);
                boolean atOnce = issue.code().equals(WRITES_REFUSED)
                        && !isInOutage(issue)
                        && changes.stream()
                                .noneMatch(change -> concerns(change.event, issue) && age(change.at, now) < HOLD);
                next.add(
                        before == null
                                ? new Held(issue, now, null, atOnce)
                                : new Held(issue, before.since, null, before.told));
            }
        }
        for (Held each : held) {
            if (Stream.concat(issues.stream(), accepted.stream()).noneMatch(issue -> Alarm.same(each.issue, issue))) {
                next.add(new Held(each.issue, each.since, Objects.requireNonNullElse(each.ended, now), each.told));
            }
        }
        held = next;
    }

    private boolean waits(Held each, long now) {
        long age = age(each.since, now);
        if (isUrgent(each.issue)) {
            return age < HOLD
                    || (age < HOLD + AWAITS_EXAMINATION
                            && changes.stream()
                                    .anyMatch(change ->
                                            explains(change, each) && age(change.at, now) < AWAITS_EXAMINATION));
        }
        return age < AWAITS_EVENT
                || (age < HOLD_IN_OUTAGE && isInOutage(each.issue))
                || (age < HOLD_IN_OUTAGE + AFTERMATH
                        && changes.stream()
                                .anyMatch(change -> change.event.former() != null && explains(change, each)));
    }

    private List<Alarm> dueEvents(long now) {
        List<Alarm> due = new ArrayList<>();
        for (int i = 0; i < changes.size(); i++) {
            Change change = changes.get(i);
            if (change.untold != null
                    && (age(change.at, now) >= AWAITS_EXAMINATION
                            || outagesOf(change.event).noneMatch(Held::told))) {
                due.add(change.untold);
                changes.set(i, new Change(change.event, change.at, null));
            }
        }
        return due;
    }

    private boolean isExplained(Held each) {
        return changes.stream().anyMatch(change -> explains(change, each));
    }

    private static boolean explains(Change change, Held each) {
        Issue issue = each.issue;
        String former = change.event.former();
        // A sentinel cuts the connections of each replica that it points to the new primary.
        boolean blinked = each.ended != null && each.ended - each.since < AWAITS_EXAMINATION;
        return concerns(change.event, issue)
                && each.since - change.at < (isUrgent(issue) || former == null ? AWAITS_EXAMINATION : AFTERMATH)
                && (!issue.code().equals(REPLICA_DOWN)
                        || (former != null && (blinked || former.equals(issue.server()))));
    }

    private Stream<Held> outagesOf(Event event) {
        return held.stream().filter(each -> OUTAGES.contains(each.issue.code()) && concerns(event, each.issue));
    }

    private boolean isInOutage(Issue issue) {
        return held.stream()
                .anyMatch(each -> OUTAGES.contains(each.issue.code())
                        && (issue.shard() == null || concerns(issue.shard(), each.issue)));
    }

    private static boolean concerns(Event event, Issue issue) {
        return concerns(event.shard(), issue);
    }

    private static boolean concerns(String shard, Issue issue) {
        return issue.shard() == null || shard.equals(issue.shard());
    }

    private static boolean comesWithFailovers(Issue issue) {
        return OUTAGES.contains(issue.code()) || OTHERS.contains(issue.code());
    }

    private static boolean isUrgent(Issue issue) {
        return issue.level() == Severity.ERROR;
    }

    /** A clock that is set back must not hold an alarm for long. */
    private static long age(long since, long now) {
        return Math.abs(now - since);
    }
}
