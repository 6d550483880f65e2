package dev.lockstep.watch.internal.alarm;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.AlarmView;
import dev.lockstep.watch.internal.model.Issue;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * A notification that a finding has appeared or ended, or that an event such as a failover has happened. Serialized as JSON.
 *
 * @param status {@code firing} or {@code resolved}, as in Prometheus; or {@code event}, which is never resolved
 * @param name the monitored deployment, copy or backup
 * @param summary one human-readable line
 * @param label the word in brackets at the start of the summary: the severity, or why the alarm has ended
 * @param finding the problem; its {@code seen} text describes what was observed
 */
public record Alarm(
        int schemaVersion, Instant at, String status, String name, String summary, String label, Issue finding) {

    static final String FIRING = "firing";
    static final String RESOLVED = "resolved";
    static final String EVENT = "event";
    static final String TEST = "test";
    private static final String EXPIRED = "expired";
    private static final String KNOWN_BUG = "known-bug";

    public Alarm {
        Json.requireFields(at, status, name, summary, finding);
        label = Objects.requireNonNullElseGet(label, () -> AlarmView.labelOfStored(summary));
    }

    /**
     * Returns a firing alarm for each new finding, and a resolved alarm for each finding that has ended. A finding's identity is its code,
     * severity and location, so a warning that becomes an error fires again; the warning is not reported as resolved. An outage also
     * fires again when its expected failover turns out to be blocked.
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
        List<Issue> unchanged =
                before.stream().filter(old -> !isNowBlocked(old, after)).toList();
        for (Issue issue : onlyIn(after, unchanged, minSeverity)) {
            alarms.add(of(nowMillis, FIRING, name, issue.severity(), issue));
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

    private static boolean isNowBlocked(Issue old, List<Issue> current) {
        return Forecast.of(old) == Forecast.EXPECTED
                && current.stream()
                        .anyMatch(issue -> isSameSubject(old, issue) && Forecast.of(issue) == Forecast.BLOCKED);
    }

    /**
     * The findings to pass as {@code before} next time. An outage keeps its forecast while the new one is unclear, and stays blocked, so
     * that it fires again exactly once.
     */
    static List<Issue> nextBaseline(List<Issue> before, List<Issue> after) {
        return after.stream()
                .map(issue -> before.stream()
                        .filter(old -> old.identity().equals(issue.identity())
                                && Forecast.of(old).compareTo(Forecast.of(issue)) > 0)
                        .findFirst()
                        .orElse(issue))
                .toList();
    }

    /** What a finding says about an automatic failover. In {@link #nextBaseline}, a later constant wins. */
    private enum Forecast {
        NONE,
        EXPECTED,
        BLOCKED;

        static Forecast of(Issue issue) {
            Finding finding = issue.finding();
            if (finding.failoverBlocked()) {
                return BLOCKED;
            }
            return finding.failoverExpected() ? EXPECTED : NONE;
        }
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
            return of(nowMillis, RESOLVED, name, "accepted", issue);
        }
        // A data-loss finding ends only because it has aged out, so its text must not suggest a recovery.
        return of(nowMillis, RESOLVED, name, issue.isLoss() ? EXPIRED : RESOLVED, issue);
    }

    static Alarm unwatched(String name, Issue issue, long nowMillis) {
        return of(nowMillis, RESOLVED, name, "not watched any more", issue);
    }

    static Alarm event(String name, Issue issue, long nowMillis) {
        return of(nowMillis, EVENT, name, issue.severity(), issue);
    }

    static Alarm test(long nowMillis) {
        Finding.Text text = new Finding.Text(
                Message.verbatim("watch"),
                Message.of("watch.test.problem"),
                Message.of("watch.test.risk"),
                Message.of("watch.test.fix"));
        Issue issue = Issue.of(Finding.of(TEST, Severity.WARN, null, null, text), Instant.ofEpochMilli(nowMillis));
        return of(nowMillis, EVENT, "lockstep", TEST, issue);
    }

    private static Alarm of(long nowMillis, String status, String name, String label, Issue issue) {
        String summary = summarize(label, name, issue).toString().replaceAll("\\p{Cntrl}+", " ");
        return new Alarm(1, Instant.ofEpochMilli(nowMillis), status, name, summary, label, issue);
    }

    private static Message summarize(String label, String name, Issue issue) {
        return Message.of(
                "watch.alarm.summary", label, name, issue.code(), issue.text().where(), describe(label, issue));
    }

    private static Message describe(String label, Issue issue) {
        Message problem = issue.text().problem();
        // A chat shows only the summary, so that must say whether to wait.
        boolean isFiring = label.equals(issue.severity());
        if (isFiring && issue.finding().failoverExpected()) {
            return Message.join(Separator.PERIOD, problem, issue.text().fix(), Message.of("watch.alarm.if-overdue"));
        }
        if (isFiring && issue.finding().failoverBlocked()) {
            Message advice =
                    issue.text().fix().split(Separator.LINE).findFirst().orElse(Message.EMPTY);
            return Message.join(Separator.PERIOD, problem, advice);
        }
        if (isFiring && issue.code().equals(KNOWN_BUG)) { // its problem names only the version
            return Message.join(
                    Separator.PERIOD, problem, issue.text().risk(), issue.text().fix());
        }
        return label.equals(EXPIRED) ? Message.of("watch.alarm.expired", problem) : problem;
    }

    Message summaryMessage() {
        return summarize(label, name, finding);
    }

    /** The end of the summary: what was observed, and the forecast of a failover. */
    Message description() {
        return describe(label, finding);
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
