package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.CopyState.Comparison;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.Texts;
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

/** Derives the findings of one copy from its reported state. */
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

    private final Message where;
    private final Message job;
    private final Duration maxLag;
    private final Map<String, Long> firstSeenMillisByCode = new HashMap<>();

    /** When the current run of failed source-target comparisons began. */
    private @Nullable Instant firstFailure;

    public CopyRules(String name, Duration maxLag) {
        this.where = Message.of("watch.where.copy", name);
        this.job = Message.of("watch.copy.job", name);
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
                    Message.of("watch.copy.hindered", job, Texts.orEnglish(state.problemMessage(), state.problem())),
                    Message.of("watch.copy.hindered.risk"),
                    Message.of("watch.copy.hindered.fix")));
        }
        Long lagMillis = state.lagMillis();
        if (lagMillis == null || state.problem() != null) {
            findings.addAll(Issue.findingsWithCode(BEHIND, previous));
        } else if (lagMillis > maxLag.toMillis()) {
            findings.add(finding(
                    BEHIND,
                    Severity.WARN,
                    Message.of("watch.copy.behind", job, String.format(Locale.ROOT, "%.1f", lagMillis / 1e3)),
                    Message.of("watch.copy.behind.risk"),
                    Message.of("watch.copy.behind.fix")));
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
                last.example() == null
                        ? Message.of("watch.copy.differs", job, last.different(), last.keys())
                        : Message.of("watch.copy.differs-example", job, last.different(), last.keys(), example(last)),
                Message.of("watch.copy.differs.risk"),
                Message.of("watch.copy.differs.fix")));
    }

    private static Message example(Comparison comparison) {
        return Texts.orEnglish(comparison.exampleMessage(), Objects.requireNonNullElse(comparison.example(), ""));
    }

    /** A failover may break one comparison, so only the second failure in a row counts. */
    private List<Finding> checkFailedComparison(Comparison last, List<Issue> previous) {
        firstFailure = Objects.requireNonNullElse(firstFailure, last.at());
        List<Finding> findings = new ArrayList<>(Issue.findingsWithCode(DIFFERS, previous));
        if (!last.at().equals(firstFailure)
                || !Issue.findingsWithCode(UNVERIFIED, previous).isEmpty()) {
            findings.add(finding(
                    UNVERIFIED,
                    Severity.WARN,
                    Message.join(Separator.COLON, Message.of("watch.copy.unverified", job), example(last)),
                    Message.of("watch.copy.unverified.risk"),
                    Message.of("watch.copy.unverified.fix")));
        }
        return findings;
    }

    /** The copy does not answer, so watch cannot tell whether its problems are gone. It keeps the earlier findings. */
    public List<Issue> evaluateUnreachable(String url, @Nullable Message reason, List<Issue> previous, long nowMillis) {
        return mergeWithPrevious(List.of(unreachable(job, url, reason)), Set.of(), previous, nowMillis);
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
            Message subject = member.member() == null ? job : Message.of("watch.copy.member", member.member(), job);
            switch (member.status()) {
                case MemberView.UNREACHABLE ->
                    findings.add(unreachable(subject, member.url(), member.silenceMessage()));
                case MemberView.MISSING ->
                    findings.add(membershipFinding(Message.of("watch.copy.member-missing", subject)));
                case MemberView.DUPLICATE ->
                    findings.add(membershipFinding(Message.of("watch.copy.member-duplicate", subject, member.url())));
                case MemberView.FOREIGN ->
                    findings.add(membershipFinding(Message.of("watch.copy.member-foreign", member.url(), job)));
                default -> {}
            }
        }
        return mergeWithPrevious(
                findings, reachableState == null ? Set.of() : Set.of(UNREACHABLE, INCOMPLETE), previous, nowMillis);
    }

    private Finding unreachable(Message subject, @Nullable String url, @Nullable Message reason) {
        return finding(
                UNREACHABLE,
                Severity.ERROR,
                Message.of("watch.copy.unreachable", subject, url, reason),
                Message.of("watch.copy.unreachable.risk"),
                Message.of("watch.copy.unreachable.fix"));
    }

    private Finding membershipFinding(Message description) {
        return finding(
                INCOMPLETE,
                Severity.ERROR,
                description,
                Message.of("watch.copy.members.risk"),
                Message.of("watch.copy.members.fix"));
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

    /** Converts findings to issues. A new finding is left out until it has lasted for {@code DEBOUNCE_MILLIS}. */
    private List<Issue> debounce(List<Finding> findings, List<Issue> previous, long nowMillis) {
        firstSeenMillisByCode
                .keySet()
                .retainAll(findings.stream().map(Finding::code).toList());
        firstSeenMillisByCode.replaceAll((_, first) -> Math.min(first, nowMillis)); // the clock may have been set back
        findings.removeIf(finding ->
                nowMillis - firstSeenMillisByCode.computeIfAbsent(finding.code(), _ -> nowMillis) < DEBOUNCE_MILLIS
                        && previous.stream().noneMatch(issue -> issue.code().equals(finding.code())));
        return Issue.fromFindings(previous, findings, nowMillis);
    }

    private Finding finding(String code, Severity severity, Message description, Message impact, Message fix) {
        return Finding.of(code, severity, null, null, new Finding.Text(where, description, impact, fix));
    }

    /** Whether a comparison ended with an error. Its counts then say nothing about the keys. */
    public static boolean isFailedComparison(CopyState.Comparison comparison) {
        return comparison.verdict().equals("failed");
    }
}
