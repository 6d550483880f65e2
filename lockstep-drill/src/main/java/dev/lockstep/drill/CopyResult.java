package dev.lockstep.drill;

import dev.lockstep.drill.internal.copy.WriteRate;
import dev.lockstep.drill.internal.report.Ids;
import dev.lockstep.drill.internal.report.Words;
import dev.lockstep.sync.SyncProgress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What happened in one drill of copies, as data. {@link CopyReport} shows it.
 *
 * @param source what was copied from
 * @param target what was copied to
 * @param lengthNanos from the first copier's start until the writer pauses, after the last fault
 * @param servers the servers and their settings that are not defaults, one line each
 * @param struck the injected faults, in their order
 * @param kills every copier that was killed, in their order
 * @param restarts the last output of each copier that ended before it began to copy, for example during a failover
 * @param samples the progress of the copy over time
 * @param findings of each judge
 * @param cutOver with which the drill ended; null if none was ordered
 */
public record CopyResult(
        CopyDrillSettings settings,
        CopyDrillSettings.Kind source,
        CopyDrillSettings.Kind target,
        long lengthNanos,
        List<String> servers,
        List<Struck> struck,
        List<Kill> kills,
        List<String> restarts,
        List<Sample> samples,
        Figures figures,
        List<Judged> findings,
        Verdict verdict,
        Distances distances,
        @Nullable CutOver cutOver) {

    private static final Set<CopyFault> KILLS =
            Set.of(CopyFault.KILL_COPIER, CopyFault.KILL_MEMBER, CopyFault.REPLACE_MEMBER);

    /** The round trips between the copier and the servers of each side. */
    public record Distances(Duration source, Duration target) {}

    /**
     * The cut-over by order, while the application went on writing.
     *
     * @param done whether the order reported success
     * @param sourcePauses whether the source allowed CLIENT PAUSE; if not, the drill stopped its writer when it was told to
     * @param took from the order until its result
     * @param down for how much of that time the application could not write; zero if the cut-over is not done
     * @param steps the progress that the order showed
     */
    public record CutOver(boolean done, boolean sourcePauses, Duration took, Duration down, List<String> steps) {
        public CutOver {
            steps = List.copyOf(steps);
        }
    }

    /**
     * One fault as it happened. Times are nanoseconds since the first copier was started.
     *
     * @param victim what the fault struck
     * @param phase of the copy at that time
     * @param healedNanos when it was healed
     * @param wholeNanos when both deployments had recovered
     */
    public record Struck(
            CopyFault fault,
            String victim,
            SyncProgress.Phase phase,
            long fromNanos,
            long healedNanos,
            long wholeNanos) {}

    /**
     * A copier's end by SIGKILL.
     *
     * @param phase the last phase that the copier had reported
     */
    public record Kill(long atNanos, SyncProgress.Phase phase) {}

    /** How far the copy was at a moment. */
    public record Sample(long atNanos, SyncProgress.Phase phase, long lagBytes, long lagMillis, long writes) {}

    /**
     * What was counted.
     *
     * @param writes how many the source acknowledged
     * @param unknown how many writes have an unknown outcome
     * @param refused how many the source refused, such as a RENAME of what is not there
     * @param keys how many the source held at the end
     * @param caughtUpMillis how long it took after the writer had paused until the copy was in sync; -1 if it never was
     * @param fullCopies how many full copies were begun or resumed
     */
    public record Figures(long writes, long unknown, long refused, long keys, long caughtUpMillis, long fullCopies) {}

    /**
     * What one judge found.
     *
     * @param judged how many items the judge could check
     * @param found how many of them are wrong
     * @param evidence some of the wrong items, in words
     */
    public record Judged(String judge, long judged, long found, List<String> evidence) {
        public Judged {
            evidence = List.copyOf(evidence);
        }

        /** What the wrong items are, for people. Programs match {@link #judge()}, which stays the same in every release. */
        public String label() {
            return judge.equals("in step at the end") ? "copies that were still behind at the end" : judge;
        }
    }

    public CopyResult {
        servers = List.copyOf(servers);
        struck = List.copyOf(struck);
        kills = List.copyOf(kills);
        restarts = List.copyOf(restarts);
        samples = List.copyOf(samples);
        findings = List.copyOf(findings);
    }

    /** The result of a drill without distances and without a cut-over. */
    public CopyResult(
            CopyDrillSettings settings,
            CopyDrillSettings.Kind source,
            CopyDrillSettings.Kind target,
            long lengthNanos,
            List<String> servers,
            List<Struck> struck,
            List<Kill> kills,
            List<String> restarts,
            List<Sample> samples,
            Figures figures,
            List<Judged> findings,
            Verdict verdict) {
        this(
                settings,
                source,
                target,
                lengthNanos,
                servers,
                struck,
                kills,
                restarts,
                samples,
                figures,
                findings,
                verdict,
                new Distances(Duration.ZERO, Duration.ZERO),
                null);
    }

    /** How many copiers were killed while a snapshot was being copied. */
    public long killsInFullCopy() {
        return kills.stream()
                .filter(kill -> kill.phase() == SyncProgress.Phase.FULL_COPY)
                .count();
    }

    /** What all judges found together. */
    long wrong() {
        return findings.stream().mapToLong(Judged::found).sum();
    }

    /** The result in one sentence. */
    public String headline() {
        String route = source.id() + " to " + target.id();
        String rate = "";
        if (settings.changes() != null) {
            route += " without PSYNC (" + settings.changes().id() + ")";
            rate = " (" + Words.number(WriteRate.perSecond(samples, lengthNanos)) + " per second)";
        }
        if (settings.members() > 1) {
            route += " by " + settings.members() + " members";
        }
        String faults = Words.number(figures.writes()) + " writes" + rate + ", " + struck.size() + " faults, "
                + kills.size() + " copiers killed, " + killsInFullCopy() + " of them in the full copy";
        return switch (verdict.kind()) {
            case VALID ->
                "The copy from " + route + " is equal: " + Words.number(figures.keys()) + " keys after " + faults + ".";
            case INVALID -> "The copy from " + route + " is wrong after " + faults + ": " + first() + ".";
            case UNKNOWN -> "The drill did not see enough of the copy from " + route + " to say: " + first() + ".";
        };
    }

    private String first() {
        return verdict.reasons().isEmpty() ? "" : verdict.reasons().get(0).replaceAll("\\s+", " ");
    }

    /** Every fault with the phase in which it struck, such as {@code kill-source@live}, with commas between them. */
    public String faultsInShort() {
        List<String> all = new ArrayList<>();
        struck.forEach(one -> all.add(one.fault().id() + "@" + Ids.of(one.phase())));
        long beside = kills.size()
                - struck.stream().filter(one -> KILLS.contains(one.fault())).count();
        if (beside > 0) {
            all.add(beside + "*kill-copier@meanwhile");
        }
        return String.join(",", all);
    }

    /** How often each kind of fault happened, such as {@code 2 kill-source, 1 kill-target}. */
    String faultCounts() {
        Map<CopyFault, Integer> counts = new EnumMap<>(CopyFault.class);
        struck.forEach(one -> counts.merge(one.fault(), 1, Integer::sum));
        return counts.entrySet().stream()
                .map(count -> count.getValue() + " " + count.getKey().id())
                .collect(Collectors.joining(", "));
    }

    /** The result as text, with one line for each fault and finding. */
    public String text() {
        StringBuilder text = new StringBuilder(verdict.kind() + "  " + headline() + "\n");
        if (settings.changes() != null && !servers.isEmpty()) {
            text.append("  ").append(servers.get(0)).append('\n');
        }
        text.append("  the copier was ").append(inWords(distances)).append('\n');
        struck.forEach(one -> text.append(String.format(
                Locale.ROOT,
                "  %7.1f s  %s: %s, while %s%n",
                one.fromNanos() / 1e9,
                one.fault().id(),
                one.victim(),
                Ids.of(one.phase()))));
        if (settings.members() > 1) {
            text.append("  in all: ")
                    .append(faultCounts())
                    .append("; ")
                    .append(figures.fullCopies())
                    .append(" full copies of a member\n");
        }
        findings.forEach(one -> {
            text.append("  ").append(one.label()).append(": ");
            text.append(Words.number(one.found())).append(" of ").append(Words.number(one.judged()));
            text.append(one.found() == 0 ? "\n" : " wrong\n");
            one.evidence().forEach(line -> text.append("    ").append(line).append('\n'));
        });
        verdict.reasons().forEach(reason -> text.append("  ").append(reason).append('\n'));
        if (figures.caughtUpMillis() >= 0) {
            text.append("  in step ")
                    .append(Words.duration(Duration.ofMillis(figures.caughtUpMillis())))
                    .append(" after the writer had paused\n");
        }
        if (cutOver != null) {
            text.append("  ").append(inWords(cutOver)).append('\n');
        }
        return text.toString();
    }

    static String inWords(Distances distances) {
        return distances.source().toMillis() + " ms from the source and "
                + distances.target().toMillis() + " ms from the target";
    }

    static String inWords(CutOver cutOver) {
        String took = Words.millis(cutOver.took().toNanos());
        return "the cut-over by order, " + (cutOver.sourcePauses() ? "with" : "without") + " CLIENT PAUSE, "
                + (cutOver.done()
                        ? "took " + took + "; the application could not write for "
                                + Words.millis(cutOver.down().toNanos())
                        : "failed after " + took);
    }
}
