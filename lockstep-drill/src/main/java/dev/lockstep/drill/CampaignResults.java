package dev.lockstep.drill;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The tab-separated results file of a campaign. A line is appended as each drill ends. Not thread-safe. */
final class CampaignResults {
    private static final String HEADER = "seed\tverdict\tresult\tcontrols\tfaults\tagain\n";
    private static final int COLUMNS = 6;

    private final Path file;
    private final Map<Long, Campaign.Entry> entriesBySeed = new HashMap<>();

    /** Reads the file if it exists. An incomplete last line means that its writer died, so that drill runs again. */
    CampaignResults(Path file) throws IOException {
        this.file = file;
        StringBuilder completeLines = new StringBuilder(HEADER);
        if (Files.exists(file)) {
            String text = Files.readString(file);
            text.substring(0, text.lastIndexOf('\n') + 1).lines().skip(1).forEach(line -> {
                String[] columns = line.split("\t", -1);
                if (columns.length != COLUMNS) {
                    throw new IllegalArgumentException("Invalid line \"" + line + "\" in " + file + ": expected "
                            + COLUMNS + " columns. Remove the file, or choose another directory with --out");
                }
                Campaign.Entry entry = new Campaign.Entry(
                        Long.parseLong(columns[0]),
                        Verdict.Kind.valueOf(columns[1]),
                        columns[2],
                        columns[3],
                        columns[4],
                        columns[5]);
                entriesBySeed.put(entry.seed(), entry);
                completeLines.append(line).append('\n');
            });
        }
        Files.writeString(file, completeLines);
    }

    /**
     * The result of the drill that this command line runs; null if there is none.
     *
     * @throws IllegalArgumentException if the seed was drilled with other settings
     */
    Campaign.@Nullable Entry find(long seed, String command) {
        Campaign.Entry entry = entriesBySeed.get(seed);
        if (entry != null && !entry.command().equals(command)) {
            throw new IllegalArgumentException(
                    file + " already contains a result for seed " + seed + " from a run with different settings ("
                            + entry.command() + "). Choose another directory with --out");
        }
        return entry;
    }

    void add(Campaign.Entry entry) throws IOException {
        String line = String.join(
                "\t",
                String.valueOf(entry.seed()),
                entry.verdict().name(),
                entry.headline(),
                entry.controls(),
                entry.faults(),
                entry.command());
        Files.writeString(file, line + "\n", StandardOpenOption.APPEND);
    }
}
