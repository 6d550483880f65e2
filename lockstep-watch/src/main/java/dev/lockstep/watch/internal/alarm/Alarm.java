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
 * The facts that a receiver gets when a finding appears or is gone, or when something has happened.
 *
 * @param status {@code firing} or {@code resolved}, as Prometheus says; or {@code event}, which no other alarm follows
 * @param name of the deployment, the copy or the backup
 * @param summary one line for people
 */
public record Alarm(int schemaVersion, Instant at, String status, String name, String summary, Issue finding) {

    static final String FIRING = "firing";
    static final String RESOLVED = "resolved";
    static final String EVENT = "event";
    static final String TEST = "test";

    public Alarm {
        Json.required(at, status, name, summary, finding);
    }

    /** The alarms for a change of findings. A warning that becomes an error fires again, and is not resolved. */
    static List<Alarm> between(String name, List<Issue> before, List<Issue> after, Severity least, long now) {
        return between(name, before, after, List.of(), least, now);
    }

    /** @param accepted findings that still hold, but have left the list */
    static List<Alarm> between(
            String name, List<Issue> before, List<Issue> after, List<Issue> accepted, Severity least, long now) {
        List<Alarm> alarms = new ArrayList<>();
        for (Issue issue : onlyIn(after, before, least)) {
            alarms.add(of(now, FIRING, name, issue.severity(), issue, issue.seen()));
        }
        for (Issue issue : onlyIn(before, after, least)) {
            boolean goesOn =
                    after.stream().anyMatch(other -> other.level().compareTo(least) >= 0 && same(issue, other));
            if (!goesOn) {
                alarms.add(end(name, issue, accepted, now));
            }
        }
        return alarms;
    }

    private static List<Issue> onlyIn(List<Issue> some, List<Issue> others, Severity least) {
        Set<List<String>> known = others.stream().map(Issue::identity).collect(Collectors.toSet());
        return some.stream()
                .filter(issue -> issue.level().compareTo(least) >= 0 && !known.contains(issue.identity()))
                .toList();
    }

    /** Whether both are about the same thing, whatever their severity. */
    static boolean same(Issue one, Issue other) {
        return one.code().equals(other.code()) && one.where().equals(other.where());
    }

    private static Alarm end(String name, Issue issue, List<Issue> accepted, long now) {
        if (accepted.stream().anyMatch(other -> other.identity().equals(issue.identity()))) {
            return of(now, RESOLVED, name, "accepted", issue, issue.seen());
        }
        return issue.isLoss()
                ? of(
                        now,
                        RESOLVED,
                        name,
                        "expired",
                        issue,
                        "this alarm ends, which does not mean that the data is back: " + issue.seen())
                : of(now, RESOLVED, name, RESOLVED, issue, issue.seen());
    }

    static Alarm unwatched(String name, Issue issue, long now) {
        return of(now, RESOLVED, name, "not watched any more", issue, issue.seen());
    }

    static Alarm event(String name, Issue issue, long now) {
        return of(now, EVENT, name, issue.severity(), issue, issue.seen());
    }

    static Alarm test(long now) {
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
                Instant.ofEpochMilli(now));
        return of(now, EVENT, "lockstep", TEST, issue, seen);
    }

    private static Alarm of(long now, String status, String name, String word, Issue issue, String text) {
        String summary = "[" + word + "] " + name + ": " + issue.code() + " at " + issue.where() + ": " + text;
        return new Alarm(1, Instant.ofEpochMilli(now), status, name, summary.replaceAll("\\p{Cntrl}+", " "), issue);
    }

    boolean has(String wanted) {
        return status.equals(wanted);
    }

    /** The same for the alarms of one finding, and another one for each event. */
    List<String> key() {
        return List.of(
                name,
                finding.code(),
                finding.where(),
                has(EVENT) ? finding.since().toString() : "");
    }
}
