package dev.lockstep.watch.internal.alarm;

import dev.lockstep.doctor.Severity;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Issue;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * A notification that a finding (a detected problem) has appeared or ended, or that an event such as a failover has happened. Serialized as
 * JSON.
 *
 * @param status {@code firing} or {@code resolved}, as in Prometheus; or {@code event}, which is never resolved
 * @param name the monitored deployment, copy or backup
 * @param summary one human-readable line
 * @param finding the problem; its {@code seen} text describes what was observed
 */
public record Alarm(int schemaVersion, Instant at, String status, String name, String summary, Issue finding) {

    static final String FIRING = "firing";
    static final String RESOLVED = "resolved";
    static final String EVENT = "event";
    static final String TEST = "test";

    public Alarm {
        Json.requireFields(at, status, name, summary, finding);
    }

    /**
     * Returns a firing alarm for each new finding, and a resolved alarm for each finding that has ended. A finding's identity is its code,
     * severity and location, so a warning that becomes an error fires again; the warning is not reported as resolved.
     */
    static List<Alarm> forChanges(
            String name, List<Issue> before, List<Issue> after, Severity minSeverity, long nowMillis) {
        return forChanges(name, before, after, List.of(), minSeverity, nowMillis);
    }

    /**
     * As above, with silenced findings.
     *
     * @param accepted findings that are still active, but missing from {@code after} because the user has silenced them
     */
    static List<Alarm> forChanges(
            String name,
            List<Issue> before,
            List<Issue> after,
            List<Issue> accepted,
            Severity minSeverity,
            long nowMillis) {
        List<Alarm> alarms = new ArrayList<>();
        for (Issue issue : onlyIn(after, before, minSeverity)) {
            alarms.add(of(nowMillis, FIRING, name, issue.severity(), issue, issue.seen()));
        }
        for (Issue issue : onlyIn(before, after, minSeverity)) {
            boolean stillActive = after.stream()
                    .anyMatch(other -> other.level().compareTo(minSeverity) >= 0 && isSameSubject(issue, other));
            if (!stillActive) {
                alarms.add(resolved(name, issue, accepted, nowMillis));
            }
        }
        return alarms;
    }

    private static List<Issue> onlyIn(List<Issue> issues, List<Issue> others, Severity minSeverity) {
        Set<List<String>> known = others.stream().map(Issue::identity).collect(Collectors.toSet());
        return issues.stream()
                .filter(issue -> issue.level().compareTo(minSeverity) >= 0 && !known.contains(issue.identity()))
                .toList();
    }

    /** Whether both are about the same thing, whatever their severity. */
    static boolean isSameSubject(Issue one, Issue other) {
        return one.code().equals(other.code()) && one.where().equals(other.where());
    }

    private static Alarm resolved(String name, Issue issue, List<Issue> accepted, long nowMillis) {
        if (accepted.stream().anyMatch(other -> other.identity().equals(issue.identity()))) {
            return of(nowMillis, RESOLVED, name, "accepted", issue, issue.seen());
        }
        // A data-loss finding ends only because it has aged out, so its text must not suggest a recovery.
        return issue.isLoss()
                ? of(
                        nowMillis,
                        RESOLVED,
                        name,
                        "expired",
                        issue,
                        "this alarm ends, which does not mean that the data is back: " + issue.seen())
                : of(nowMillis, RESOLVED, name, RESOLVED, issue, issue.seen());
    }

    static Alarm unwatched(String name, Issue issue, long nowMillis) {
        return of(nowMillis, RESOLVED, name, "not watched any more", issue, issue.seen());
    }

    static Alarm event(String name, Issue issue, long nowMillis) {
        return of(nowMillis, EVENT, name, issue.severity(), issue, issue.seen());
    }

    static Alarm test(long nowMillis) {
        String seen = "this is a test, and nothing is wrong";
        Issue issue = new Issue(
                TEST,
                "warn",
                "watch",
                null,
                null,
                seen,
                "Alarms arrive here",
                "Nothing to do",
                Instant.ofEpochMilli(nowMillis));
        return of(nowMillis, EVENT, "lockstep", TEST, issue, seen);
    }

    private static Alarm of(long nowMillis, String status, String name, String label, Issue issue, String text) {
        String summary = "[" + label + "] " + name + ": " + issue.code() + " at " + issue.where() + ": " + text;
        return new Alarm(
                1, Instant.ofEpochMilli(nowMillis), status, name, summary.replaceAll("\\p{Cntrl}+", " "), issue);
    }

    /** The bracketed start of the summary, such as {@code [accepted]}. The stored JSON has no separate field for it. */
    String label() {
        return summary.substring(0, summary.indexOf(']') + 1);
    }

    boolean hasStatus(String wanted) {
        return status.equals(wanted);
    }

    /** A key that the firing and resolved alarms of one finding share. Each event has its own key. */
    List<String> dedupKey() {
        return List.of(
                name,
                finding.code(),
                finding.where(),
                hasStatus(EVENT) ? finding.since().toString() : "");
    }
}
