package dev.lockstep.drill;

import dev.lockstep.drill.internal.report.Headline;
import dev.lockstep.drill.internal.report.ReportPage;
import dev.lockstep.topology.internal.Causes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import java.util.stream.Collectors;

/**
 * A series of drills with consecutive seeds. Their reports and a summary are written to one folder.
 *
 * <p>The folder keeps the results, so a restarted campaign continues where it stopped. A drill that cannot run to its end counts as
 * UNKNOWN, and the others still run. Not thread-safe.
 */
public final class Campaign {

    /**
     * The result of one seed.
     *
     * @param headline the result in one sentence, or why there is none
     * @param controls the results of the clients or caches that ran only for comparison, in sentences; empty if there is no result
     * @param faults the kinds of the injected faults in their order, separated by commas
     * @param command the command line that repeats the drill
     */
    public record Entry(
            long seed, Verdict.Kind verdict, String headline, String controls, String faults, String command) {}

    /** Runs one drill of a campaign. */
    interface Runner {
        DrillResult run(DrillSettings settings) throws InterruptedException;
    }

    /** The parts of a drill's result that a campaign saves: the data of its {@code Entry}, and its HTML report. */
    private record DrillOutcome(Verdict verdict, String headline, String controls, String faults, String reportHtml) {}

    private interface Task {
        DrillOutcome run() throws InterruptedException;
    }

    /** A drill that has yet to run, with the command line that repeats it. */
    private record PlannedDrill(String command, Task task) {}

    private final long firstSeed;
    private final int count;
    private final LongFunction<PlannedDrill> drillForSeed;
    private final Path folder;

    /**
     * Creates a campaign of client drills.
     *
     * @param settings the settings of the first drill; the others differ only in their seed, which increases by one
     * @param count the number of drills, at least 1
     * @param folder receives {@code seed-N.html}, {@code results.tsv} and {@code summary.txt}; created if missing
     * @param listener receives the progress of each drill
     */
    public Campaign(DrillSettings settings, int count, Path folder, DrillListener listener) {
        this(
                settings,
                count,
                folder,
                seedSettings -> Drill.of(seedSettings).listener(listener).run());
    }

    Campaign(DrillSettings settings, int count, Path folder, Runner runner) {
        this(settings.seed(), count, folder, seed -> plan(settings.withSeed(seed), runner));
        DrillSettings.require(
                !settings.isStory(),
                "A campaign (a series of drills) requires a random fault schedule; specify a seed or a duration");
    }

    /** As {@link #Campaign(DrillSettings, int, Path, DrillListener)}, for copy drills. */
    public Campaign(CopyDrillSettings settings, int count, Path folder, DrillListener listener) {
        this(settings.seed(), count, folder, seed -> plan(settings.withSeed(seed), listener));
    }

    /** As {@link #Campaign(DrillSettings, int, Path, DrillListener)}, for database drills. */
    public Campaign(DatabaseDrillSettings settings, int count, Path folder, DrillListener listener) {
        this(settings.seed(), count, folder, seed -> plan(settings.withSeed(seed), listener));
    }

    private Campaign(long firstSeed, int count, Path folder, LongFunction<PlannedDrill> drillForSeed) {
        DrillSettings.require(count >= 1, "--campaign must be at least 1, but was " + count);
        this.firstSeed = firstSeed;
        this.count = count;
        this.folder = folder;
        this.drillForSeed = drillForSeed;
    }

    private static PlannedDrill plan(DrillSettings settings, Runner runner) {
        return new PlannedDrill(settings.command(), () -> {
            DrillResult result = runner.run(settings);
            String faults = faultIds(result.faults());
            return new DrillOutcome(
                    result.verdict(),
                    Headline.of(result),
                    Headline.describeControls(result),
                    faults,
                    Report.html(result));
        });
    }

    private static PlannedDrill plan(DatabaseDrillSettings settings, DrillListener listener) {
        return new PlannedDrill(settings.command(), () -> {
            DatabaseResult result = Drill.of(settings).listener(listener).run();
            String faults = faultIds(result.faults());
            return new DrillOutcome(
                    result.verdict(), result.headline(), result.controls(), faults, DatabaseReport.html(result));
        });
    }

    private static PlannedDrill plan(CopyDrillSettings settings, DrillListener listener) {
        return new PlannedDrill(settings.command(), () -> {
            CopyResult result = Drill.of(settings).listener(listener).run();
            return new DrillOutcome(
                    result.verdict(), result.headline(), "", result.faultsInShort(), CopyReport.html(result));
        });
    }

    private static String faultIds(List<FaultWindow> faults) {
        return faults.stream().map(fault -> fault.kind().id()).collect(Collectors.joining(","));
    }

    /**
     * Runs the drills whose results are not in the folder yet.
     *
     * @return the results of all, in the order of seeds
     * @throws IllegalArgumentException if the folder has results of other settings
     * @throws InterruptedException if the thread is interrupted; the folder keeps the results so far
     * @throws UncheckedIOException if the folder cannot be read or written
     */
    public List<Entry> run() throws InterruptedException {
        List<Entry> entries = new ArrayList<>();
        try {
            Files.createDirectories(folder);
            CampaignResults results = new CampaignResults(folder.resolve("results.tsv"));
            for (int i = 0; i < count; i++) {
                long seed = firstSeed + i;
                PlannedDrill drill = drillForSeed.apply(seed);
                Entry entry = results.find(seed, drill.command());
                if (entry == null) {
                    entry = run(seed, drill);
                    results.add(entry);
                }
                entries.add(entry);
                Files.writeString(folder.resolve("summary.txt"), summary(entries));
            }
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot read or write the directory " + folder + ": " + e, e);
        }
        return entries;
    }

    private Entry run(long seed, PlannedDrill drill) throws InterruptedException {
        try {
            DrillOutcome outcome = drill.task().run();
            ReportPage.write(outcome.reportHtml(), folder.resolve("seed-" + seed + ".html"));
            return new Entry(
                    seed,
                    outcome.verdict().kind(),
                    outcome.headline(),
                    outcome.controls(),
                    outcome.faults(),
                    drill.command());
        } catch (RuntimeException e) {
            // Code that waits for servers wraps an interrupt in an exception of its own.
            if (Thread.interrupted() || Causes.find(e, InterruptedException.class) != null) {
                InterruptedException stopped =
                        new InterruptedException("Interrupted during the drill with seed " + seed);
                stopped.initCause(e);
                throw stopped;
            }
            String reason = String.valueOf(e.getMessage()).replaceAll("\\s+", " ");
            return new Entry(seed, Verdict.Kind.UNKNOWN, "The drill failed: " + reason, "", "", drill.command());
        }
    }

    /** Formats the count of each verdict, followed by a line for each seed. */
    public static String summary(List<Entry> entries) {
        StringBuilder text = new StringBuilder();
        for (Verdict.Kind kind : Verdict.Kind.values()) {
            long verdictCount =
                    entries.stream().filter(entry -> entry.verdict() == kind).count();
            text.append(verdictCount).append(' ').append(kind).append(kind == Verdict.Kind.UNKNOWN ? "\n" : ", ");
        }
        for (Entry entry : entries) {
            text.append(entry.verdict() + "  seed " + entry.seed() + "  " + entry.headline());
            if (entry.verdict() != Verdict.Kind.VALID) {
                text.append("  Rerun: ").append(entry.command());
            }
            text.append('\n');
        }
        return text.toString();
    }
}
