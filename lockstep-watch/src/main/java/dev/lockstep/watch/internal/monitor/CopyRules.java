package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.CopyState.Comparison;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.WatchState.MemberView;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Derives the findings (problems to report) of one copy, a running {@code lockstep sync} job, from its reported state. A copy may consist
 * of several processes, its members.
 */
public final class CopyRules {

    /** A copy recovers from a failover or a restart by itself, so a problem must last this long to be reported. */
    public static final long DEBOUNCE_MILLIS = 5_000;

    private static final String UNREACHABLE = "copy-unreachable";
    private static final String BEHIND = "copy-behind";
    private static final String DIFFERS = "copy-differs";
    private static final String UNVERIFIED = "copy-unverified";
    private static final String HINDERED = "copy-hindered";
    private static final String INCOMPLETE = "copy-members";

    public static final List<String> CODES = List.of(UNREACHABLE, INCOMPLETE, HINDERED, BEHIND, DIFFERS, UNVERIFIED);

    private final String where;
    private final Duration maxLag;
    private final Map<String, Long> firstSeenMillisByCode = new HashMap<>();

    /** When the current run of failed source-target comparisons began. */
    private @Nullable Instant firstFailure;

    public CopyRules(String name, Duration maxLag) {
        this.where = "the copy " + name;
        this.maxLag = maxLag;
    }

    /** Evaluates a reachable copy. Findings that its state cannot decide are kept, so that no alarm is resolved prematurely. */
    public List<Issue> evaluate(CopyState state, List<Issue> previous, long nowMillis) {
        return debounce(findProblems(state, previous), previous, nowMillis);
    }

    private List<Finding> findProblems(CopyState state, List<Issue> previous) {
        List<Finding> findings = new ArrayList<>();
        if (state.problem() != null) {
            findings.add(finding(
                    HINDERED,
                    Severity.ERROR,
                    where + " makes no progress: " + state.problem(),
                    "The target gets no new writes. If the spool fills up, everything must be copied again.",
                    "Remove the cause. The copy then goes on by itself."));
        }
        Long lagMillis = state.lagMillis();
        if (lagMillis == null || state.problem() != null) {
            findings.addAll(previousWithCode(BEHIND, previous));
        } else if (lagMillis > maxLag.toMillis()) {
            findings.add(finding(
                    BEHIND,
                    Severity.WARN,
                    String.format(Locale.ROOT, "%s is %.1f s behind its source", where, lagMillis / 1e3),
                    "Readers of the target get old data. If the source is lost now, the target lacks the latest writes.",
                    "Raise or remove the copy's --rate, and check the load of the target and of the network."));
        }
        findings.addAll(checkComparison(state.comparison(), previous));
        return findings;
    }

    private List<Finding> checkComparison(@Nullable Comparison last, List<Issue> previous) {
        if (last != null && isFailedComparison(last)) {
            return checkFailedComparison(last, previous);
        }
        firstFailure = null;
        if (last == null || last.different() == 0) {
            return List.of();
        }
        return List.of(finding(
                DIFFERS,
                Severity.ERROR,
                String.format(
                        Locale.ROOT,
                        "%,d of %,d keys of %s differ from the source%s",
                        last.different(),
                        last.keys(),
                        where,
                        last.example() == null ? "" : ", such as " + last.example()),
                "The target is no true copy. Another client may write to it, or it may evict keys.",
                "Run lockstep verify with the copy's --from and --to. It names each key that differs."));
    }

    /** A failover may break one comparison, so only the second failure in a row counts. */
    private List<Finding> checkFailedComparison(Comparison last, List<Issue> previous) {
        firstFailure = Objects.requireNonNullElse(firstFailure, last.at());
        List<Finding> findings = new ArrayList<>(previousWithCode(DIFFERS, previous));
        if (!last.at().equals(firstFailure)
                || !previousWithCode(UNVERIFIED, previous).isEmpty()) {
            findings.add(finding(
                    UNVERIFIED,
                    Severity.WARN,
                    "the comparisons of " + where + " keep failing"
                            + (last.example() == null ? "" : ": " + last.example()),
                    "Nobody would notice if the target differed from the source.",
                    "Remove the cause, which the copy's log names. The copy tries again within five minutes."));
        }
        return findings;
    }

