package dev.lockstep.watch.internal.model;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.watch.internal.io.Json;
import java.time.Instant;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A {@link Finding}, and since when it holds. */
public record Issue(
        String code,
        String severity,
        String where,
        @Nullable String shard,
        @Nullable String server,
        String seen,
        String matters,
        String cure,
        Instant since) {

    private static final List<String> HEALTH = List.of("ok", "warn", "error");

    public Issue {
        Json.required(code, where, seen, matters, cure, since, levelOf(severity));
    }

    /** The findings as issues, one for each identity. An issue that held before keeps its beginning. */
    public static List<Issue> following(List<Issue> before, List<Finding> findings, long now) {
        Map<List<String>, Instant> since = new LinkedHashMap<>();
        before.forEach(issue -> since.put(issue.identity(), issue.since));
        Map<List<String>, Issue> issues = new LinkedHashMap<>();
        for (Finding finding : findings) {
            Issue fresh = of(finding, Instant.ofEpochMilli(now));
            issues.merge(fresh.identity(), of(finding, since.getOrDefault(fresh.identity(), fresh.since)), Issue::and);
        }
        return worstFirst(List.copyOf(issues.values()));
    }

    private static Issue of(Finding finding, Instant since) {
        return new Issue(
                finding.code(),
                finding.severity().name().toLowerCase(Locale.ROOT),
                finding.where(),
                finding.shard(),
                finding.server(),
                finding.seen(),
                finding.matters(),
                finding.cure(),
                since);
    }

    /** One rule may find several things at one server, such as two settings that differ. */
    private Issue and(Issue other) {
        String cures = cure.contains(other.cure) ? cure : cure + "\n" + other.cure;
        return new Issue(code, severity, where, shard, server, seen + "\n" + other.seen, matters, cures, since);
    }

    /** One list of several. Of two issues that are the same one, the first stays. */
    @SafeVarargs
    public static List<Issue> together(List<Issue>... lists) {
        Map<List<String>, Issue> all = new LinkedHashMap<>();
        for (List<Issue> list : lists) {
            list.forEach(issue -> all.putIfAbsent(issue.identity(), issue));
        }
        return worstFirst(List.copyOf(all.values()));
    }

    /** Lost data comes before all else. */
    static List<Issue> worstFirst(List<Issue> issues) {
        return issues.stream()
                .sorted(Comparator.comparing(Issue::level)
                        .thenComparing(Issue::isLoss)
                        .reversed())
                .toList();
    }

    /** 0 if there are only notes, 1 for a warning, 2 for an error. */
    public static int worst(List<Issue> issues) {
        int worst = 0;
        for (Issue issue : issues) {
            worst = Math.max(worst, HEALTH.indexOf(issue.severity));
        }
        return worst;
    }

    public static String health(int worst) {
        return HEALTH.get(worst);
    }

    /** What makes two issues the same one, although the figures in their texts change. */
    public List<String> identity() {
        return Arrays.asList(code, severity, where);
    }

    public Finding finding() {
        return finding(shard);
    }

    /** The same in a shard that has this name now. */
    public Finding finding(@Nullable String inShard) {
        return new Finding(code, level(), where, inShard, server, seen, matters, cure);
    }

    public boolean isLoss() {
        return code.equals(Loss.CODE);
    }

    public Severity level() {
        return levelOf(severity);
    }

    private static Severity levelOf(String severity) {
        return switch (severity) {
            case "note" -> Severity.NOTE;
            case "warn" -> Severity.WARN;
            case "error" -> Severity.ERROR;
            default -> throw new IllegalArgumentException("no severity: " + severity);
        };
    }
}
