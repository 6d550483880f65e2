package dev.lockstep.drill;

import dev.lockstep.drill.internal.report.EnumIds;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.topology.internal.Plural;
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
 * The result of one copy drill. {@link CopyReport} renders it.
 *
 * @param source the topology of the source
 * @param target the topology of the target
 * @param lengthNanos the time from the first copier's start until the writer pauses, after the last fault
 * @param servers the servers and their non-default settings, one line each
 * @param struck the injected faults, in time order
 * @param kills the copiers that were killed, in time order
 * @param restarts the last output of each copier that exited before it began to copy, for example during a failover
 * @param samples the progress of the copy over time
 * @param findings the result of each judge
 * @param cutOver the cut-over that ended the drill; null if a promotion ended it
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

    private static final Set<CopyFault> COPIER_KILL_FAULTS =
            Set.of(CopyFault.KILL_COPIER, CopyFault.STOP_COPIER, CopyFault.KILL_MEMBER, CopyFault.REPLACE_MEMBER);

    /** The round-trip times between the copier and the servers of each side. */
    public record Distances(Duration source, Duration target) {}

    /**
     * The final switch from source to target, requested while the application was still writing.
     *
     * @param done whether the cut-over reported success
     * @param sourcePauses whether the source allowed CLIENT PAUSE; if not, the drill stopped its writer when prompted
     * @param took the time from the request until its result
     * @param down the part of that time in which the application could not write; zero if the cut-over failed
     * @param steps the progress messages of the cut-over
     */
    public record CutOver(boolean done, boolean sourcePauses, Duration took, Duration down, List<String> steps) {
        public CutOver {
            steps = List.copyOf(steps);
        }
    }

    /**
     * One injected fault. Times are nanoseconds since the first copier was started.
     *
     * @param victim a description of the fault's target
     * @param phase the phase of the copy at that time
     * @param healedNanos when the fault was healed
     * @param wholeNanos when both deployments had recovered
     */
    public record Struck(
            CopyFault fault,
            String victim,
            SyncProgress.Phase phase,
            long fromNanos,
            long healedNanos,
            long wholeNanos) {

        /** The {@link #victim} as reports show it. */
        public String victimLabel() {
            return CheckLabels.ofTarget(victim);
        }
    }

    /**
     * The kill of a copier process with SIGKILL.
     *
     * @param phase the last phase that the copier had reported
     */
    public record Kill(long atNanos, SyncProgress.Phase phase) {}

    /** The progress of the copy at one point in time. */
    public record Sample(long atNanos, SyncProgress.Phase phase, long lagBytes, long lagMillis, long writes) {}

    /**
     * The drill's statistics.
     *
     * @param writes writes that the source acknowledged
     * @param unknown writes with an unknown outcome
     * @param refused writes that the source refused, such as a RENAME of a missing key
     * @param keys the number of keys in the source at the end
     * @param caughtUpMillis the time from the writer's pause until the copy was in sync; -1 if it never was
     * @param fullCopies full copies that were begun or resumed
     */
    public record Figures(long writes, long unknown, long refused, long keys, long caughtUpMillis, long fullCopies) {}

    /**
     * The result of one check.
     *
     * @param judge the name of the check
     * @param judged the number of items checked
     * @param found the number of wrong items
     * @param evidence descriptions of some of the wrong items
     */
    public record Judged(String judge, long judged, long found, List<String> evidence) {
        public Judged {
            evidence = List.copyOf(evidence);
        }

        /** The check's title in reports. Programs should match {@link #judge()} instead, which stays the same in every release. */
        public String label() {
            return CheckLabels.of(judge);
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

    /** How many copiers were killed while a snapshot was being copied. */
    public long killsInFullCopy() {
        return kills.stream()
                .filter(kill -> kill.phase() == SyncProgress.Phase.FULL_COPY)
                .count();
    }

    /** The number of wrong items, summed over all checks. */
    long violationCount() {
        return findings.stream().mapToLong(Judged::found).sum();
    }

    /** How many writes the source acknowledged per second, between the copier's first report and the last write. */
    public static long writesPerSecond(List<Sample> samples, long lengthNanos) {
        List<Sample> samplesUnderLoad = samples.stream()
                .filter(sample -> sample.atNanos() <= lengthNanos)
                .toList();
        if (samplesUnderLoad.size() < 2) {
            return 0;
        }
        Sample first = samplesUnderLoad.getFirst();
        Sample last = samplesUnderLoad.getLast();
        return Math.round((last.writes() - first.writes()) * 1e9 / Math.max(1, last.atNanos() - first.atNanos()));
    }

    /** The result in one sentence. */
    public String headline() {
        String route = source.id() + " to " + target.id();
        String rate = "";
        if (settings.changes() != null) {
            route += " without PSYNC (" + settings.changes().id() + ")";
            rate = " (" + Formats.number(writesPerSecond(samples, lengthNanos)) + " per second)";
        }
        if (settings.members() > 1) {
            route += " with " + settings.members() + " sync processes";
        }
        String summary = Plural.of(figures.writes(), "write") + rate + ", " + Plural.of(struck.size(), "fault")
                + " and " + Plural.of(kills.size(), "kill") + " of the sync process"
                + (kills.isEmpty() ? "" : " (" + killsInFullCopy() + " during the full copy)");
        return switch (verdict.kind()) {
            case VALID ->
                "Sync from " + route + ": "
                        + (settings.promotes()
                                ? "the promoted target has every write before the reported times ("
                                : "the target matches the source (")
                        + Plural.of(figures.keys(), "key")
                        + ") after " + summary + ".";
            case INVALID ->
                "Sync from " + route + " failed its checks after " + summary + ". First failure: " + firstReason()
                        + ".";
            case UNKNOWN -> "The sync drill (" + route + ") is inconclusive: " + firstReason() + ".";
        };
    }

    private String firstReason() {
        return verdict.reasons().isEmpty() ? "" : verdict.reasons().getFirst().replaceAll("\\s+", " ");
    }

    /** A comma-separated list of the faults, each with the phase in which it was injected, such as {@code kill-source@live}. */
    public String faultsInShort() {
        List<String> entries = new ArrayList<>();
        struck.forEach(injected -> entries.add(injected.fault().id() + "@" + EnumIds.of(injected.phase())));
        // A copier is also killed during other faults. Such kills are not faults of their own, so they are listed as
        // one count.
        long killsDuringOtherFaults = kills.size()
                - struck.stream()
                        .filter(injected -> COPIER_KILL_FAULTS.contains(injected.fault()))
                        .count();
        if (killsDuringOtherFaults > 0) {
            entries.add(killsDuringOtherFaults + "*kill-copier@meanwhile");
        }
        return String.join(",", entries);
    }

    /** How often each kind of fault happened, such as {@code 2 kill-source, 1 kill-target}. */
    String faultCounts() {
        Map<CopyFault, Integer> counts = new EnumMap<>(CopyFault.class);
        struck.forEach(injected -> counts.merge(injected.fault(), 1, Integer::sum));
        return counts.entrySet().stream()
                .map(count -> count.getValue() + " " + count.getKey().id())
                .collect(Collectors.joining(", "));
    }

    /** The result as text, with one line for each fault and finding. */
    public String text() {
        StringBuilder text = new StringBuilder(verdict.kind() + "  " + headline() + "\n");
        if (settings.changes() != null && !servers.isEmpty()) {
            text.append("  ").append(servers.getFirst()).append('\n');
        }
        text.append("  simulated network latency: ").append(describe(distances)).append('\n');
        struck.forEach(injected -> text.append(String.format(
                Locale.ROOT,
                "  %7.1f s  %s: %s (phase: %s)%n",
                injected.fromNanos() / 1e9,
                injected.fault().id(),
                injected.victimLabel(),
                EnumIds.of(injected.phase()))));
        if (settings.members() > 1) {
            String copies = figures.fullCopies() + (figures.fullCopies() == 1 ? " full copy" : " full copies");
            text.append("  total: " + faultCounts() + "; " + copies + " across all sync processes\n");
        }
        findings.forEach(finding -> {
            text.append("  ").append(finding.label()).append(": ");
            text.append(Formats.number(finding.found())).append(" of ").append(Formats.number(finding.judged()));
            text.append(finding.found() == 0 ? "\n" : " (failed)\n");
            finding.evidence().forEach(line -> text.append("    ").append(line).append('\n'));
        });
        verdict.reasons().forEach(reason -> text.append("  ").append(reason).append('\n'));
        if (figures.caughtUpMillis() >= 0) {
            text.append("  caught up ")
                    .append(Formats.duration(Duration.ofMillis(figures.caughtUpMillis())))
                    .append(" after writes stopped\n");
        }
        if (cutOver != null) {
            text.append("  ").append(describe(cutOver)).append('\n');
        }
        return text.toString();
    }

    static String describe(Distances distances) {
        return distances.source().toMillis() + " ms to the source and "
                + distances.target().toMillis() + " ms to the target";
    }

    static String describe(CutOver cutOver) {
        String took = Formats.millis(cutOver.took().toNanos());
        return "the cut-over, " + (cutOver.sourcePauses() ? "with" : "without") + " CLIENT PAUSE, "
                + (cutOver.done()
                        ? "took " + took + "; application writes were blocked for "
                                + Formats.millis(cutOver.down().toNanos())
                        : "failed after " + took);
    }
}