    private static List<Finding> previousWithCode(String code, List<Issue> previous) {
        return previous.stream()
                .filter(issue -> issue.code().equals(code))
                .map(Issue::finding)
                .toList();
    }

    /** The copy does not answer, so watch cannot tell whether its problems are gone. It keeps the earlier findings. */
    public List<Issue> evaluateUnreachable(String reason, List<Issue> previous, long nowMillis) {
        return mergeWithPrevious(List.of(unreachable(where, reason)), Set.of(), previous, nowMillis);
    }

    /**
     * Evaluates a copy with a missing, unreachable, duplicate or unexpected member. Earlier findings are kept, since they may concern an
     * unreachable member.
     *
     * @param reachableState the aggregated state of the reachable members; null if there is none
     */
    List<Issue> evaluateIncomplete(
            List<MemberView> members, @Nullable CopyState reachableState, List<Issue> previous, long nowMillis) {
        List<Finding> findings =
                new ArrayList<>(reachableState == null ? List.of() : findProblems(reachableState, previous));
        for (MemberView member : members) {
            String subject = member.member() == null ? where : "member " + member.member() + " of " + where;
            switch (member.status()) {
                case MemberView.UNREACHABLE ->
                    findings.add(unreachable(subject, member.url() + ": " + member.silence()));
                case MemberView.MISSING -> findings.add(membershipFinding(subject + " is missing"));
                case MemberView.DUPLICATE ->
                    findings.add(membershipFinding(subject + " is there twice, once at " + member.url()));
                case MemberView.FOREIGN ->
                    findings.add(
                            membershipFinding("the sync at " + member.url() + " does not fit the members of " + where));
                default -> {}
            }
        }
        return mergeWithPrevious(
                findings, reachableState == null ? Set.of() : Set.of(UNREACHABLE, INCOMPLETE), previous, nowMillis);
    }

    private Finding unreachable(String subject, String reason) {
        return finding(
                UNREACHABLE,
                Severity.ERROR,
                subject + " does not answer at " + reason,
                "If the copy has stopped, the target gets no new writes.",
                "Read the copy's log, and start it again. It continues where it was.");
    }

    private Finding membershipFinding(String description) {
        return finding(
                INCOMPLETE,
                Severity.ERROR,
                description,
                "Some slots may get no new writes at the target, and a cut-over needs every member.",
                "Run each member once, all with the same number of members. Give watch the address of each under one name.");
    }

    /** Adds the previous findings to the fresh ones, except those whose code was found again or is in {@code recheckedCodes}. */
    private List<Issue> mergeWithPrevious(
            List<Finding> fresh, Set<String> recheckedCodes, List<Issue> previous, long nowMillis) {
        List<Finding> findings = new ArrayList<>(fresh);
        Set<String> replaced = new HashSet<>(recheckedCodes);
        fresh.forEach(finding -> replaced.add(finding.code()));
        previous.stream()
                .filter(issue -> !replaced.contains(issue.code()))
                .forEach(issue -> findings.add(issue.finding()));
        return debounce(findings, previous, nowMillis);
    }

    /**
     * Converts findings to issues (findings with a start time). A new finding is left out until it has lasted for {@code DEBOUNCE_MILLIS}.
     */
    private List<Issue> debounce(List<Finding> findings, List<Issue> previous, long nowMillis) {
        firstSeenMillisByCode
                .keySet()
                .retainAll(findings.stream().map(Finding::code).toList());
        firstSeenMillisByCode.replaceAll(
                (code, first) -> Math.min(first, nowMillis)); // the clock may have been set back
        findings.removeIf(finding ->
                nowMillis - firstSeenMillisByCode.computeIfAbsent(finding.code(), first -> nowMillis) < DEBOUNCE_MILLIS
                        && previous.stream().noneMatch(issue -> issue.code().equals(finding.code())));
        return Issue.fromFindings(previous, findings, nowMillis);
    }

    private Finding finding(String code, Severity severity, String description, String impact, String fix) {
        return new Finding(code, severity, where, null, null, description, impact, fix);
    }

    /** Whether a comparison ended with an error. Its counts then say nothing about the keys. */
    public static boolean isFailedComparison(CopyState.Comparison comparison) {
        return comparison.verdict().equals("failed");
    }
}
