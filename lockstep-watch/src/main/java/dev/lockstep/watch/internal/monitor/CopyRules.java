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

/** Decides what is wrong with one running copy. Time is an argument. */
public final class CopyRules {

    /** A copy rides out a failover or a restart by itself, so a finding must last this long. */
    public static final long PATIENCE = 5_000;

    private static final String UNREACHABLE = "copy-unreachable";
    private static final String BEHIND = "copy-behind";
    private static final String DIFFERS = "copy-differs";
    private static final String UNVERIFIED = "copy-unverified";
    private static final String HINDERED = "copy-hindered";
    private static final String INCOMPLETE = "copy-members";

    public static final List<String> CODES = List.of(UNREACHABLE, INCOMPLETE, HINDERED, BEHIND, DIFFERS, UNVERIFIED);

    private final String where;
    private final Duration mostLag;
    private final Map<String, Long> firstSeen = new HashMap<>();

    /** When the first of the comparisons failed that have failed in a row. */
    private @Nullable Instant firstFailure;

    public CopyRules(String name, Duration mostLag) {
        this.where = "the copy " + name;
        this.mostLag = mostLag;
    }

    /** What the state cannot tell stays as it was, so that no alarm is resolved before its cause is gone. */
    public List<Issue> answered(CopyState state, List<Issue> before, long now) {
        return lasting(found(state, before), before, now);
    }

    private List<Finding> found(CopyState state, List<Issue> before) {
        List<Finding> found = new ArrayList<>();
        if (state.problem() != null) {
            found.add(finding(
                    HINDERED,
                    Severity.ERROR,
                    where + " makes no progress: " + state.problem(),
                    "The target gets no new writes. If the spool fills up, everything must be copied again.",
                    "Remove the cause. The copy then goes on by itself."));
        }
        Long lag = state.lagMillis();
        if (lag == null || state.problem() != null) {
            found.addAll(kept(BEHIND, before));
        } else if (lag > mostLag.toMillis()) {
            found.add(finding(
                    BEHIND,
                    Severity.WARN,
                    String.format(Locale.ROOT, "%s is %.1f s behind its source", where, lag / 1e3),
                    "Readers of the target get old data. If the source is lost now, the target lacks the latest writes.",
                    "Raise or remove the copy's --rate, and check the load of the target and of the network."));
        }
        found.addAll(compared(state.comparison(), before));
        return found;
    }

    private List<Finding> compared(@Nullable Comparison last, List<Issue> before) {
        if (last != null && failed(last)) {
            return failed(last, before);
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
    private List<Finding> failed(Comparison last, List<Issue> before) {
        firstFailure = Objects.requireNonNullElse(firstFailure, last.at());
        List<Finding> found = new ArrayList<>(kept(DIFFERS, before));
        if (!last.at().equals(firstFailure) || !kept(UNVERIFIED, before).isEmpty()) {
            found.add(finding(
                    UNVERIFIED,
                    Severity.WARN,
                    "the comparisons of " + where + " keep failing"
                            + (last.example() == null ? "" : ": " + last.example()),
                    "Nobody would notice if the target differed from the source.",
                    "Remove the cause, which the copy's log names. The copy tries again within five minutes."));
        }
        return found;
    }

    private static List<Finding> kept(String code, List<Issue> before) {
        return before.stream()
                .filter(issue -> issue.code().equals(code))
                .map(Issue::finding)
                .toList();
    }

    /** The copy does not answer, so watch cannot tell whether its problems are gone. It keeps the earlier findings. */
    public List<Issue> silent(String why, List<Issue> before, long now) {
        return keeping(List.of(unreachable(where, why)), Set.of(), before, now);
    }

    /**
     * Not every member answers exactly once. The earlier findings stay, because they may be those of a member that does not.
     *
     * @param others the state of the members that answer; null if none does
     */
    List<Issue> incomplete(List<MemberView> members, @Nullable CopyState others, List<Issue> before, long now) {
        List<Finding> found = new ArrayList<>(others == null ? List.of() : found(others, before));
        for (MemberView member : members) {
            String who = member.member() == null ? where : "member " + member.member() + " of " + where;
            switch (member.status()) {
                case MemberView.SILENT -> found.add(unreachable(who, member.url() + ": " + member.silence()));
                case MemberView.MISSING -> found.add(misplaced(who + " is missing"));
                case MemberView.TWICE -> found.add(misplaced(who + " is there twice, once at " + member.url()));
                case MemberView.FOREIGN ->
                    found.add(misplaced("the sync at " + member.url() + " does not fit the members of " + where));
                default -> {}
            }
        }
        return keeping(found, others == null ? Set.of() : Set.of(UNREACHABLE, INCOMPLETE), before, now);
    }

    private Finding unreachable(String who, String why) {
        return finding(
                UNREACHABLE,
                Severity.ERROR,
                who + " does not answer at " + why,
                "If the copy has stopped, the target gets no new writes.",
                "Read the copy's log, and start it again. It continues where it was.");
    }

    private Finding misplaced(String seen) {
        return finding(
                INCOMPLETE,
                Severity.ERROR,
                seen,
                "Some slots may get no new writes at the target, and a cut-over needs every member.",
                "Run each member once, all with the same number of members. Give watch the address of each under one name.");
    }

    /** Keeps each earlier finding, unless this check has found it again or has a current answer for its code. */
    private List<Issue> keeping(List<Finding> fresh, Set<String> known, List<Issue> before, long now) {
        List<Finding> found = new ArrayList<>(fresh);
        Set<String> replaced = new HashSet<>(known);
        fresh.forEach(finding -> replaced.add(finding.code()));
        before.stream().filter(issue -> !replaced.contains(issue.code())).forEach(issue -> found.add(issue.finding()));
        return lasting(found, before, now);
    }

    private List<Issue> lasting(List<Finding> found, List<Issue> before, long now) {
        firstSeen.keySet().retainAll(found.stream().map(Finding::code).toList());
        firstSeen.replaceAll((code, first) -> Math.min(first, now)); // the clock may have been set back
        found.removeIf(finding -> now - firstSeen.computeIfAbsent(finding.code(), first -> now) < PATIENCE
                && before.stream().noneMatch(issue -> issue.code().equals(finding.code())));
        return Issue.following(before, found, now);
    }

    private Finding finding(String code, Severity severity, String seen, String matters, String cure) {
        return new Finding(code, severity, where, null, null, seen, matters, cure);
    }

    /** Whether a comparison ended with an error. Its counts then say nothing about the keys. */
    public static boolean failed(CopyState.Comparison comparison) {
        return comparison.verdict().equals("failed");
    }
}
