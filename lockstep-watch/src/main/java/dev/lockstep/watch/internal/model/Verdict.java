package dev.lockstep.watch.internal.model;

import dev.lockstep.doctor.Acceptance;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * The issues of a monitored deployment, copy or backup, split into those that affect its health and those that the user has silenced with
 * {@code --accept}.
 */
public record Verdict(List<Issue> findings, List<WatchState.Accepted> accepted) {

    public static Verdict of(String name, List<Issue> issues, List<Acceptance> acceptances, long nowMillis) {
        if (acceptances.isEmpty()) {
            return new Verdict(issues, List.of());
        }
        List<Issue> findings = new ArrayList<>();
        List<WatchState.Accepted> accepted = new ArrayList<>();
        for (Issue issue : issues) {
            Acceptance.of(acceptances, name, issue.finding(), Instant.ofEpochMilli(nowMillis))
                    .ifPresentOrElse(
                            each -> accepted.add(new WatchState.Accepted(issue, each.until())),
                            () -> findings.add(issue));
        }
        return new Verdict(findings, accepted);
    }

    public String health() {
        return Issue.health(Issue.worstRank(findings));
    }
}
