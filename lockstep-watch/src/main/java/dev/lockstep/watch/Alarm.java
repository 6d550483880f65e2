package dev.lockstep.watch;

import dev.lockstep.doctor.Severity;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The facts that a receiver gets when a finding appears or is gone.
 *
 * @param status {@code firing} or {@code resolved}, as Prometheus says
 * @param name of the deployment, the copy or the backup
 * @param summary one line for people
 */
record Alarm(int schemaVersion, Instant at, String status, String name, String summary, Issue finding) {

    /** The alarms for a change of findings. A warning that becomes an error fires again, and is not resolved. */
    static List<Alarm> between(String name, List<Issue> before, List<Issue> after, Severity least, long now) {
        List<Alarm> alarms = new ArrayList<>();
        for (Issue issue : onlyIn(after, before, least)) {
            alarms.add(of(now, "firing", name, issue.severity(), issue));
        }
        for (Issue issue : onlyIn(before, after, least)) {
            boolean goesOn = after.stream()
                    .anyMatch(other -> other.level().compareTo(least) >= 0
                            && other.code().equals(issue.code())
                            && other.where().equals(issue.where()));
            if (!goesOn) {
                alarms.add(of(now, "resolved", name, "resolved", issue));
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

    private static Alarm of(long now, String status, String name, String word, Issue issue) {
        String summary = "[" + word + "] " + name + ": " + issue.code() + " at " + issue.where() + ": " + issue.seen();
        return new Alarm(1, Instant.ofEpochMilli(now), status, name, summary.replaceAll("\\p{Cntrl}+", " "), issue);
    }
}
