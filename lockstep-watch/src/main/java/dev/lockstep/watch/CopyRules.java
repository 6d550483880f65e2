package dev.lockstep.watch;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Decides what is wrong with one running copy. Time is an argument. */
final class CopyRules {

    /** A copy rides out a failover or a restart by itself, so a finding must last this long. */
    static final long PATIENCE = 5_000;

    private static final String UNREACHABLE = "copy-unreachable";

    private final String where;
    private final Duration mostLag;
    private final Map<String, Long> firstSeen = new HashMap<>();

    CopyRules(String name, Duration mostLag) {
        this.where = "the copy " + name;
        this.mostLag = mostLag;
    }

    List<Issue> answered(CopyState state, List<Issue> before, long now) {
        List<Finding> found = new ArrayList<>();
        if (state.problem() != null) {
            found.add(finding(
                    "copy-hindered",
                    Severity.ERROR,
                    where + " makes no progress: " + state.problem(),
                    "The target gets no new writes. If the spool fills up, everything must be copied again.",
                    "Remove the cause. The copy then goes on by itself."));
        } else if (state.lagMillis() != null && state.lagMillis() > mostLag.toMillis()) {
            found.add(finding(
                    "copy-behind",
                    Severity.WARN,
                    String.format(Locale.ROOT, "%s is %.1f s behind its source", where, state.lagMillis() / 1e3),
                    "Readers of the target get old data. If the source is lost now, the target lacks the latest writes.",
                    "Raise or remove the copy's --rate, and check the load of the target and of the network."));
        }
        CopyState.Comparison comparison = state.comparison();
        if (comparison != null && comparison.different() > 0) {
            found.add(finding(
                    "copy-differs",
                    Severity.ERROR,
                    String.format(
                            Locale.ROOT,
                            "%,d of %,d keys of %s differ from the source%s",
                            comparison.different(),
                            comparison.keys(),
                            where,
                            comparison.example() == null ? "" : ", such as " + comparison.example()),
                    "The target is no true copy. Another client may write to it, or it may evict keys.",
                    "Run lockstep verify with the copy's --from and --to. It names each key that differs."));
        }
        return lasting(found, before, now);
    }

    /** The copy does not answer, so watch cannot tell whether its problems are gone. It keeps the earlier findings. */
    List<Issue> silent(String why, List<Issue> before, long now) {
        List<Finding> found = new ArrayList<>();
        found.add(finding(
                UNREACHABLE,
                Severity.ERROR,
                where + " does not answer at " + why,
                "If the copy has stopped, the target gets no new writes.",
                "Read the copy's log, and start it again. It continues where it was."));
        before.stream().filter(issue -> !issue.code().equals(UNREACHABLE)).forEach(issue -> found.add(issue.finding()));
        return lasting(found, before, now);
    }

    private List<Issue> lasting(List<Finding> found, List<Issue> before, long now) {
        firstSeen.keySet().retainAll(found.stream().map(Finding::code).toList());
        found.removeIf(finding -> now - firstSeen.computeIfAbsent(finding.code(), first -> now) < PATIENCE
                && before.stream().noneMatch(issue -> issue.code().equals(finding.code())));
        return Issue.following(before, found, now);
    }

    private Finding finding(String code, Severity severity, String seen, String matters, String cure) {
        return new Finding(code, severity, where, null, null, seen, matters, cure);
    }
}
