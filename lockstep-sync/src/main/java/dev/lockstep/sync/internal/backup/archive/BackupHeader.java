package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.topology.Message;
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
 * The header file of a backup folder: the format version, the source, and the files that must exist. Immutable.
 *
 * <p>Its lines are {@code lockstep-backup VERSION}, {@code deployment URI}, {@code identity TEXT}, {@code keep MILLIS} (the retention), one
 * {@code has PATH SIZE FIRST_MILLIS LAST_MILLIS} per required file, and a checksum, which format 1 lacks.
 *
 * @param deployment the source's URI for display, without secrets
 * @param identity lets a later backup process recognise the source
 * @param retention how long restore points are kept; null if not recorded
 * @param requiredFiles by relative path. The folder may have more: newer files, files about to be deleted, and those of another backup
 * @param damage null unless the header is missing or corrupt, in which case it lists no files
 */
record BackupHeader(
        String deployment,
        String identity,
        @Nullable Duration retention,
        Map<String, RequiredFile> requiredFiles,
        @Nullable String damage) {
    static final String FILE_NAME = "lockstep-backup";
    private static final int FORMAT_VERSION = 2;

    /** A closed moment file with the time range of its moments, or a run's index, with size 0 and the snapshot's time as both bounds. */
    record RequiredFile(long sizeBytes, Instant first, Instant last) {}

    /** @throws OperatorNeededException if it is of a later format */
    static BackupHeader read(Path folder) throws IOException {
        Path file = folder.resolve(FILE_NAME);
        try {
            List<String> lines = ChecksummedText.readLines(file);
            if (lines.isEmpty() || !lines.getFirst().matches(FILE_NAME + " [1-9]\\d{0,8}")) {
                throw new IllegalArgumentException("the first line is not '" + FILE_NAME + " " + FORMAT_VERSION + "'");
            }
            int format = Integer.parseInt(lines.getFirst().substring(FILE_NAME.length() + 1));
            if (format > FORMAT_VERSION) {
                throw new OperatorNeededException(
                        Message.of("sync.backup.newer-format", folder, format, FORMAT_VERSION));
            }
            return parse(format == 1 ? lines : ChecksummedText.verifyLines(lines));
        } catch (NoSuchFileException e) {
            return new BackupHeader("", "", null, Map.of(), file + " is missing");
        } catch (IllegalArgumentException e) {
            return new BackupHeader("", "", null, Map.of(), file + " is damaged: " + e.getMessage());
        }
    }

    private static BackupHeader parse(List<String> lines) {
        Map<String, RequiredFile> requiredFiles = new TreeMap<>();
        for (String line : lines) {
            if (line.startsWith("has ")) {
                String[] fields = ChecksummedText.splitFields(line, 5);
                if (!fields[1].matches("\\w[\\w.@-]{0,127}(/\\w[\\w.@-]{0,127}){1,2}")) {
                    throw new IllegalArgumentException("an entry does not refer to a backup file");
                }
                requiredFiles.put(
                        fields[1],
                        new RequiredFile(
                                ChecksummedText.parseNumber(fields[2]),
                                ChecksummedText.parseTime(fields[3]),
                                ChecksummedText.parseTime(fields[4])));
            }
        }
        String retention = valueAfterPrefix(lines, "keep ");
        return new BackupHeader(
                valueAfterPrefix(lines, "deployment "),
                valueAfterPrefix(lines, "identity "),
                retention.isEmpty() ? null : Duration.ofMillis(ChecksummedText.parseNumber(retention)),
                requiredFiles,
                /* damage= */ null);
    }

    private static String valueAfterPrefix(List<String> lines, String prefix) {
        return lines.stream()
                .filter(line -> line.startsWith(prefix))
                .map(line -> line.substring(prefix.length()))
                .findFirst()
                .orElse("");
    }

    void write(Path folder) throws IOException {
        List<String> lines = new ArrayList<>(
                List.of(FILE_NAME + " " + FORMAT_VERSION, "deployment " + deployment, "identity " + identity));
        if (retention != null) {
            lines.add("keep " + retention.toMillis());
        }
        new TreeMap<>(requiredFiles)
                .forEach((path, file) -> lines.add("has " + path + " " + file.sizeBytes + " "
                        + file.first.toEpochMilli() + " " + file.last.toEpochMilli()));
        ChecksummedText.write(folder.resolve(FILE_NAME), lines);
    }
}
