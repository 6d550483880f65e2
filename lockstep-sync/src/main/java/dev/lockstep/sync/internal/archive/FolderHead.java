package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The file that makes a folder a backup: the number of its format, whose data it holds, and what must be there. Immutable.
 *
 * @param deployment for people, without secrets
 * @param identity by which a later backup recognises the deployment
 * @param keep how long moments are kept; null if the folder does not know
 * @param listed by their paths. The folder may have more: newer files, those that will soon be deleted, and those of another backup
 * @param damage null unless the file is missing or cannot be trusted. It then lists nothing
 */
record FolderHead(
        String deployment,
        String identity,
        @Nullable Duration keep,
        Map<String, Listed> listed,
        @Nullable String damage) {
    static final String FILE = "lockstep-backup";
    private static final int FORMAT = 2;

    /** A closed file of moments, or the index of a run with the time of its snapshot. */
    record Listed(long size, Instant first, Instant last) {}

    /** @throws OperatorNeededException if it is of a later format */
    static FolderHead read(Path folder) throws IOException {
        Path file = folder.resolve(FILE);
        try {
            List<String> lines = CheckedText.lines(file);
            if (lines.isEmpty() || !lines.get(0).matches(FILE + " [1-9]\\d{0,8}")) {
                throw new IllegalArgumentException("expected the first line '" + FILE + " " + FORMAT + "'");
            }
            int format = Integer.parseInt(lines.get(0).substring(FILE.length() + 1));
            if (format > FORMAT) {
                throw new OperatorNeededException("The backup in " + folder + " has format " + format
                        + ", and this release of Lockstep reads format " + FORMAT
                        + ". Use the release that wrote it, or a later one");
            }
            return parse(format == 1 ? lines : CheckedText.checked(lines));
        } catch (NoSuchFileException e) {
            return new FolderHead("", "", null, Map.of(), file + " is missing");
        } catch (IllegalArgumentException e) {
            return new FolderHead("", "", null, Map.of(), file + " is damaged: " + e.getMessage());
        }
    }

    private static FolderHead parse(List<String> lines) {
        Map<String, Listed> listed = new TreeMap<>();
        for (String line : lines) {
            if (line.startsWith("has ")) {
                String[] words = CheckedText.words(line, 5);
                if (!words[1].matches("\\w[\\w.@-]{0,127}(/\\w[\\w.@-]{0,127}){1,2}")) {
                    throw new IllegalArgumentException("a line names no file of a backup");
                }
                listed.put(
                        words[1],
                        new Listed(
                                CheckedText.number(words[2]), CheckedText.time(words[3]), CheckedText.time(words[4])));
            }
        }
        String keep = value(lines, "keep ");
        return new FolderHead(
                value(lines, "deployment "),
                value(lines, "identity "),
                keep.isEmpty() ? null : Duration.ofMillis(CheckedText.number(keep)),
                listed,
                null);
    }

    private static String value(List<String> lines, String word) {
        return lines.stream()
                .filter(line -> line.startsWith(word))
                .map(line -> line.substring(word.length()))
                .findFirst()
                .orElse("");
    }

    void write(Path folder) throws IOException {
        List<String> lines =
                new ArrayList<>(List.of(FILE + " " + FORMAT, "deployment " + deployment, "identity " + identity));
        if (keep != null) {
            lines.add("keep " + keep.toMillis());
        }
        new TreeMap<>(listed)
                .forEach((path, file) -> lines.add("has " + path + " " + file.size + " " + file.first.toEpochMilli()
                        + " " + file.last.toEpochMilli()));
        CheckedText.write(folder.resolve(FILE), lines);
    }
}
