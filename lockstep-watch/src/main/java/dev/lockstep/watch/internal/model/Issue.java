package dev.lockstep.watch.internal.model;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.watch.internal.io.Json;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * An active {@link Finding}, with the time since which it has been active. Serialized as JSON.
 *
 * @param code the rule that found it, such as {@code replica-down}
 * @param severity {@code note}, {@code warn} or {@code error}
 * @param where the affected server, shard or deployment
 * @param seen what was observed
 * @param matters the impact
 * @param cure how to fix it
 * @param awaitsFailover whether it is only a consequence of an outage that an expected failover will end
 * @param whereMessage {@code where} for translation, like the next three; null if it is only known as text
 */
public record Issue(
        String code,
        String severity,
        String where,
        @Nullable String shard,
        @Nullable String server,
        String seen,
        String matters,
        String cure,
        Instant since,
        boolean awaitsFailover,
        @Nullable Message whereMessage,
        @Nullable Message seenMessage,
        @Nullable Message mattersMessage,
        @Nullable Message cureMessage) {

    private static final List<String> HEALTH = List.of("ok", "warn", "error");

    public Issue {
        Json.requireFields(code, where, seen, matters, cure, since, levelOf(severity));
    }

    /** Converts findings to issues, one per identity. An issue that is also in {@code before} keeps its start time. */
    public static List<Issue> fromFindings(List<Issue> before, List<Finding> findings, long nowMillis) {
        Map<List<String>, Instant> since = new LinkedHashMap<>();
        before.forEach(issue -> since.put(issue.identity(), issue.since));
        Map<List<String>, List<Issue>> groups = new LinkedHashMap<>();
        for (Finding finding : findings) {
            Issue fresh = of(finding, Instant.ofEpochMilli(nowMillis));
            groups.computeIfAbsent(fresh.identity(), _ -> new ArrayList<>())
                    .add(of(finding, since.getOrDefault(fresh.identity(), fresh.since)));
        }
        return worstFirst(groups.values().stream().map(Issue::merge).toList());
    }

    public static Issue of(Finding finding, Instant since) {
        return new Issue(
                finding.code(),
                finding.severity().name().toLowerCase(Locale.ROOT),
                finding.where(),
                finding.shard(),
                finding.server(),
                finding.seen(),
                finding.matters(),
                finding.cure(),
                since,
                finding.awaitsFailover(),
                finding.text().where(),
                finding.text().problem(),
                finding.text().risk(),
                finding.text().fix());
    }

    /** One rule may find several things at one server, such as two settings that differ. */
    private static Issue merge(List<Issue> group) {
        Issue first = group.getFirst();
        if (group.size() == 1) {
            return first;
        }
        Finding.Text merged = new Finding.Text(
                first.text().where(),
                group.stream().map(each -> each.text().problem()).collect(Message.joining(Separator.LINE)),
                first.text().risk(),
                group.stream().map(each -> each.text().fix()).distinct().collect(Message.joining(Separator.LINE)));
        Finding finding = Finding.of(first.code, first.level(), first.shard, first.server, merged);
        return of(group.stream().allMatch(Issue::awaitsFailover) ? finding.awaitingFailover() : finding, first.since);
    }

    /** Merges lists. Of two issues with the same identity, the first is kept. */
    @SafeVarargs
    public static List<Issue> union(List<Issue>... lists) {
        Map<List<String>, Issue> all = new LinkedHashMap<>();
        for (List<Issue> list : lists) {
            list.forEach(issue -> all.putIfAbsent(issue.identity(), issue));
        }
        return worstFirst(List.copyOf(all.values()));
    }

    public static List<Finding> findingsWithCode(String code, List<Issue> issues) {
        return issues.stream()
                .filter(issue -> issue.code().equals(code))
                .map(Issue::finding)
                .toList();
    }

    /** Sorts by severity, and within it data losses first. */
    static List<Issue> worstFirst(List<Issue> issues) {
        return issues.stream()
                .sorted(Comparator.comparing(Issue::level)
                        .thenComparing(Issue::isLoss)
                        .reversed())
                .toList();
    }

    /** 0 if there are only notes, 1 for a warning, 2 for an error. */
    public static int worstRank(List<Issue> issues) {
        int worst = 0;
        for (Issue issue : issues) {
            worst = Math.max(worst, HEALTH.indexOf(issue.severity));
        }
        return worst;
    }

    public static String health(int worst) {
        return HEALTH.get(worst);
    }

    /** The key that identifies an issue across checks. It excludes the texts, whose numbers change. */
    public List<String> identity() {
        return Arrays.asList(code, severity, where);
    }

    public Finding finding() {
        return finding(shard);
    }

    /**
     * Converts it to a finding, with the shard's current name. It drops {@code awaitsFailover}, so that a finding that is carried over does
     * not stay hidden after the failover.
     */
    public Finding finding(@Nullable String inShard) {
        return new Finding(code, level(), where, inShard, server, seen, matters, cure, text(), false);
    }

    /** Its texts for translation. */
    public Finding.Text text() {
        return new Finding.Text(
                Texts.orEnglish(whereMessage, where),
                Texts.orEnglish(seenMessage, seen),
                Texts.orEnglish(mattersMessage, matters),
                Texts.orEnglish(cureMessage, cure));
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
            default -> throw new IllegalArgumentException("Unknown severity: " + severity);
        };
    }
}
