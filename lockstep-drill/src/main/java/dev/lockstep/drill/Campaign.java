package dev.lockstep.drill;

import dev.lockstep.topology.internal.Causes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Drills of consecutive seeds, one after another, each with its report in one folder, and a summary.
 *
 * <p>The folder keeps the results, so a restarted campaign continues where it stopped. A drill that cannot run to its end counts as
 * UNKNOWN, and the others still run. Not thread-safe.
 */
public final class Campaign {

    /**
     * The result of one seed.
     *
     * @param headline the result in one sentence, or why there is none
     * @param controls the results of the controls, in sentences; empty if there is no result
     * @param faults the kinds of the injected faults in their order, separated by commas
     * @param command the command line that repeats the drill
     */
    public record Entry(
            long seed, Verdict.Kind verdict, String headline, String controls, String faults, String command) {}

    /** Runs one drill of a campaign. */
    interface Runner {
        DrillResult run(DrillSettings settings) throws InterruptedException;
    }

    /** Runs a drill and writes its report. */
    private interface Task {
        Entry run(Path report) throws InterruptedException;
    }

    /** A drill that has yet to run, with the command line that repeats it. */
    record Planned(long seed, String command, Task task) {}

    private final List<Planned> plan;
    private final Path folder;

    /**
     * A plan of drills.
     *
     * @param settings of the first one; the others differ in their seed only, which grows by one
     * @param count how many, from 1
     * @param folder for {@code seed-N.html}, {@code results.tsv} and {@code summary.txt}; made if it is missing
     * @param listener receives the progress of each drill
     */
    public Campaign(DrillSettings settings, int count, Path folder, DrillListener listener) {
        this(settings, count, folder, each -> new Drill(each).listener(listener).run());
    }

    Campaign(DrillSettings settings, int count, Path folder, Runner runner) {
        this(count, i -> ofClients(settings.withSeed(settings.seed() + i), runner), folder);
        DrillSettings.require(!settings.isStory(), "the default drill has no other seeds; give a seed or a duration");
    }

    /** As {@link #Campaign(DrillSettings, int, Path, DrillListener)}, for copy drills. */
    public Campaign(CopyDrillSettings settings, int count, Path folder, DrillListener listener) {
        this(count, i -> ofCopies(settings.withSeed(settings.seed() + i), listener), folder);
    }

    /** As {@link #Campaign(DrillSettings, int, Path, DrillListener)}, for database drills. */
    public Campaign(DatabaseDrillSettings settings, int count, Path folder, DrillListener listener) {
        this(count, i -> ofCaches(settings.withSeed(settings.seed() + i), listener), folder);
    }

    private Campaign(int count, IntFunction<Planned> plan, Path folder) {
        DrillSettings.require(count >= 1, "a campaign has at least one drill; got " + count);
        this.plan = IntStream.range(0, count).mapToObj(plan).toList();
        this.folder = folder;
    }

    private static Planned ofClients(DrillSettings settings, Runner runner) {
        return new Planned(settings.seed(), settings.command(), report -> {
            DrillResult result = runner.run(settings);
            Report.write(result, report);
            return new Entry(
                    settings.seed(),
                    result.verdict().kind(),
                    Headline.of(result),
                    Headline.controls(result),
                    inShort(result.faults()),
                    settings.command());
        });
    }

    private static Planned ofCaches(DatabaseDrillSettings settings, DrillListener listener) {
        return new Planned(settings.seed(), settings.command(), report -> {
            DatabaseResult result =
                    new DatabaseDrill(settings).listener(listener).run();
            DatabaseReport.write(result, report);
            return new Entry(
                    settings.seed(),
                    result.verdict().kind(),
                    result.headline(),
                    result.controls(),
                    inShort(result.faults()),
                    settings.command());
        });
    }

    private static Planned ofCopies(CopyDrillSettings settings, DrillListener listener) {
        return new Planned(settings.seed(), settings.command(), report -> {
            CopyResult result = new CopyDrill(settings).listener(listener).run();
            CopyReport.write(result, report);
            return new Entry(
                    settings.seed(),
                    result.verdict().kind(),
                    result.headline(),
                    "",
                    result.faultsInShort(),
                    settings.command());
        });
    }

    private static String inShort(List<FaultWindow> faults) {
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
            for (Planned each : plan) {
                Entry entry = results.of(each);
                if (entry == null) {
                    entry = one(each);
                    results.add(entry);
                }
                entries.add(entry);
                Files.writeString(folder.resolve("summary.txt"), summary(entries));
            }
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot read or write in " + folder, e);
        }
        return entries;
    }

    private Entry one(Planned each) throws InterruptedException {
        try {
            return each.task().run(folder.resolve("seed-" + each.seed() + ".html"));
        } catch (RuntimeException e) {
            // Code that waits for servers wraps an interrupt in an exception of its own.
            if (Thread.interrupted() || Causes.find(e, InterruptedException.class) != null) {
                InterruptedException stopped =
                        new InterruptedException("Stopped during the drill with seed " + each.seed());
                stopped.initCause(e);
                throw stopped;
            }
            String why = String.valueOf(e.getMessage()).replaceAll("\\s+", " ");
            return new Entry(each.seed(), Verdict.Kind.UNKNOWN, "The drill failed: " + why, "", "", each.command());
        }
    }

    /** How many of each verdict, then a line for each seed. */
    public static String summary(List<Entry> entries) {
        StringBuilder text = new StringBuilder();
        for (Verdict.Kind kind : Verdict.Kind.values()) {
            long of = entries.stream().filter(entry -> entry.verdict() == kind).count();
            text.append(of).append(' ').append(kind).append(kind == Verdict.Kind.UNKNOWN ? "\n" : ", ");
        }
        for (Entry entry : entries) {
            text.append(entry.verdict())
                    .append("  seed ")
                    .append(entry.seed())
                    .append("  ")
                    .append(entry.headline());
            if (entry.verdict() != Verdict.Kind.VALID) {
                text.append("  Again: ").append(entry.command());
            }
            text.append('\n');
        }
        return text.toString();
    }
}
