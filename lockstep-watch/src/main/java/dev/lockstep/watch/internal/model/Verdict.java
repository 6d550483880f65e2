package dev.lockstep.watch.internal.model;

import dev.lockstep.doctor.Acceptance;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** The issues of a deployment, a copy or a backup: those that count, and those that the user has accepted. */
public record Verdict(List<Issue> findings, List<WatchState.Accepted> accepted) {

    public static Verdict of(String name, List<Issue> issues, List<Acceptance> acceptances, long now) {
        if (acceptances.isEmpty()) {
            return new Verdict(issues, List.of());
        }
        List<Issue> findings = new ArrayList<>();
        List<WatchState.Accepted> accepted = new ArrayList<>();
        for (Issue issue : issues) {
            Acceptance.of(acceptances, name, issue.finding(), Instant.ofEpochMilli(now))
                    .ifPresentOrElse(
                            each -> accepted.add(new WatchState.Accepted(issue, each.until())),
                            () -> findings.add(issue));
        }
        return new Verdict(findings, accepted);
    }

    public String health() {
        return Issue.health(Issue.worst(findings));
    }
}
